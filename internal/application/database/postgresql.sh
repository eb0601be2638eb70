# PostgreSQL. It follows common.sh, which says what its functions do.
# shellcheck disable=SC2154 # common.sh sets the variables

given_user=${PGUSER:-postgres} given_password=$PGPASSWORD

# postgres_login exports the variables of a login whose row in pg_roles meets a condition, and that passes a check.
postgres_login() { postgres_try_login "$@" || fail "$refused"; }
postgres_try_login() { # CONDITION [CHECK]
	command -v psql >/dev/null || fail "the image has no psql"
	export PGDATABASE=postgres PGCONNECT_TIMEOUT=10 PGAPPNAME=requeen
	condition=$1 login_check=${2:-true} user=$(value POSTGRES_USER) password=$(value POSTGRES_PASSWORD) refused=
	postgres_admits "${user:-$given_user}" "${password:-$given_password}" ||
		postgres_admits postgres "$(bitnami_value POSTGRES_PASSWORD)" ||
		postgres_admits postgres "$(value POSTGRESQL_PASSWORD)" ||
		postgres_admits "$(bitnami_value USERNAME || value POSTGRESQL_USER)" "$(bitnami_value PASSWORD)" ||
		postgres_admits "$(bitnami_value REPLICATION_USER)" "$(bitnami_value REPLICATION_PASSWORD)"
}
bitnami_value() { # NAME: Bitnami's images take two prefixes
	found=$(value "POSTGRESQL_$1")
	found=${found:-$(value "POSTGRES_$1")}
	[ -n "$found" ] && printf %s "$found"
}
postgres_admits() { # USER PASSWORD
	[ -n "$1" ] || return
	export PGUSER="$1" PGPASSWORD="$2"
	for PGDATABASE in postgres template1; do
		said=$(psql -XAtwc "select 'may copy' from pg_roles where rolname = current_user and ($condition)" 2>&1)
		case $said in *'may copy'*) "$login_check"; return ;; esac
	done
	refused=${refused:-${said:-the user $1 may not copy the database}}
	return 1
}

# postgres_address exports where the server of a data directory listens, and puts its programs into the PATH.
postgres_address() { # DIRECTORY
	{ read -r pid && read -r _ && read -r _ && read -r port && read -r sockets && { read -r listens || true; }; } 2>/dev/null <"$1/postmaster.pid" || return
	program=$(readlink "/proc/$pid/exe")
	export PATH="${program:+${program%/*}:}$PATH" PGPORT="$port" PGHOST="${sockets:-localhost}"
}

