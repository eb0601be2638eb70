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

# listening_port prints the first TCP port at which a process listens.
listening_port() { # ITS DIRECTORY IN /proc
	sockets=$(ls -l "$1/fd")
	grep -h ':0000 0A ' "$1/net/tcp" "$1/net/tcp6" | while read -r _ address _ _ _ _ _ _ _ inode _; do
		case $sockets in *"socket:[$inode]"*) echo $((0x${address#*:})) && break ;; esac
	done
} 2>/dev/null

# The port may be set in the command or in a file, and a shard and a config server have other defaults.
mongodb_port() {
	process=$(grep -lsx mongod /proc/[0-9]*/comm | head -n 1)
	port=$(listening_port "${process%/comm}")
	echo "${port:-27017}"
}

# The shell gets no home, which would be the data directory.
count() { # LIMIT
	needs mongosh mongo
	user=$(value MONGO_INITDB_ROOT_USERNAME) password=$(value MONGO_INITDB_ROOT_PASSWORD)
	RQ_USER=${user:-${MONGODB_ROOT_USER:-root}} RQ_PASSWORD=${password:-$(value MONGODB_ROOT_PASSWORD)} HOME=/dev/null \
		"$tool" --quiet --norc --port "$(mongodb_port)" admin --eval "var limit = $1;"'
		function variable(name) { return typeof process == "object" ? process.env[name] : _getEnv(name); }
		try { if (variable("RQ_PASSWORD")) db.auth(variable("RQ_USER"), variable("RQ_PASSWORD")); } catch (refused) {}
		db.getMongo().setReadPref("primaryPreferred");
		var deadline = Date.now() + 10000;
		for (var one of db.adminCommand({listDatabases: 1, nameOnly: true}).databases) {
			if (["admin", "config", "local"].includes(one.name)) continue;
			for (var info of db.getSiblingDB(one.name).getCollectionInfos({type: "collection"}, true)) {
				if (info.name.startsWith("system.")) continue;
				var name = (one.name + "." + info.name).replace(/\n/g, " "), collection = db.getSiblingDB(one.name).getCollection(info.name);
				print("table 0 0 " + name);
				if (Date.now() < deadline) try {
					var rows = collection.countDocuments({}, {limit: limit, maxTimeMS: 1000});
					print(["rows", rows, rows < limit ? 0 : collection.estimatedDocumentCount({maxTimeMS: 1000}), name].join(" "));
				} catch (busy) {}
			}
		}
		print("end");'
}

# This question needs no login.
member() {
	needs mongosh mongo
	HOME=/dev/null "$tool" --quiet --norc --port "$(mongodb_port)" admin --eval '
		var said = db.runCommand({isMaster: 1}), role = said.ismaster ? "primary" : said.arbiterOnly ? "peer" : "secondary";
		var fault = !said.ismaster && !said.secondary && !said.arbiterOnly ? "it is neither primary nor secondary" : said.primary ? "" : "its replica set has no primary";
		var written = said.lastWrite ? Math.floor(said.lastWrite.lastWriteDate.getTime() / 1000) : 0;
		var hosts = [].concat(said.hosts || [], said.passives || [], said.arbiters || []).sort();
		var isAlone = said.ismaster && hosts.length < 2 && !said.hidden;
		print(isAlone ? "alone" : ["member", role, said.setName ? encodeURIComponent(said.setName + hosts) : "-", written, fault].join(" "));'
}
