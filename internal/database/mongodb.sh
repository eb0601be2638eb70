# MongoDB. It follows common.sh, which says what its functions do.
# shellcheck disable=SC2154 # common.sh sets the variables

mongodb_answers() { grep -qi 'waiting for connections' drill.log; }
drill() {
	[ -z "$dumps" ] || needs mongodump
	set -- "$program" --dbpath . --nounixsocket --bind_ip 127.0.0.1 --wiredTigerCacheSizeGB 1 --setParameter ttlMonitorEnabled=false
	! [ -d admin ] || set -- "$@" --directoryperdb
	# A member of a replica set has its last writes only in its oplog. Any other server refuses the parameter.
	serves mongodb_answers "$@" --setParameter recoverFromOplogAsStandalone=true || serves mongodb_answers "$@" || does_not_start
	[ -n "$dumps" ] || return 0
	mongodump --host=127.0.0.1 --archive ${database:+"--db=$database"} ${table:+"--collection=$table"} 2>drill.dump || fail "$(tail -n 3 drill.dump)"
	[ -z "$database" ] || grep -q 'done dumping' drill.dump || fail "it has no $database${table:+.$table}"
}
