# MySQL and MariaDB. It follows common.sh, which says what its functions do.
# shellcheck disable=SC2154 # common.sh sets the variables

# mysql_login finds the login of root at MySQL or MariaDB. It sets cli and user, and exports the password.
mysql_login() {
	cli=$(command -v mariadb || command -v mysql) || fail "the image has no mysql or mariadb client"
	user=${MARIADB_ROOT_USER:-${MYSQL_ROOT_USER:-root}} refused=
	# A replica of Bitnami's inherits the accounts of its primary.
	inherited=$(value MARIADB_MASTER_ROOT_PASSWORD)
	inherited=${inherited:-$(value MYSQL_MASTER_ROOT_PASSWORD)}
	for password in "$(value MARIADB_ROOT_PASSWORD)" "$(value MYSQL_ROOT_PASSWORD)" "$MYSQL_PWD" ${inherited:+"$inherited"} ''; do
		export MYSQL_PWD="$password"
		said=$(mysql_ask 'select 1' 2>&1) && return
		[ -n "$refused" ] && [ -z "$password" ] || refused=$said
	done
	fail "$refused"
}
mysql_ask() { "$cli" --user="$user" --batch --skip-column-names --execute="$1"; } # STATEMENT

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
	wait "$tool" 2>/dev/null
	status=$? tool=
	[ $status != 0 ] || return 0
	[ $status != 137 ] || fail "${1##*/} was killed, probably because the container or the host is out of memory"
	[ $status -le 128 ] || fail "${1##*/} was ended by signal $((status - 128))"
	fail "${1##*/} has failed: $({ grep -iE 'error|failed' "$scratch/said" | grep -viE 'warning|\[note\]|io_uring' || tail -n 1 "$scratch/said"; } | head -n 2)"
}

by_mariadb_backup() {
	program=$(command -v mariadb-backup || command -v mariabackup) || fail "the image has no mariadb-backup"
	check_engines ", 'Aria', 'MyISAM', 'MRG_MyISAM', 'CSV', 'ARCHIVE'"
	watched "$program" --backup --user="$user" --datadir="$data" --target-dir="$copy" >/dev/null
	watched "$program" --prepare --target-dir="$copy" >/dev/null
	rm -f "$copy"/xtrabackup_* "$copy"/mariadb_backup_* "$copy/backup-my.cnf"
	keep_replication_settings
}

# The copy must not replicate when it starts, because its primary's binary logs are not stored. So its settings go into a
# file that only mariadb_replica.sh reads: the primary's ID and the delay, and then the lines of master.info.
replica_file=requeen-replica.info
keep_replication_settings() {
	[ -f master.info ] && said=$("$cli" --user="$user" --vertical --execute='show all slaves status') || return 0
	fields() { printf '%s\n' "$said" | sed -n "s/^ *$1: //p"; }
	# A replica with several primaries, or with filters, is no plain copy of one server.
	[ "$(fields Connection_name | wc -l)" -eq 1 ] && [ -z "$(fields 'Replicate_[A-Za-z_]*')" ] || return 0
	(umask 077 && { echo "$(fields Master_Server_Id) $(fields SQL_Delay)" && cat master.info; } >"$copy/$replica_file") || exit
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

# The server's own tool makes the copy in the scratch directory. The image's tar sends it, since the engine would
# lock the container meanwhile, and hold up its health checks.
copy() { # DIRECTORY SCRATCH
	data=$1 scratch=$2 copy=$2/data
	unset MYSQL_HOST MARIADB_HOST tool has_plugin is_cloning size # the application's settings may be in this container too
	cd "$data" || exit 1
	command -v tar >/dev/null || fail "the image has no tar"
	mysql_login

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
}

dump() { # [OPTION…]
	mysql_login
	tool=$(command -v mariadb-dump || command -v mysqldump) || fail "the image has no mysqldump or mariadb-dump"
	names=$(mysql_ask "select schema_name from information_schema.schemata where schema_name not in ('information_schema', 'performance_schema', 'sys', 'mysql')") || exit
	set -- "$tool" --user="$user" --single-transaction --hex-blob --max-allowed-packet=1G "$@"
	case $("$tool" --help) in *set-gtid-purged*) set -- "$@" --set-gtid-purged=OFF ;; esac
	set -f
	IFS='
'
	echo '-- MySQL dump of all databases and accounts'
	dump_accounts
	if [ -n "$names" ]; then
		# shellcheck disable=SC2086
		"$@" --routines --events --add-drop-database --databases -- $names || exit
	fi
	printf %s "$later"
	echo '-- Dump completed'
}