links() { # DIRECTORY
	for file in "$1"/* "$1"/.[!.]*; do
		if [ -L "$file" ]; then
			printf 'link %s\t%s\n' "$file" "$(readlink "$file")"
		elif [ -d "$file" ] && [ "$file" != ./base ]; then
			links "$file"
		fi
	done
}

unlogged_tables() {
	postgres_address . && postgres_login true || return
	psql -XAtwc 'select datname from pg_database where datallowconn order by 1' | while IFS= read -r PGDATABASE; do
		psql -XAtwc "select 'unlogged ' || current_database() || '.' || oid::regclass from pg_class where relpersistence = 'u' and relkind = 'r' order by 1"
	done
}

# A standby of a version before 12 has no role here.
postgres_role() {
	if [ -e standby.signal ]; then echo secondary; elif ! [ -e recovery.conf ]; then echo primary; fi
}

# The files show what there is. Only the libraries and the names of tables take a login.
survey() { # DIRECTORY
	cd "$1" || exit
	links .
	! [ -L pg_wal ] || echo wal
	echo "role $(postgres_role)"
	for file in pg_wal/0000????.history; do
		! [ -e "$file" ] || echo "history ${file##*/}"
	done
	for slot in pg_replslot/*; do
		case ${slot#*/} in '*' | requeen_*) ;; *) echo "slot ${slot#*/}" ;; esac
	done
	(postgres_address . && postgres_login true && psql -XAtwc "select 'libraries ' || current_setting('shared_preload_libraries')") 2>/dev/null
	set -- base/*/*_init
	! [ -e "$1" ] || (unlogged_tables) 2>/dev/null || echo unlogged
}

# may_replicate checks that pg_hba.conf lets the login copy the server. It exports where: at the socket, or else by TCP.
may_replicate() {
	case $listens in '*' | 0.0.0.0) listens=127.0.0.1 ;; ::) listens=::1 ;; esac
	for address in "$PGHOST" ${listens:+"$listens"}; do
		refused=$(psql -XAtw -h "$address" -d replication=true -c IDENTIFY_SYSTEM 2>&1) && export RQ_HOST="$address" && return
	done
	return 1
}

# backup_address is postgres_address for both methods of backup. Their sessions have no timeouts, because a checkpoint
# may take long, and a session is idle while the files are read.
backup_address() { # DIRECTORY
	postgres_address "$1" || fail "the server is still starting"
	read -r version <"$1/PG_VERSION" || exit
	export PGOPTIONS='-c search_path=pg_catalog -c client_min_messages=error -c statement_timeout=0 -c lock_timeout=0'
	[ "${version%.*}" -lt 14 ] || PGOPTIONS="$PGOPTIONS -c idle_session_timeout=0"
	[ "${version%.*}" -lt 17 ] || PGOPTIONS="$PGOPTIONS -c transaction_timeout=0"
}

# backup_psql runs the session of a backup. It first reserves the WAL with a slot that ends with the session. Without a
# free slot the backup goes on, since both methods notice missing WAL.
backup_psql() { # ARGUMENT…
	has_limit="from pg_settings where name = 'max_slot_wal_keep_size' and setting <> '-1'"
	# A new slot starts at the last checkpoint, which may be beyond the limit already.
	[ -z "$(psql -XAtwc "select 1 $has_limit" </dev/null)" ] || psql -Xqwc checkpoint </dev/null 2>/dev/null
	begin=$(psql -XAtwc 'select redo_lsn from pg_control_checkpoint()' </dev/null 2>/dev/null)
	reserve="select from (select pg_create_physical_replication_slot('requeen_' || pg_backend_pid(), true, true) as slot
		from pg_roles where rolname = current_user and (rolsuper or rolreplication)
		and (select count(*) from pg_replication_slots) < current_setting('max_replication_slots')::int) made where slot is null"
	{ said=$(psql -XAtqw -c "$reserve" "$@" 2>&1 >&4 4>&-); } 4>&1
	status=$?
	case $said in '' | *requeen-whole) ;; *) fail_if_beyond_limit </dev/null ;; esac
	printf '%s\n' "$said" >&2
	return "$status"
}

# A checkpoint that finds the slot too far behind ends its session, which psql reports like a crash.
fail_if_beyond_limit() {
	limit=$(psql -XAtwc "select current_setting(name) from pg_control_checkpoint(),
		pg_size_bytes(current_setting('wal_segment_size')) segment, (select name, setting::bigint * 1048576 as bytes $has_limit) kept
		where div(checkpoint_lsn - '0/0', segment) - div(pg_lsn '$begin' - '0/0', segment) > bytes / segment" 2>/dev/null)
	[ -z "$limit" ] || fail "the server wrote more WAL during the backup than max_slot_wal_keep_size lets it keep ($limit), so raise that setting"
}

copy() { # DIRECTORY
	backup_address "$1"
	command -v pg_basebackup >/dev/null || fail "the image has no pg_basebackup"
	postgres_login 'rolsuper or rolreplication' may_replicate
	case $(pg_basebackup --help) in *--no-verify-checksums*) export RQ_NO_VERIFY=--no-verify-checksums ;; esac # requeen verifies them

	# Standard input ends when requeen does, and the copy ends with it. No process may outlive its parent: a server that
	# is the container's first process would inherit it, and take its end for a crash of its own.
	exec 3<&0
	export RQ_COPY='pg_basebackup --host="$RQ_HOST" --no-password --pgdata=- --format=tar --wal-method=fetch --checkpoint=fast --label=requeen $RQ_NO_VERIFY &
copy=$!
{ read -r _ <&3; kill "$copy"; } >/dev/null 2>&1 &
wait "$copy" && echo requeen-whole >&2
kill "$!" 2>/dev/null
wait'
	backup_psql -c '\! eval "$RQ_COPY"'
}

# A login that is no superuser's serves only to say so.
backup_session() { # DIRECTORY
	backup_address "$1"
	postgres_try_login rolsuper </dev/null || postgres_login true </dev/null
	(cd "$1" && pwd -P && cd pg_wal && pwd -P) || exit
	backup_psql -v ON_ERROR_STOP=1 -f -
}

# A dump is fed with psql, and stops at the first error but for roles that exist. Each database is dropped and made anew.
dump() {
	[ -n "$PGHOST$PGPORT" ] || postgres_address "$PGDATA"
	postgres_login rolsuper
	names=$(psql -XAtwc "select datname from pg_database where datallowconn and datname <> 'template1' order by 1") || exit
	printf '%s\n' '\set ON_ERROR_STOP off'
	pg_dumpall --no-password --globals-only || exit
	printf '%s\n' '\set ON_ERROR_STOP on'
	printf '%s\n' "$names" | while IFS= read -r PGDATABASE; do
		[ -n "$PGDATABASE" ] || continue
		printf '%s\n' '\connect template1'
		psql -XAtwc "select format('select count(pg_terminate_backend(pid)) from pg_stat_activity where datname = %L;', current_database())" &&
			pg_dump --no-password --create --clean --if-exists || exit
	done
}

restore() {
	[ -n "$PGHOST$PGPORT" ] || postgres_address "$PGDATA"
	postgres_login rolsuper
	# The usual images fill a new data directory by a server that takes no connections from outside, and then end that.
	[ -n "$(psql -XAtwc 'show listen_addresses')" ] || fail "the server is still starting"
	exec psql -Xqw -o /dev/null -d template1 -f -
}

postgresql_answers() { psql -XAtwc 'select datname from pg_database where not datistemplate' template1; }
postgresql_starts() { # SETTING
	rm -f postgresql.conf postgresql.auto.conf pg_hba.conf drill.user
	echo 'local all all trust' >pg_hba.conf
	# No worker of an extension may change the data. The limits are for prepared transactions and a dump of many tables.
	printf '%s\n' "$1" "listen_addresses = ''" "unix_socket_directories = '$PWD'" 'dynamic_shared_memory_type = mmap' 'fsync = off' 'autovacuum = off' \
		'max_worker_processes = 0' 'max_connections = 30' 'max_prepared_transactions = 200' 'max_locks_per_transaction = 1024' >postgresql.conf
	echo "copy (select rolname from pg_authid where rolsuper order by rolcanlogin desc, oid limit 1) to '$PWD/drill.user'" |
		"$program" --single -D . template1 >drill.log 2>&1
	[ -s drill.user ] && read -r PGUSER <drill.user || return
	[ -z "$dumps" ] || serves postgresql_answers "$program" -D .
}
drill() {
	export PGHOST="$PWD" PGPORT=5432 PGUSER
	[ -z "$dumps" ] || { needs psql && needs pg_dump; }
	[ -z "$dumps" ] || [ -n "$database" ] || needs pg_dumpall
	chmod 700 .
	rm -rf postmaster.pid standby.signal recovery.signal recovery.conf pg_replslot/*
	# Of its settings only the libraries are kept, if it starts with them: some extensions can't be read without.
	libraries=$(grep -hs '^ *shared_preload_libraries' postgresql.conf postgresql.auto.conf)
	[ -z "$preloaded" ] || libraries="shared_preload_libraries = '$preloaded'"
	postgresql_starts "$libraries" || { [ -n "$libraries" ] && postgresql_starts ''; } || does_not_start
	[ -n "$dumps" ] || return 0
	[ -n "$database" ] || { pg_dumpall -w; return; }
	is_among "$(postgresql_answers)"
	[ -z "$table" ] || exact=$(exact_table) || exit
	PGDATABASE=$database pg_dump -w ${table:+"--table=${exact:-$table}"}
}

# exact_table prints the quoted name of the table that has exactly the requested name, if any. pg_dump folds other names
# to lower case, and takes them as patterns.
exact_table() {
	printf '%s\n' "select format('%I.%I', nspname, relname) from pg_class c join pg_namespace n on n.oid = relnamespace
		where relkind in ('r', 'p', 'v', 'm', 'f', 'S')
		and (nspname || '.' || relname = :'name' or relname::text = :'name' and pg_table_is_visible(c.oid))
		order by nspname || '.' || relname = :'name' desc limit 1" |
		PGDATABASE=$database psql -XAtw -v ON_ERROR_STOP=1 -v name="$table" -f -
}

# A partition counts as a part of its table, since old ones are dropped on purpose.
count() { # LIMIT [DIRECTORY]
	[ -z "$2" ] && [ -n "$PGHOST$PGPORT" ] || postgres_address "${2:-$PGDATA}"
	postgres_login true
	names=$(psql -XAtwc 'select datname from pg_database where datallowconn and not datistemplate') || exit
	name="translate(current_database() || '.' || coalesce(nullif(nspname, 'public') || '.', '') || relname, chr(10), ' ')"
	tables="pg_class c join pg_namespace n on n.oid = relnamespace where relkind in ('r', 'p') and relpersistence = 'p'
		and nspname not in ('pg_catalog', 'information_schema') and c.oid not in (select inhrelid from pg_inherits)"
	printf '%s\n' "$names" | while IFS= read -r PGDATABASE; do
		[ -n "$PGDATABASE" ] || continue
		printf '%s\n' "set search_path = pg_catalog; set client_encoding = 'UTF8'; set lock_timeout = 1; set statement_timeout = 2000; set row_security = off;" \
			"select 'table', 0, 0, $name from $tables;" '\set ON_ERROR_STOP off' 'set max_parallel_workers_per_gather = 0;' \
			"select format('select ''rows'', (select count(*) from (select from %s limit $1) t), %s, %L where now() < %L', c.oid::regclass,
				greatest(reltuples::bigint, pg_stat_get_live_tuples(c.oid)), $name, now() + '10 s') from $tables order by relpages desc \\gexec" |
			psql -XAtqw -F ' ' -v ON_ERROR_STOP=1 -f - || exit
	done && echo end
}
