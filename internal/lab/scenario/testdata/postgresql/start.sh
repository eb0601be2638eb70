# The command of a PostgreSQL container. Its arguments are for initdb. Pages are written early, and WAL is recycled soon.
set -e
if ! [ -e "$PGDATA/PG_VERSION" ]; then
	wal=32MB # two segments
	if initdb --help | grep -q wal-segsize; then
		set -- "$@" --wal-segsize=1
		wal=2MB
	fi
	initdb --no-sync --no-locale --data-checksums --auth=trust "$@"
	printf '%s\n' "min_wal_size = $wal" "max_wal_size = $wal" 'shared_buffers = 4MB' 'fsync = off' \
		"unix_socket_directories = '/tmp'" "listen_addresses = ''" 'log_checkpoints = off' 'checkpoint_warning = 0' >>"$PGDATA/postgresql.conf"
fi
exec postgres
