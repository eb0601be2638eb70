# The questions that verifying PostgreSQL's data pages needs. It follows postgresql.sh.

pages_login() { # DIRECTORY
	backup_address "$1"
	export PGCLIENTENCODING=UTF8
	postgres_login true
}
pages_query() { psql -XAtqw -F ' ' -c "$1"; }

page_settings() { # DIRECTORY
	pages_login "$1"
	pages_query "select current_setting('data_checksums'), current_setting('block_size'),
		(select setting from pg_settings where name = 'segment_size'), ceil(extract(epoch from pg_postmaster_start_time()))::bigint"
}

recent_wal() { # DIRECTORY
	pages_login "$1"
	pages_query "select redo_lsn - '0/0', case when pg_is_in_recovery()
		then greatest(pg_last_wal_replay_lsn(), pg_last_wal_receive_lsn()) else pg_current_wal_insert_lsn() end - '0/0'
		from pg_control_checkpoint()"
}

read_page() { # FILE SIZE INDEX
	dd if="$1" bs="$2" skip="$3" count=1 || ! [ -e "$1" ]
}

# A TOAST table counts as the table whose values it holds. The query locks no relation but the catalogs.
describe_relation() { # DIRECTORY DATABASE-OID FILENODE, without a database for a shared catalog
	pages_login "$1"
	tablespace=1664 prefix="''" # pg_global
	if [ -n "$2" ]; then
		tablespace=0 prefix="current_database() || '.'"
		PGDATABASE=$(pages_query "select datname from pg_database where oid = $2") || exit
		[ -n "$PGDATABASE" ] || return 0
	fi
	pages_query "with named as (
			select c.oid, reltoastrelid, translate($prefix || coalesce(nullif(nspname, 'public') || '.', '') || relname, chr(10), ' ') as name
			from pg_class c join pg_namespace n on n.oid = relnamespace)
		select case when indrelid is null then '' else 'index ' || own.name || ' of ' end || 'table ' || coalesce(toasted.name, indexed.name, own.name)
		from named own left join pg_index on indexrelid = own.oid left join named indexed on indexed.oid = indrelid
		left join named toasted on toasted.reltoastrelid = coalesce(indrelid, own.oid)
		where own.oid = (select pg_filenode_relation($tablespace, $3))"
}
