# Dumps the server in this container to standard output, or feeds it with a dump from standard input. It follows
# database_login.sh. Arguments: KIND, and dump or restore.

# A dump is fed with psql, and stops at the first error but for roles that exist. Each database is dropped and made anew.
dump_postgresql() {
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

restore_postgresql() {
	# The usual images fill a new data directory by a server that takes no connections from outside, and then end that.
	[ -n "$(psql -XAtwc 'show listen_addresses')" ] || fail "the server is still starting"
	exec psql -Xqw -o /dev/null -d template1 -f -
}

dump_mysql() {
	tool=$(command -v mariadb-dump || command -v mysqldump) || fail "the image has no mysqldump or mariadb-dump"
	names=$(mysql_ask "select schema_name from information_schema.schemata where schema_name not in ('information_schema', 'performance_schema', 'sys', 'mysql')") || exit
	set -- "$tool" --user="$user" --single-transaction --hex-blob --max-allowed-packet=1G
	case $("$tool" --help) in *set-gtid-purged*) set -- "$@" --set-gtid-purged=OFF ;; esac
	set -f
	IFS='
'
	echo '-- MySQL dump of all databases and accounts'
	dump_mysql_accounts
	if [ -n "$names" ]; then
		# shellcheck disable=SC2086
		"$@" --routines --events --add-drop-database --databases -- $names || exit
	fi
	printf %s "$later"
	echo '-- Dump completed'
}

# Accounts that an image makes for itself are left out, since its health check would be locked out. Roles come first.
# Grants on single tables and routines are left in later: those have to exist, as the definers of views do.
dump_mysql_accounts() {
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

restore_mysql() {
	[ "$(mysql_ask 'select @@skip_networking')" = 0 ] || fail "the server is still starting"
	exec "$cli" --user="$user" --binary-mode --max-allowed-packet=1G
}

case $1 in
postgresql) postgres_login rolsuper && "$2_postgresql" ;;
*) mysql_login && "$2_mysql" ;;
esac
