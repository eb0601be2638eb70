# Writes a data directory of the MySQL or MariaDB in this container to standard output, as a tar archive. The
# server's own tool makes it in a scratch directory. It follows database_login.sh, and runs as the server's user.
# Arguments: the data directory, the kind, the scratch directory.
#
# The image's tar sends it, since the engine would lock the container meanwhile, and hold up its health checks.
data=$1 kind=$2 scratch=$3
copy=$scratch/data
reserve=1000000 # kB that stay free for the server

free_space() {
	# shellcheck disable=SC2046
	set -- $(df -Pk "$scratch" | tail -n 1)
	case $1 in tmpfs) echo 0 ;; *) echo "$4" ;; esac # memory is the server's
}

# is_log reports whether a file of the data directory belongs to one run of the server, or to its history.
is_log() {
	case $1 in
	*.[0-9][0-9][0-9][0-9][0-9][0-9] | *.[0-9][0-9][0-9][0-9][0-9][0-9].idx | *.index | *.state | *.log | *.err | *.pid | *.info | \
		*.dblwr | ibtmp* | aria_log.* | '#'* | galera.cache | g*state.dat | lost+found) ;;
	*) return 1 ;;
	esac
}

# has_tables reports whether a path is a tablespace, or a directory with tables.
has_tables() {
	for file in "$1" "$1"/*; do
		case $file in *.ibd | *.ibu | *.frm | *.sdi | */ib_logfile* | */undo[_0-9]*) return 0 ;; esac
	done
	return 1
}

check_room() {
	needed=$reserve
	for name in * .[!.]*; do
		is_log "$name" || size=$(du -sk "./$name" 2>/dev/null)
		size=${size%%[!0-9]*}
		needed=$((needed + ${size:-0} * 5 / 4)) size=
	done
	free=$(free_space)
	[ "$free" -ge "$needed" ] || fail "its copy needs $((needed / 1000)) MB of disk in the container's ${scratch%/*}, which has $((free / 1000)) MB"
}

check_engines() { # LIST: of those that the tool copies, or that have no files
	other=$(mysql_ask "select concat(table_schema, '.', table_name, ' is a table of ', engine) from information_schema.tables
		where table_schema not in ('information_schema', 'performance_schema') and engine not in ('InnoDB', 'MEMORY', 'BLACKHOLE', 'FEDERATED' $1)
		and not (table_schema = 'mysql' and engine = 'CSV') limit 1") || exit 1
	[ -z "$other" ] || fail "$other, which it does not copy"
}

# watched runs a command for as long as requeen waits for it and the disk has room.
watched() {
	"$@" 2>"$scratch/said" &
	tool=$!
	while kill -0 "$tool" 2>/dev/null; do
		kill -0 "$listener" 2>/dev/null || exit 1
		[ "$1" = tar ] || [ "$(free_space)" -ge "$reserve" ] || fail "the disk of the container's ${scratch%/*} is nearly full"
		sleep 0.2 2>/dev/null || sleep 1
	done
	wait "$tool" && tool= && return
	tool=
	fail "${1##*/} has failed: $({ grep -iE 'error|failed' "$scratch/said" || tail -n 1 "$scratch/said"; } | head -n 2)"
}

by_mariadb_backup() {
	program=$(command -v mariadb-backup || command -v mariabackup) || fail "the image has no mariadb-backup"
	check_engines ", 'Aria', 'MyISAM', 'MRG_MyISAM', 'CSV', 'ARCHIVE'"
	watched "$program" --backup --user="$user" --datadir="$data" --target-dir="$copy" >/dev/null
	watched "$program" --prepare --target-dir="$copy" >/dev/null
	rm -f "$copy"/xtrabackup_* "$copy"/mariadb_backup_* "$copy/backup-my.cnf"
}

by_clone() {
	check_engines
	if [ -z "$(mysql_ask "select 1 from information_schema.plugins where plugin_name = 'clone'")" ]; then
		# Without its row the plugin is gone at the next start: after a crash, and in the copy.
		has_plugin=yes
		mysql_ask "set sql_log_bin = 0; install plugin clone soname 'mysql_clone.so'; delete from mysql.plugin where name = 'clone'" || exit 1
	fi
	is_cloning=yes
	watched "$cli" --user="$user" --execute="clone local data directory '$copy'" >/dev/null
	end_clone
	check_engines
}

# end_clone leaves the server as it was. It would go on with a clone whose client has gone.
end_clone() {
	while [ -n "$is_cloning" ] && id=$(mysql_ask "select id from information_schema.processlist where info like 'clone local%$copy%'") && [ -n "$id" ]; do
		mysql_ask "kill query $id"
		sleep 1
	done
	[ -z "$has_plugin" ] || mysql_ask 'uninstall plugin clone'
	is_cloning='' has_plugin=''
} 2>/dev/null

# add_other_files adds what the tools leave out: keys, certificates, the server's ID, the marks of upgrades.
add_other_files() {
	for name in * .[!.]*; do
		[ -f "$name" ] || [ -d "$name" ] || continue
		[ -e "$copy/$name" ] || is_log "$name" || has_tables "./$name" || cp -RPp "./$name" "$copy/" || exit 1
	done
}

# No process may outlive this one: a server that is the container's first process would not reap it.
clean_up() {
	# shellcheck disable=SC2086
	kill -KILL $tool $listener
	wait
	end_clone
	rm -rf "$scratch"
} 2>/dev/null

unset MYSQL_HOST MARIADB_HOST tool has_plugin is_cloning size # the application's settings may be in this container too
cd "$data" || exit 1
command -v tar >/dev/null || fail "the image has no tar"
mysql_login
{ echo 1000 >/proc/self/oom_score_adj; } 2>/dev/null # where memory runs out, the copy ends and not the server

# What is there is of a copy that runs, or of one that ended with an earlier run of this container.
! grep -qsF "$scratch" "/proc/$(cat "$scratch/owner" 2>/dev/null || echo none)/cmdline" || fail "another copy of it is being made"
rm -rf "$scratch"
mkdir -m 700 "$scratch" || exit 1
echo $$ >"$scratch/owner"
# Standard input ends when requeen does.
exec 3<&0
read -r _ <&3 >/dev/null 2>&1 &
listener=$!
trap clean_up EXIT
trap 'exit 1' HUP INT PIPE TERM

check_room
if [ "$kind" = mariadb ]; then by_mariadb_backup; else by_clone; fi
add_other_files
watched tar -cf - -C "$copy" .
echo requeen-whole >&2
