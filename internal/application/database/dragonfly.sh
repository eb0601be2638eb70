# Dragonfly. It follows common.sh, which says what its functions do.

# setting prints a flag of the process $pid: from its command line or its flag file, or else from the environment.
setting() { # NAME DEFAULT
	eval "result=\${DFLY_$1-\$2}"
	previous=''
	while IFS= read -r word; do
		case $previous in "--$1" | "-$1") result=$word ;; esac
		case $word in "--$1="* | "-$1="*) result=${word#*=} ;; esac
		previous=$word
	done <<-END
		$flags
	END
	printf %s "$result"
}

# An entrypoint may export settings that the container's own environment lacks, such as a password from a secret.
import_environment() {
	while IFS= read -r variable; do
		case ${variable%%=*} in
		*[!A-Za-z0-9_]*) ;;
		DFLY_*) export "${variable?}" ;;
		esac
	done <<-END
		$(tr '\0' '\n' 2>/dev/null <"/proc/$pid/environ")
	END
}

uses_tls() {
	case $(setting tls false) in true | yes | 1) return ;; esac
	printf '%s\n' "$flags" | grep -qxE -e '--?tls'
}

ask() {
	if [ -n "$socket" ]; then
		redis-cli -s "$socket" "$@"
	elif uses_tls; then # its certificate does not name the container's own address
		redis-cli -h "$host" -p "$port" --tls --insecure "$@"
	else
		redis-cli -h "$host" -p "$port" "$@"
	fi 2>&1
}

list_snapshots() {
	for file in *.dfs *.rdb; do ! [ -f "$file" ] || printf '%s\n' "$file"; done
}

# With {timestamp} in dbfilename, which is the default, Dragonfly never removes a snapshot. So each backup lists the
# files of its own in .requeen-snapshot, and removes those of the previous backup.
replace_own_snapshot() { # FILES BEFORE THE SAVE, one a line
	written=$(list_snapshots | while IFS= read -r file; do
		printf '%s\n' "$1" | grep -qxFe "$file" || printf '%s\n' "$file"
	done)
	[ -n "$written" ] || return 0
	list_snapshots | while IFS= read -r file; do
		! grep -qsxFe "$file" .requeen-snapshot || rm -f -- "$file"
	done
	printf '%s\n' "$written" >.requeen-snapshot
}

save_process() { # PID DIRECTORY…
	pid=$1
	shift
	import_environment
	flags=$(tr '\0' '\n' <"/proc/$pid/cmdline")
	flag_file=$(setting flagfile '')
	[ -z "$flag_file" ] || flags=$(cat "$flag_file" && printf '\n%s' "$flags") || fail "its flag file can't be read"
	name=$(setting dbfilename 'dump-{timestamp}')
	[ -n "$name" ] || return 0 # it is to keep no data
	dir=$(setting dir .)
	case $dir in *://*) return 0 ;; esac # it saves to a bucket
	cd "/proc/$pid/cwd" 2>/dev/null || true # the container's working directory is the fallback
	cd -P "${dir:-.}" || fail "its directory $dir can't be entered"
	is_in_source=false
	for directory; do
		case $PWD/ in "${directory%/}"/*) is_in_source=true ;; esac
	done
	$is_in_source || return 0

	has redis-cli || fail "the image has no redis-cli"
	socket=$(setting unixsocket '') host=$(setting bind '') port=$(setting port 6379)
	case $host in '' | 0.0.0.0 | ::) host=127.0.0.1 ;; esac
	password=$(setting requirepass "${DFLY_PASSWORD-}")
	[ -z "$password" ] || export REDISCLI_AUTH="$password"
	before=$(list_snapshots)
	# One that is under way began before the backup.
	while said=$(ask save); do
		case $said in *SAVING* | *'in progress'*) sleep 1 ;; *) break ;; esac
	done
	[ "$said" = OK ] || fail "it could not write its snapshot: $said"
	case $name in *'{timestamp}'*) replace_own_snapshot "$before" || true ;; esac
}

snapshot() { # DIRECTORY…
	for process in /proc/[0-9]*; do
		{ read -r program <"$process/comm"; } 2>/dev/null || continue
		[ "$program" != dragonfly ] || (save_process "${process#/proc/}" "$@") || exit
	done
}
