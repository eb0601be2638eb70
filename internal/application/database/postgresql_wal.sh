# The commands that store a running server's WAL. It follows postgresql.sh.
# shellcheck disable=SC2154 # postgresql.sh sets the variables

# wal_query runs each statement in a transaction of its own. No commit waits for a standby.
wal_query() { # DIRECTORY STATEMENT…
	backup_address "$1"
	shift
	[ "${version%.*}" -ge 13 ] || { echo "{\"version\": ${version%.*}}" && return; }
	export PGOPTIONS="$PGOPTIONS -c synchronous_commit=local -c default_transaction_read_only=off"
	postgres_try_login rolsuper </dev/null || postgres_login true </dev/null
	printf '%s;\n' "$@" | psql -XAtqw -v ON_ERROR_STOP=1 -f -
}

# wal_files prints finished segments. Such a file keeps its content for as long as it keeps its name.
wal_files() { # DIRECTORY NAME…
	cd "$1/pg_wal" || exit
	shift
	for file; do
		cat "$file" 2>/dev/null && [ -e "$file" ] || fail "the server has removed the WAL segment $file"
	done
}

# wal_records prints the records in finished segments. Before version 15, pg_waldump can select only one kind of them.
wal_records() { # DIRECTORY FIRST LAST
	postgres_address "$1" && read -r version <"$1/PG_VERSION" || fail "the server is not running"
	has pg_waldump || fail "the image has no pg_waldump"
	set -- -p "$1/pg_wal" "$2" "$3"
	[ "$version" -lt 15 ] || set -- -r Heap -r Transaction -r Storage -r Standby -r Database "$@"
	export TZ=UTC LC_ALL=C
	exec pg_waldump "$@"
}

# wal_catalog prints the JSON of two queries. It runs the second in each database whose name the first prints after a dash.
wal_catalog() { # DIRECTORY STATEMENT STATEMENT
	backup_address "$1"
	export PGOPTIONS="$PGOPTIONS -c statement_timeout=10s -c lock_timeout=1s" PGCLIENTENCODING=UTF8
	postgres_login rolsuper </dev/null
	psql -XAtqwc "$2" </dev/null | while IFS= read -r line; do
		case $line in
		-*) PGDATABASE=${line#-} psql -XAtqwc "$3" </dev/null || true ;;
		*) printf '%s\n' "$line" ;;
		esac
	done
}