# Accounts that an image makes for itself are left out, since its health check would be locked out. Roles come first.
# Grants on single tables and routines are left in later: those have to exist, as the definers of views do.
dump_accounts() {
	own="user not in ('$user', 'root', '', 'PUBLIC', 'healthcheck', 'mariadb.sys', 'mysql', 'mysql.sys', 'mysql.session', 'mysql.infoschema')"
	case $(mysql_ask 'select version()') in
	*MariaDB*) roles=$(mysql_ask "select quote(user) from mysql.user where $own and binary is_role = 'Y'") || exit
		own="$own and binary is_role <> 'Y'" ;;
	*) roles='' own="$own order by authentication_string <> ''" ;;
	esac
	accounts=$(mysql_ask "select concat(quote(user), '@', quote(host)) from mysql.user where $own") || exit
	for role in $roles; do printf 'CREATE ROLE IF NOT EXISTS %s;\n' "$role"; done
	for account in $accounts; do
		made=$("$cli" --user="$user" -NBr -e "/*!80017 set print_identified_with_as_hex = on */; show create user $account") || exit
		printf 'CREATE USER IF NOT EXISTS %s;\n' "${made#CREATE USER }"
	done
	later=
	for account in $roles $accounts; do
		grants=$("$cli" --user="$user" -NBr -e "show grants for $account") || exit
		for grant in $grants; do
			object=${grant#* ON }
			object=${object%% TO *}
			case $object in
			'PROCEDURE '* | 'FUNCTION '* | 'PACKAGE '*) probe="show create $object" ;;
			'`'*'`.`'*'`') probe="show columns from $object" ;;
			*) probe= ;;
			esac
			case $probe/$grant in
			'/GRANT USAGE ON *.*'*) ;;
			/*) printf '%s;\n' "$grant" ;;
			*) ! mysql_ask "$probe" >/dev/null 2>&1 || later="$later$grant;$IFS" ;; # a server keeps the grants on what is dropped
			esac
		done
	done
}

restore() { # [OPTION…]
	mysql_login
	[ "$(mysql_ask 'select @@skip_networking')" = 0 ] || fail "the server is still starting"
	exec "$cli" --user="$user" --binary-mode --max-allowed-packet=1G "$@"
}

mysql_asks() { "$cli" --no-defaults --socket="$PWD/drill.sock" --user=root -Nre "$1"; }
mysql_answers() { mysql_asks 'select count(*) from information_schema.tables'; }
mysql_starts() { # OPTION…
	serves mysql_answers "$program" --no-defaults --datadir="$PWD" --user="$(id -un)" --socket="$PWD/drill.sock" --pid-file="$PWD/drill.pid" \
		--skip-networking --skip-grant-tables --loose-mysqlx=0 --event-scheduler=OFF --max-allowed-packet=1G "$@"
}
drill() {
	needs mariadb mysql && cli=$tool
	[ -z "$dumps" ] || needs mysqldump mariadb-dump
	! has mariadb-dump || tool=mariadb-dump
	mysql_starts || { grep -q lower_case_table_names drill.log && mysql_starts --lower-case-table-names=1; } || does_not_start
	[ -n "$dumps" ] || return 0
	[ -z "$database" ] || is_among "$(mysql_asks 'show databases')"
	set -- --routines --events --all-databases
	[ -z "$database" ] || set -- --routines --events -- "$database"
	[ -z "$table" ] || set -- -- "$database" "$table"
	[ "$kind" != mysql ] || set -- --loose-set-gtid-purged=OFF "$@" # no server that is in use would load it
	"$tool" --no-defaults --socket="$PWD/drill.sock" --user=root --default-character-set=utf8mb4 --max-allowed-packet=1G --hex-blob --skip-lock-tables "$@"
}

# The first list opens no table, so it also has those that are locked. MySQL waits a second for a lock, at the least.
count() { # LIMIT [DIRECTORY]
	[ -z "$2" ] || unset MYSQL_HOST MARIADB_HOST
	if [ -n "$MARIADB_RANDOM_ROOT_PASSWORD$MYSQL_RANDOM_ROOT_PASSWORD" ] && ! (mysql_login); then
		MARIADB_ROOT_USER=$(value MARIADB_USER) MYSQL_ROOT_USER=$(value MYSQL_USER) MYSQL_PWD=$(value MARIADB_PASSWORD)
		MYSQL_PWD=${MYSQL_PWD:-$(value MYSQL_PASSWORD)}
	fi
	mysql_login
	limit=$1 name="replace(concat(table_schema, '.', table_name), '\n', ' ')"
	tables="information_schema.tables where table_schema not in ('information_schema', 'performance_schema', 'sys', 'mysql')"
	set -- "$cli" --user="$user" -NBr --binary-mode --skip-reconnect --default-character-set=utf8mb4 --init-command="set sql_mode = '', autocommit = 1,
		lock_wait_timeout = 0, @deadline = now() + interval 10 second /*M!100108 , max_statement_time = 5 */ /*!50708 , max_execution_time = 5000 */
		/*!80003 , information_schema_stats_expiry = 0 */" # else MySQL 8 repeats its estimates for a day
	"$@" -e "select concat('table 0 0 ', $name) from $tables" || exit
	"$@" -e "select if(table_type in ('VIEW', 'SEQUENCE') or engine in ('MEMORY', 'BLACKHOLE', 'FEDERATED', 'CONNECT', 'SPIDER'),
		concat('select ', quote(concat('skip 0 0 ', $name)), ';'),
		concat('select concat_ws('' '', ''rows'', count(*), ', ifnull(table_rows, 0), ', ', quote($name), ') from (select 1 from \`',
			table_schema, '\`.\`', table_name, '\` where now() < @deadline limit $limit) t having now() < @deadline;'))
		from $tables and instr($name, '\`') + instr($name, '\\\\') = 0 order by table_rows desc" | "$@" --force
	echo end
}

