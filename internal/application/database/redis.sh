# Redis and Valkey. It follows common.sh, which says what its functions do.
# shellcheck disable=SC2154 # common.sh sets the variables

ask() {
	case $address in
	/*) "$cli" -s "$address" "$@" ;;
	*) "$cli" -h "${address%:*}" -p "${address##*:}" "$@" ;;
	esac 2>&1
}

# redis_login sets address to the first at which the server answers, and exports the one of RQ_PASSWORD_1, _2… that it accepts.
redis_login() { # ADDRESS…
	cli=$(command -v redis-cli || command -v valkey-cli || command -v keydb-cli) || fail "the image has no $kind-cli"
	unset REDISCLI_AUTH VALKEYCLI_AUTH
	said='it listens at no socket and no port' number=0
	for address; do
		said=$(ask ping)
		case $said in PONG) return ;; NOAUTH*) break ;; esac
	done
	case $said in NOAUTH*) ;; *) fail "the server does not answer: $said" ;; esac
	while eval "export REDISCLI_AUTH=\"\$RQ_PASSWORD_$((number += 1))\"" && [ -n "$REDISCLI_AUTH" ]; do
		said=$(ask ping)
		case $said in PONG) return ;; *NOAUTH*) ;; *) fail "the server does not answer: $said" ;; esac
	done
	fail "no login was found: its password is not in the container's command, variables or configuration file"
}

needs_snapshot() { # or prints why not
	case $(ask info persistence) in *aof_enabled:1*) echo log && return 1 ;; esac
	[ "$(ask config get save)" != save ] || { echo nothing && return 1; }
}

# snapshot prints "saved". It prints "log" where the server keeps an append-only file instead, and "nothing" where it
# is to keep no data.
snapshot() { # ADDRESS…
	redis_login "$@"
	needs_snapshot || exit 0
	# One that is under way began before the backup.
	while said=$(ask bgsave); do
		case $said in *'already in progress'* | *'child process'*) sleep 1 ;; *) break ;; esac
	done
	case $said in *'saving started'*) ;; *) fail "$said" ;; esac
	while said=$(ask info persistence); do
		case $said in *rdb_bgsave_in_progress:1*) sleep 0.1 2>/dev/null || sleep 1 ;; *) break ;; esac
	done
	case $said in *rdb_bgsave_in_progress:0*rdb_last_bgsave_status:ok*) echo saved ;; *) fail "the server could not write its snapshot" ;; esac
}

# The block of writes is renewed after the save, which may outlast it. Redis before 6.2 can only block all commands,
# so it saves and blocks in one transaction.
save() { # MILLISECONDS ADDRESS…
	block=$1
	shift
	redis_login "$@"
	blocked=$(ask client pause "$block" write)
	needs_snapshot || exit 0
	while said=$(ask save); do
		case $said in *'already in progress'*) sleep 1 ;; *) break ;; esac
	done
	[ "$said" = OK ] || fail "it could not write its snapshot, and its log says why ($said)"
	if [ "$blocked" = OK ]; then
		said=$(printf '%s\n' "client pause $block write" 'info persistence' | ask)
		case $said in OK*rdb_changes_since_last_save:0*) ;; *) fail "it has accepted writes since its snapshot" ;; esac
	else
		said=$(printf '%s\n' multi save "client pause $block" exec | ask)
		case $said in *QUEUED?OK?OK) ;; *) fail "it does not block writes: $blocked" ;; esac
	fi
}
unblock() { redis_login "$@" && ask client unpause; }
shut_down() { redis_login "$@" && ask shutdown; }

redis_answers() { case $("$tool" -s "$PWD/drill.sock" dbsize) in '' | *[!0-9]*) return 1 ;; esac; }
redis_starts() { # OPTION…
	# Debian's is a link to another program, which goes by the name that it is called with.
	serves redis_answers "$(command -v "$kind-server" || echo "$program")" --dir . --port 0 --unixsocket "$PWD/drill.sock" --appendonly "$log" "$@"
}
drill() {
	needs redis-cli valkey-cli keydb-cli
	log=no
	! [ -e appendonlydir ] && ! [ -e appendonly.aof ] || log=yes
	# The entrypoint of the official image loads these. Keys of their types can't be read without.
	set --
	for module in /usr/local/lib/redis/modules/*.so; do
		! [ -s "$module" ] || set -- "$@" --loadmodule "$module"
	done
	redis_starts "$@" || { [ $# != 0 ] && grep -q 'server aborting' drill.log && redis_starts; } || does_not_start
}

# A server that still loads its keys refuses the login's ping. It lists no database that is empty.
count() { # ADDRESS…
	redis_login "$@"
	said=$(ask info keyspace)
	case $said in '# Keyspace'*) ;; *) fail "$said" ;; esac
	echo 'keys 0 0 db0'
	printf '%s\n' "$said" | while IFS=':=,' read -r name _ keys _ expiring _; do
		case $name in db*) echo "keys $((keys - expiring)) 0 $name" ;; esac
	done
	echo end
}

# The ID of the replication is the same on a master and its replicas, and on no other server. In a cluster it names the shard.
member() { # ADDRESS…
	redis_login "$@"
	said=$(ask info | tr -d '\r')
	field() { printf '%s\n' "$said" | while IFS=: read -r name text; do [ "$name" != "$1" ] || printf %s "$text"; done; }
	role=secondary group=$(field master_replid) fault=
	case $(field role)/$(field master_link_status) in
	/) fail "the server does not tell its role: $said" ;;
	master/) role=primary ;;
	*/up) ;;
	*) group=- fault='it does not follow its master' ;;
	esac
	if [ "$(field cluster_enabled)" = 1 ]; then
		group=cluster/$(field master_replid)
		ask cluster info | grep -q cluster_state:ok || fault='its cluster is down'
	fi
	echo member "$role" "$group" "$(field master_repl_offset)" "$fault"
}
