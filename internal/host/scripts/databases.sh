# Prints the database servers that run on the host, as root. With a directory as its argument it also
# prints that without links, the SQLite files in it, and whether it has the files of a server.
need grep find readlink head
mounts() { # TABLE
	while IFS= read -r line; do printf 'mount %s\n' "$line"; done <"$1"
}

server() { # PROCESS
	read -r name <"$1/comm" || return
	while read -r key value _; do
		case $key in PPid:) parent=$value ;; Uid:) uid=$value ;; Gid:) gid=$value ;; esac
	done <"$1/status"
	first_line "/proc/$parent/comm"
	[ "$line" != "$name" ] || return # one of its workers
	dir=$(readlink "$1/cwd") spread=no
	if [ "$name" = mongod ]; then
		dir=$(find "$1/fd" -lname '*/WiredTiger.lock' -printf '%l' -quit)
		dir=${dir%/*}
	fi
	files=$1/root$dir
	case $name in
	postgres | postmaster)
		[ -f "$files/PG_VERSION" ] || return
		kind=postgresql
		! [ -L "$files/pg_wal" ] && [ -z "$(ls -A "$files/pg_tblspc")" ] || spread=yes
		;;
	mysqld | mariadbd)
		[ -d "$files/mysql" ] || return
		kind=mysql
		! [ -f "$files/aria_log_control" ] || kind=mariadb
		[ -f "$files/ibdata1" ] && { [ -f "$files/ib_logfile0" ] || [ -d "$files/#innodb_redo" ]; } || spread=yes
		;;
	mongod)
		[ -f "$files/WiredTiger" ] || return
		kind=mongodb
		! [ -L "$files/journal" ] || spread=yes
		;;
	*) kind=${name%-server} ;;
	esac
	printf 'server %s %s:%s %s %s\n' "$kind" "$uid" "$gid" "$spread" "$dir"
	printf 'container %s\n' "$(grep -oE '[0-9a-f]{64}' "$1/cgroup" | tail -n 1)"
	printf 'program %s\n' "$(readlink "$1/exe")"
	[ "$name" = "${name%-server}" ] || printf 'title %s\n' "$(tr '\0\n' '  ' <"$1/cmdline")"
	[ "$name" = "${name%-server}" ] || [ -z "$(find "$1/fd" -lname '*.aof')" ] || echo appendonly
	mounts "$1/mountinfo"
}

servers=$(grep -lsxE 'postgres|postmaster|mysqld|mariadbd|mongod|redis-server|valkey-server' /proc/[0-9]*/comm)
[ -z "$servers" ] || mounts /proc/self/mountinfo
for comm in $servers; do
	server "${comm%/comm}" 2>/dev/null
done

if [ -n "$1" ] && cd -P -- "$1" 2>/dev/null; then
	printf 'top %s\n' "$(pwd -P)"
	find . -xdev -name '*.requeen-*' -prune -o -type f \( -name PG_VERSION -o -name ibdata1 -o -name WiredTiger -o -name '*.aof' -o \
		-iname '*.db' -o -iname '*.db3' -o -iname '*.sqlite' -o -iname '*.sqlite3' -o -name '*-wal' -o -name '*-journal' \) -print 2>/dev/null |
		while IFS= read -r file; do
			case $file in
			*/PG_VERSION | */ibdata1 | */WiredTiger | *.aof) echo files && continue ;;
			*-wal | *-journal) file=${file%-*} ;;
			esac
			[ -f "$file" ] && [ "$(head -c 15 "$file" | tr -d '\0')" = 'SQLite format 3' ] && printf 'sqlite %s\n' "$file"
		done
fi
echo end
