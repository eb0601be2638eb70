# Prepares the data directory of a copy, on which no server runs. It follows common.sh and postgresql_timeline.sh, and
# the variables with the text of the files in postgresql_copy/.
# shellcheck disable=SC2154,SC2034 # those files share the variables
# shellcheck disable=SC2030,SC2031 # on_bytes changes the encoding only for itself

# with_settings runs the server's program. Settings on its command line override those of ALTER SYSTEM, so the server
# archives nothing, waits for no standby and has no timeouts. With opened, it runs in single-user mode in that database.
with_settings() { # ARGUMENT…
	for setting in "config_file=$work/postgresql.conf" "hba_file=$work/pg_hba.conf" "ident_file=$work/postgresql.conf" \
		listen_addresses= port=5432 "unix_socket_directories=$work" unix_socket_group= ssl=off logging_collector=off \
		log_destination=stderr archive_mode=off synchronous_standby_names= autovacuum=off fsync=off huge_pages=off \
		shared_buffers=128MB dynamic_shared_memory_type=mmap default_transaction_read_only=off statement_timeout=0 \
		max_replication_slots=1000 "shared_preload_libraries=$libraries"; do
		set -- "$@" -c "$setting"
	done
	[ "$version" -lt 17 ] || set -- "$@" -c summarize_wal=off
	"$bin/postgres" "$@" ${opened:+-- "$opened"}
}

# alone runs statements, each followed by an empty line, in a server that starts no worker.
alone() ( # DATABASE STATEMENTS
	opened=$1
	printf '%s\n\n' "$2" | with_settings --single -j -D "$data" -c exit_on_error=on >"$work/log" 2>&1
)

# lists_databases also replays the backup's WAL, and finds a superuser.
lists_databases() {
	for database in template1 postgres; do
		! alone "$database" "$list_sql" || return 0
	done
	return 1
}

# can_start_alone fails if the server needs files that this container lacks.
can_start_alone() { ! [ -L pg_wal ] && [ -d pg_wal/archive_status ] && [ -z "$(ls pg_tblspc)" ]; }

# check_primary fails if a standby's files name a primary by an address, or by a name in a domain. The names of the copy's
# services have no dot, except for those with "tasks." before them or a stack's network behind them.
check_primary() {
	hosts=$(cat postgresql.conf postgresql.auto.conf recovery.conf 2>/dev/null | grep '^ *primary_conninfo' | tail -n 1 |
		grep -Eo "host(addr)? *=[ ']*[^ '&]+|://[^/?']+" | sed -E "s/^host(addr)? *=[ ']*//; s|^://(.*@)?||" | tr , '\n')
	! printf '%s\n' "$hosts" | grep -Ev '^/|^tasks[.]|[.].*_' | grep -Eq '[.]|:.*:' ||
		fail "it is a standby whose primary_conninfo names a server outside the copy. Add its service and its volume to \
exclude in the copy_of block"
}

set_for_good() { printf '\n%s\n' "$1" >>"$data/postgresql.auto.conf" || exit; } # SETTING

# disconnect switches off what would reach the original's systems. It keeps the slots and the settings that standbys need.
disconnect() {
	has_stored_wal=0 followed=
	read_control
	server_settings >"$work/postgresql.conf" || exit
	rm -f postmaster.pid recovery.signal
	lists_databases || { [ -n "$libraries" ] && libraries= && lists_databases; } || fail "$(cause_in "$work/log")"
	while IFS= read -r database; do
		alone "$(printf %b "$database")" "$disconnect_sql" || fail "$(cause_in "$work/log")"
	done <"$work/databases"
	: >>postmaster.opts # by this file, new_timeline knows a stopped server
}

sql() { psql -XAtqw -v ON_ERROR_STOP=1 -v VERBOSITY=terse "$@"; }
answers() { sql -d template1 -c 'select 1'; }
in_each_database() { # STATEMENTS
	sql -d template1 -c 'select datname from pg_database where datallowconn and datconnlimit <> -2' >"$work/databases" || exit
	while IFS= read -r PGDATABASE; do
		printf '%s\n' "$1" | sql -v "public=$public" -o /dev/null -f - || exit
	done <"$work/databases"
}

# on_bytes is in_each_database for the proof, which compares values without converting their encodings.
on_bytes() { (PGCLIENTENCODING=SQL_ASCII && in_each_database "$columns_sql$1") || exit; } # STATEMENTS

