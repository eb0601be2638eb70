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
