# Has the Redis or Valkey in this container write a snapshot, and prints "saved". It prints "log" where the
# server keeps an append-only file instead, and "nothing" where it is to keep no data. Argument: its port.
# Passwords stay in the environment of this script.
fail() {
	echo "$1" >&2
	exit 1
}
cli=$(command -v redis-cli || command -v valkey-cli) || fail "the image has no redis-cli"
port=$1
ask() { "$cli" -p "$port" "$@" 2>&1; }
content() { [ -z "$1" ] || cat "$1" 2>/dev/null; }
configured() {
	content "$RQ_CONFIG" | while read -r key value || [ -n "$key" ]; do
		value=${value#[\"\']}
		[ "$key" != requirepass ] || printf '%s\n' "${value%[\"\']}"
	done
}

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
