# Runs the script of a copy in a data directory on which no server runs. It follows common.sh and postgresql_timeline.sh.
# shellcheck disable=SC2154,SC2034 # those files share the variables

# with_settings runs the server's program. Settings on its command line override those of ALTER SYSTEM, so the server
# archives nothing, starts no worker, waits for no standby and has no timeouts.
with_settings() { # ARGUMENT…
	for setting in "config_file=$work/postgresql.conf" "hba_file=$work/pg_hba.conf" "ident_file=$work/postgresql.conf" \
		listen_addresses= port=5432 "unix_socket_directories=$work" unix_socket_group= ssl=off logging_collector=off \
		log_destination=stderr archive_mode=off wal_level=minimal max_wal_senders=0 synchronous_standby_names= \
		max_worker_processes=0 autovacuum=off fsync=off huge_pages=off shared_buffers=128MB dynamic_shared_memory_type=mmap \
		max_prepared_transactions=1000 max_locks_per_transaction=256 max_replication_slots=1000 \
		"shared_preload_libraries=$libraries"; do
		set -- "$@" -c "$setting"
	done
	[ "${version%.*}" -lt 17 ] || set -- "$@" -c summarize_wal=off
	"$bin/postgres" "$@" ${single:+template1}
}

# find_superuser also replays the backup's WAL.
find_superuser() {
	single=1
	echo "copy (select rolname from pg_authid where rolsuper order by rolcanlogin desc, oid limit 1) to '$work/user'" |
		with_settings --single -D "$data" >"$work/log" 2>&1
	single=
	[ -s "$work/user" ] && read -r PGUSER <"$work/user"
}

sql() { psql -XAtqw -v ON_ERROR_STOP=1 -v VERBOSITY=terse "$@"; }
answers() { sql -d template1 -c 'select 1'; }
in_each_database() { # STATEMENTS
	sql -d template1 -c 'select datname from pg_database where datallowconn' >"$work/databases" || exit
	while IFS= read -r PGDATABASE; do
		printf '%s\n' "$1" | sql -o /dev/null -f - || exit
	done <"$work/databases"
}

# keep_only_last_checkpoint removes all other WAL of a server that has shut down at the start of a segment. That segment's
# file may be a reused one, so its remaining pages are cleared.
keep_only_last_checkpoint() {
	read_control
	[ "$(controlled 'Database cluster state')" = 'shut down' ] || fail "the server has not shut down"
	last=pg_wal/$(controlled "Latest checkpoint's REDO WAL file") at=$(controlled 'Latest checkpoint location')
	size=$(controlled 'Bytes per WAL segment') page=$(controlled 'WAL block size')
	[ -f "$last" ] || fail "$last is missing"
	for file in pg_wal/????????????????????????*; do
		[ "$file" = "$last" ] || rm -f "$file" "pg_wal/archive_status/${file##*/}".* || exit
	done
	for length in $(((0x${at#*/} % size + 256) / page * page + page)) "$size"; do
		said=$(dd if=/dev/null of="$last" bs=1 seek="$length" 2>&1) || fail "$said"
	done
}

run_script() { # DIRECTORY WORK PROGRAM LIBRARIES FILE
	export LC_ALL=C
	data=$1 work=$2 libraries=$4
	cd "$data" && read -r version <PG_VERSION || exit
	find_server "$3"
	export PATH="$bin:$PATH" HOME="$work" PGHOST="$work" PGPORT=5432 PGUSER PGDATABASE=postgres PGCLIENTENCODING=UTF8
	export PGOPTIONS='-c statement_timeout=0 -c lock_timeout=0 -c default_transaction_read_only=off -c client_min_messages=error'
	[ "${version%.*}" -lt 17 ] || PGOPTIONS="$PGOPTIONS -c transaction_timeout=0"
	needs psql
	needs pg_controldata
	needs dd
	! [ -L pg_wal ] && [ -z "$(ls pg_tblspc)" ] || fail "its WAL or a tablespace lies outside of its data directory"
	! [ -e standby.signal ] && ! [ -e recovery.conf ] || fail "it is a standby"
	mkdir "$work" && : >"$work/postgresql.conf" && echo 'local all all trust' >"$work/pg_hba.conf" || exit
	case $(stat -L -c %a .) in *750) ;; *) chmod 700 . ;; esac
	rm -rf postmaster.pid recovery.signal pg_replslot/* # a slot would keep former rows
	find_superuser || { [ -n "$libraries" ] && libraries= && find_superuser; } || fail "$(cause_in "$work/log")"
	cd "$work" || exit
	serves answers with_settings -D "$data" || does_not_start
	server=$!

	# A prepared transaction could commit unmasked rows later.
	in_each_database "select format('rollback prepared %L', gid) from pg_prepared_xacts where database = current_database() \\gexec"
	PGDATABASE=$(sql -d template1 -c "select case count(*) when 1 then min(datname::text) else 'postgres' end
		from pg_database where datallowconn and not datistemplate and datname <> 'postgres'") || exit
	# The last statement fails in a transaction, which the end of the session would roll back unnoticed.
	said=$(sql -o /dev/null -f "$5" -c 'discard all' 2>&1 >/dev/null) || case $said in
	*'DISCARD ALL'*) fail "it has left a transaction open, so it needs a COMMIT" ;;
	*) fail "$(printf '%s\n' "$said" | sed "s|^psql:$5:|line |") (the script started in database $PGDATABASE)" ;;
	esac

	# Statistics, dead rows and the WAL still hold the former values.
	in_each_database "delete from pg_catalog.pg_statistic;
select 'delete from pg_catalog.pg_statistic_ext_data' where to_regclass('pg_catalog.pg_statistic_ext_data') is not null \\gexec
vacuum full;
analyze;"
	sql -d template1 -o /dev/null -c 'select pg_switch_wal()' || exit
	read -r pid <"$data/postmaster.pid" && kill -INT "$pid" && wait "$server" || does_not_start
	cd "$data" && keep_only_last_checkpoint
}