# prove_masking reports the columns that have a sampled value which the script has removed from its own column.
prove_masking() {
	on_bytes "$match_sql"
	printf '%s\n' "$removed_sql" | PGCLIENTENCODING=SQL_ASCII sql -d template1 -o /dev/null -f - || exit
	[ -s "$work/removed" ] || return 0
	on_bytes "$search_sql$search_tables_sql$hits_sql"
	# A view can fail or never end, and its error may quote a value.
	(on_bytes "$search_sql$search_views_sql$hits_sql") 2>/dev/null || fail "its views could not be searched"
	! [ -e "$work/failed" ] || fail "grep has failed"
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

run_script() { # FILE
	# A prepared transaction could commit unmasked rows later.
	in_each_database "select format('rollback prepared %L', gid) from pg_prepared_xacts where database = current_database() \\gexec"
	on_bytes "$sample_sql"
	on_bytes "$share_addresses_sql"
	PGDATABASE=$(sql -d template1 -c "select case count(*) when 1 then min(datname::text) else 'postgres' end
		from pg_database where datallowconn and not datistemplate and datname <> 'postgres'") || exit
	# The last statement fails in a transaction, which the end of the session would roll back unnoticed.
	said=$(sql -o /dev/null -f "$1" -c 'discard all' 2>&1 >/dev/null) || case $said in
	*'DISCARD ALL'*) fail "it has left a transaction open, so it needs a COMMIT" ;;
	*) fail "$(printf '%s\n' "$said" | sed "s|^psql:$1:|line |") (the script started in database $PGDATABASE)" ;;
	esac
	said=$(in_each_database "$refresh_sql" 2>&1) || fail "a materialized view can't be refreshed, so the script must \
drop it, or refresh it WITH NO DATA: ${said#*ERROR: }"
}

# mask runs the script, proves its result, and removes the former values from the server's files.
mask() { # FILE
	export PGHOST="$work" PGPORT=5432 PGUSER PGDATABASE=postgres PGCLIENTENCODING=UTF8
	export PGOPTIONS='-c statement_timeout=0 -c lock_timeout=0 -c default_transaction_read_only=off -c client_min_messages=error'
	[ "$version" -lt 17 ] || PGOPTIONS="$PGOPTIONS -c transaction_timeout=0"
	for program in psql dd grep sed cut sort; do needs "$program"; done
	read -r PGUSER <"$work/user" || fail "it has no superuser"
	rm -rf pg_replslot/* # a slot would keep former rows
	cd "$work" && : >postgresql.conf && : >sample && : >found || exit
	serves answers with_settings -D "$data" -c wal_level=minimal -c max_wal_senders=0 -c max_worker_processes=0 \
		-c max_prepared_transactions=1000 -c max_locks_per_transaction=256 || does_not_start
	server=$!
	run_script "$1"
	prove_masking

	# Statistics, dead rows, the WAL and the logs still hold the former values.
	in_each_database "delete from pg_catalog.pg_statistic;
select 'delete from pg_catalog.pg_statistic_ext_data' where to_regclass('pg_catalog.pg_statistic_ext_data') is not null \\gexec
vacuum full;
analyze;"
	sql -d template1 -o /dev/null -c 'select pg_switch_wal()' || exit
	read -r pid <"$data/postmaster.pid" && kill -INT "$pid" && wait "$server" || does_not_start
	cd "$data" && keep_only_last_checkpoint
	rm -rf log/* pg_log/* pg_stat/* pg_stat_tmp/* ./*.log ./*.log.* ./*.csv ./*/*.log ./*/*.log.* ./*/*.csv ./*/*.json || exit
}

# prepare_copy prints what ParsePreparedCopy reads. FILE has the script, and is empty for none.
prepare_copy() { # DIRECTORY WORK PROGRAM LIBRARIES FILE PUBLIC-COLUMNS
	export LC_ALL=C HOME="$2"
	data=$1 work=$2 libraries=$4 public=$6 opened=
	cd "$data" && read -r version <PG_VERSION || exit
	mkdir "$work" && : >"$work/report" && echo 'local all all trust' >"$work/pg_hba.conf" || exit
	set_for_good 'archive_mode = off'
	if [ -z "$5" ] && { [ -e standby.signal ] || [ -e recovery.conf ]; }; then
		check_primary
	elif can_start_alone && ! [ -e standby.signal ] && ! [ -e recovery.conf ]; then
		find_server "$3"
		export PATH="$bin:$PATH"
		needs pg_controldata
		case $(stat -L -c %a .) in *750) ;; *) chmod 700 . ;; esac
		disconnect
		[ -z "$5" ] || mask "$5"
	elif [ -n "$5" ]; then
		fail "it is a standby, or its WAL or a tablespace lies outside of its data directory"
	elif [ "${version%.*}" -ge 10 ]; then
		set_for_good 'max_logical_replication_workers = 0'
		echo unopened >>"$work/report"
	fi
	cat "$work/report" && echo prepared
}
