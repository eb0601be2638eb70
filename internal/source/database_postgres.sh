# Writes a base backup of the PostgreSQL in this container to standard output. It follows database_login.sh, and
# runs as the server's user. Argument: the data directory.
{ read -r pid && read -r _ && read -r _ && read -r PGPORT && read -r PGHOST; } <"$1/postmaster.pid" || fail "the server is still starting"
program=$(readlink "/proc/$pid/exe")
export PATH="${program%/*}:$PATH" PGPORT PGHOST="${PGHOST:-localhost}"
command -v pg_basebackup >/dev/null || fail "the image has no pg_basebackup"
postgres_login 'rolsuper or rolreplication'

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