# transactions prints how many transactions a set of GTIDs has.
transactions() ( # SET
	IFS=':,' sum=0
	for range in $1; do
		case $range in '' | *[!0-9-]* | *-*-*) ;; *) sum=$((sum + ${range#*-} - ${range%-*} + 1)) ;; esac
	done
	echo "$sum"
)

# group_member answers for Group Replication, whose channels the replica status leaves out.
group_member() { # GROUP
	online=$(mysql_ask "select sum(member_state = 'ONLINE' and member_id = @@server_uuid) and sum(member_state <> 'UNREACHABLE') * 2 > count(*)
		from performance_schema.replication_group_members") && executed=$(mysql_ask 'select @@global.gtid_executed') || exit
	[ "$online" = 1 ] || fault='it is not online with a majority of its group'
	echo member peer "$1" "$(transactions "$executed")" "$fault"
}

# Of Galera and Group Replication the answer shows the cluster. Of other replication it shows only that there is some.
member() {
	unset MYSQL_HOST MARIADB_HOST fault
	mysql_login
	global() { mysql_ask "show global $1 like '$2'" | while read -r _ text; do printf %s "$text"; done; }
	galera() { global status "wsrep_$1"; }
	replica_status() { "$cli" --user="$user" --vertical --execute="show $1 status"; }
	cluster=$(galera cluster_state_uuid) group=$(global variables group_replication_group_name)
	if [ -n "$cluster" ]; then
		[ "$(galera ready) $(galera cluster_status)" = 'ON Primary' ] || fault='it is not in the primary component of its cluster'
		address=$(global variables wsrep_cluster_address)
		if [ "$fault$(galera cluster_size)" = 1 ] && [ "$address" = "${address%,*}" ]; then echo alone && return; fi
		echo member peer "$cluster" "$(galera last_committed)" "$fault"
		return
	elif [ -n "$group" ]; then
		group_member "$group"
		return
	fi
	said=$(replica_status replica 2>/dev/null || replica_status slave) || exit
	replicas=$(mysql_ask "select id from information_schema.processlist where command like 'Binlog Dump%'") || exit
	case $said in
	*IO_Running:\ Yes*SQL_Running:\ Yes*) echo member secondary - 0 ;;
	?*) echo member secondary - 0 it does not replicate ;;
	*) if [ -n "$replicas" ]; then echo member primary - 0; else echo alone; fi ;;
	esac
}
