# Writes a base backup of the PostgreSQL in this container to standard output. It runs as the server's user,
# in any image's sh. Argument: the data directory. Passwords stay in the environment of this script.
fail() {
	echo "$1" >&2
	exit 1
}
{ read -r pid && read -r _ && read -r _ && read -r PGPORT && read -r PGHOST; } <"$1/postmaster.pid" || fail "the server is still starting"
program=$(readlink "/proc/$pid/exe")
export PATH="${program%/*}:$PATH" PGPORT PGHOST="${PGHOST:-localhost}" PGDATABASE=postgres PGCONNECT_TIMEOUT=10 PGAPPNAME=requeen
command -v pg_basebackup >/dev/null || fail "the image has no pg_basebackup"
command -v psql >/dev/null || fail "the image has no psql"

value() { # VARIABLE: itself, or the content of the file that VARIABLE_FILE names
	eval "text=\$$1 file=\$${1}_FILE"
	if [ -n "$file" ]; then cat "$file" 2>/dev/null; else printf %s "$text"; fi
}
logs_in() { # USER PASSWORD
	export PGUSER="$1" PGPASSWORD="$2"
	for PGDATABASE in postgres template1; do
		said=$(psql -XAtwc "select 'may copy' from pg_roles where rolname = current_user and (rolsuper or rolreplication)" 2>&1)
		case $said in *'may copy'*) return ;; esac
	done
	refused=${refused:-${said:-the user $1 may not copy the database}}
	return 1
}
given=$PGPASSWORD user=$(value POSTGRES_USER) password=$(value POSTGRES_PASSWORD)
logs_in "${user:-${PGUSER:-postgres}}" "${password:-$given}" ||
	logs_in postgres "$(value POSTGRESQL_POSTGRES_PASSWORD)" ||
	logs_in postgres "$(value POSTGRESQL_PASSWORD)" || fail "$refused"

# Standard input ends when requeen does, and the copy ends with it. No process may outlive its parent: a server that
# is the container's first process would inherit it, and take its end for a crash of its own.
exec 3<&0
export RQ_COPY='pg_basebackup --no-password --pgdata=- --format=tar --wal-method=fetch --checkpoint=fast --label=requeen &
copy=$!
{ read -r _ <&3; kill "$copy"; } >/dev/null 2>&1 &
wait "$copy" && echo requeen-whole >&2
kill "$!" 2>/dev/null
wait'
# The slot keeps the server from removing the log that the copy needs. It goes with this session.
exec psql -XAtqw -o /dev/null -c "select pg_create_physical_replication_slot('requeen_' || pg_backend_pid(), true, true)" -c '\! eval "$RQ_COPY"'
