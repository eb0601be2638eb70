package database

import (
	"fmt"
	"io"
	"strings"
)

// PrintRecords writes the output of pg_waldump for the finished segments from first to last. It has at least the records
// about rows, transactions, files, locks and databases. The output is complete only if the error is nil.
func (c WALClient) PrintRecords(first, last string, out io.Writer) error {
	return c.Run(walFunctions.scriptCommand("wal_records", c.Directory, first, last), out)
}

const (
	databasesSQL = `select jsonb_build_object('position', pg_current_wal_insert_lsn() - '0/0', 'databases',
	(select jsonb_agg(jsonb_build_object('oid', oid::bigint, 'name', datname)) from pg_database))::text
union all select '-' || datname from pg_database
	where datallowconn and not datistemplate and strpos(datname, chr(10)) = 0 and (%t or oid = any ('{%s}'))`
	// relationsSQL locks no table of the user's.
	relationsSQL = `select jsonb_strip_nulls(jsonb_build_object(
	'oid', (select oid::bigint from pg_database where datname = current_database()),
	'relations', jsonb_agg(jsonb_build_object('oid', c.oid::bigint, 'file', file::bigint,
		'root', case when is_table and relispartition then pg_partition_root(c.oid)::oid::bigint end,
		'schema', case when is_table then nullif(nspname, 'public') end, 'name', case when is_table then relname end))))
from pg_class c join pg_namespace n on n.oid = relnamespace, pg_relation_filenode(c.oid) file,
	lateral (select relkind in ('r', 'p') and c.oid >= 16384) t (is_table)
where relpersistence <> 't' and (c.oid >= 16384 or file >= 16384)`
)

// PrintCatalog writes lines of JSON: a walhistory.Catalog without relations, and a walhistory.Database for each database
// that could be read. It reads those with the given OIDs, or all if there are none.
func (c WALClient) PrintCatalog(oids []string, out io.Writer) error {
	databases := fmt.Sprintf(databasesSQL, len(oids) == 0, strings.Join(oids, ","))
	return c.Run(walFunctions.scriptCommand("wal_catalog", c.Directory, databases, relationsSQL), out)
}
