// Package walhistorytest makes summaries of WAL for tests.
package walhistorytest

import (
	"time"

	"github.com/requeen/requeen/internal/state/walhistory"
)

// Deletion returns the summary of a batch in which one transaction has deleted rows of a table.
func Deletion(at time.Time, database, table string, rows int64) walhistory.Summary {
	const databaseOID, tableOID = walhistory.FirstUserOID, walhistory.FirstUserOID + 1
	part := walhistory.Part{XID: 700, Database: databaseOID, FirstWrite: 1, Rows: []walhistory.RowCount{{File: tableOID, Deleted: rows}}}
	return walhistory.Summary{
		LeastRows: walhistory.LeastManyRows,
		Commits:   []walhistory.Commit{{Part: part, At: at, Position: 2}},
		Catalog: &walhistory.Catalog{Position: 3, Databases: []walhistory.Database{{
			OID: databaseOID, Name: database, IsRead: true, Relations: []walhistory.Relation{{OID: tableOID, File: tableOID, Name: table}},
		}}},
	}
}
