package simcluster

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/walhistory"
	"github.com/requeen/requeen/internal/testing/simulator"
)

// These are the OIDs of the database app, and of its table records. That table's file has the same number.
const appOID, recordsOID = 16384, 16385

// printRecords answers the function wal_records, as pg_waldump does. Only the table records is ever created or dropped.
func (w writeAheadLog) printRecords(first, last string) string {
	var text strings.Builder
	for _, s := range w.segments() {
		if s.name() < first || s.name() > last {
			continue
		}
		records, _ := readRecords(w.dir.read(s.path()))
		for _, r := range records {
			if r.kind == commitRecord {
				text.WriteString(describeCommit(s.start+uint64(r.offset), r.data))
			}
		}
	}
	return text.String()
}

// describeCommit returns the records of a transaction, which all have the position of its commit.
func describeCommit(position uint64, data string) string {
	xid := uint32(position)
	line := func(manager, format string, args ...any) string {
		return fmt.Sprintf("rmgr: %s len (rec/tot): 34/34, tx: %d, lsn: %s, prev 0/0, desc: %s\n",
			manager, xid, formatPosition(position), fmt.Sprintf(format, args...))
	}
	at := postgreSQLEpoch.Add(time.Duration(byteOrder.Uint64([]byte(data))) * time.Microsecond).Format("2006-01-02 15:04:05.000000 UTC")
	lock, file := line("Standby", "LOCK xid %d db %d rel %d", xid, appOID, recordsOID), fmt.Sprintf("base/%d/%d", appOID, recordsOID)
	switch change := data[commitTimeBytes:]; {
	case strings.HasPrefix(change, "+"+simulator.TablePrefix):
		return line("Storage", "CREATE %s", file) + lock + line("Heap", "INSERT off: 1, blkref #0: rel 1663/%d/1259 blk 0", appOID) +
			line("Transaction", "COMMIT %s; inval msgs: relcache %d", at, recordsOID)
	case strings.HasPrefix(change, "-"+simulator.TablePrefix):
		return lock + line("Heap", "DELETE off: 1, flags: 0x00, blkref #0: rel 1663/%d/1259 blk 0", appOID) +
			line("Transaction", "COMMIT %s; rels: %s; inval msgs: relcache %d", at, file, recordsOID)
	}
	return line("Transaction", "COMMIT %s", at)
}

// printCatalog answers the function wal_catalog.
func (w writeAheadLog) printCatalog() string {
	app := walhistory.Database{OID: appOID, Name: "app"}
	catalog := mustGet(json.Marshal(walhistory.Catalog{Position: state.LSN(w.position()), Databases: []walhistory.Database{app}}))
	if slices.ContainsFunc(w.dir.fileNames(), func(name string) bool { return strings.HasPrefix(name, simulator.TablePrefix) }) {
		app.Relations = []walhistory.Relation{{OID: recordsOID, File: recordsOID, Name: "records"}}
	}
	return fmt.Sprintf("%s\n%s\n", catalog, mustGet(json.Marshal(app)))
}
