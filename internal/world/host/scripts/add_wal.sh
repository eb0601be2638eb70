# Unpacks WAL files from a tar archive on standard input into the pg_wal of a data directory that a restore has staged.
# They get the directory's owner. Arguments: MACHINE DIRECTORY.
need tar find
guard_machine "$1"
cd -P -- "$2" && [ "$(pwd -P)" = "$2" ] || refuse 101 "$2 is missing, or leads through a symbolic link"
said=$(tar -x --no-same-owner -f - 2>&1 && cat >/dev/null && find . -maxdepth 1 -type f -exec chown -h --reference=. {} + 2>&1) ||
	refuse 118 "the WAL can't be unpacked: $said"
