# Reloads a restored MariaDB replica from its primary. It follows mysql.sh.
# shellcheck disable=SC2154 # mysql.sh sets the variables
unset MYSQL_HOST MARIADB_HOST

# saved_settings prints the ID of the replica's primary, and 1 if it used GTIDs. It prints nothing if it has settings.
saved_settings() { # DIRECTORY
	mysql_login
	current=$(mysql_ask 'show all slaves status') || exit
	[ -z "$current" ] || return 0
	[ -f "$1/$replica_file" ] ||
		fail "its backup has no replication settings, which are stored only for a replica of one primary without filters"
	[ "$(mysql_ask 'select @@event_scheduler')" != ON ] || fail "it would run the events of its primary, since event_scheduler is on"
	read -r primary _ <"$1/$replica_file"
	echo "$primary" "$(grep -c '^using_gtid=[12]' "$1/$replica_file")"
}

dump_for_replica() { # SERVER_ID
	mysql_login
	[ "$(mysql_ask 'select @@server_id')" = "$1" ] || fail "it has replicated from another server, with the ID $1"
	other=$(mysql_ask "select concat(table_schema, '.', table_name) from information_schema.tables where engine not in ('InnoDB', 'MEMORY')
		and table_schema not in ('information_schema', 'performance_schema', 'sys', 'mysql') limit 1") || exit
	[ -z "$other" ] || fail "$other is no InnoDB table, so a consistent dump would block the primary's writes"
	dump --master-data=2
}

gtid_position() { # FILE OFFSET
	mysql_login
	mysql_ask "select binlog_gtid_pos('$1', $2)"
}

start_replica() { # DIRECTORY FILE OFFSET [GTID_POSITION]
	mysql_login
	cd "$1" && read -r _ delay <"$replica_file" || exit
	setting() { sed -n "$(($1 + 1))p" "$replica_file" | sed "s/[\\\\']/\\\\&/g"; } # LINE of master.info
	prepare='' position="master_use_gtid = no, master_log_file = '$2', master_log_pos = $3"
	[ $# = 3 ] || prepare="set global gtid_slave_pos = '$4';" position='master_use_gtid = slave_pos'
	# The client may repeat a failed statement, and this one has the password.
	printf '%s\n' "set sql_mode = ''; $prepare change master to master_host = '$(setting 4)', master_user = '$(setting 5)',
		master_password = '$(setting 6)', master_port = $(setting 7), master_connect_retry = $(setting 8), master_ssl = $(setting 9),
		master_ssl_ca = '$(setting 10)', master_ssl_capath = '$(setting 11)', master_ssl_cert = '$(setting 12)',
		master_ssl_cipher = '$(setting 13)', master_ssl_key = '$(setting 14)', master_ssl_verify_server_cert = $(setting 15),
		master_heartbeat_period = $(setting 16), master_ssl_crl = '$(setting 21)', master_ssl_crlpath = '$(setting 22)',
		master_delay = ${delay:-0}, $position; start slave" | "$cli" --user="$user" >/dev/null 2>&1 ||
		fail "the server has refused its former replication settings"
	rm -f "$replica_file"
}
