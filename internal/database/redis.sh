# Redis and Valkey. It follows common.sh, which says what its functions do.
# shellcheck disable=SC2154 # common.sh sets the variables

ask() { "$cli" -p "$port" "$@" 2>&1; }
content() { [ -z "$1" ] || cat "$1" 2>/dev/null; }
configured() {
	content "$RQ_CONFIG" | while read -r key value || [ -n "$key" ]; do
		value=${value#[\"\']}
		[ "$key" != requirepass ] || printf '%s\n' "${value%[\"\']}"
	done
}

# snapshot prints "saved". It prints "log" where the server keeps an append-only file instead, and "nothing" where it
# is to keep no data.
snapshot() { # PORT
	cli=$(command -v redis-cli || command -v valkey-cli) || fail "the image has no redis-cli"
	port=$1
	for password in "$REDISCLI_AUTH" "$RQ_PASSWORD" "$(content "$RQ_PASSWORD_FILE")" "$(configured)" "$REDIS_PASSWORD" "$(content "$REDIS_PASSWORD_FILE")" \
		"$VALKEY_PASSWORD" "$(content "$VALKEY_PASSWORD_FILE")"; do
		unset REDISCLI_AUTH
		[ -z "$password" ] || export REDISCLI_AUTH="$password"
		said=$(ask ping)
		[ "$said" != PONG ] || break
	done
	[ "$said" = PONG ] || fail "no login was found: $said"

	case $(ask info persistence) in *aof_enabled:1*) echo log && exit ;; esac
	[ "$(ask config get save)" != save ] || { echo nothing && exit; }
	# One that is under way began before the backup.
	while said=$(ask bgsave); do
		case $said in *'already in progress'* | *'child process'*) sleep 1 ;; *) break ;; esac
	done
	case $said in *'saving started'*) ;; *) fail "$said" ;; esac
	while said=$(ask info persistence); do
		case $said in *rdb_bgsave_in_progress:1*) sleep 1 ;; *) break ;; esac
	done
	case $said in *rdb_bgsave_in_progress:0*rdb_last_bgsave_status:ok*) echo saved ;; *) fail "the server could not write its snapshot" ;; esac
}

redis_answers() { case $("$tool" -s "$PWD/drill.sock" dbsize) in '' | *[!0-9]*) return 1 ;; esac; }
drill() {
	needs redis-cli valkey-cli
	log=no
	! [ -e appendonlydir ] && ! [ -e appendonly.aof ] || log=yes
	# Debian's is a link to another program, which goes by the name that it is called with.
	serves redis_answers "$(command -v "$kind-server" || echo "$program")" --dir . --port 0 --unixsocket "$PWD/drill.sock" --appendonly $log || does_not_start
}
