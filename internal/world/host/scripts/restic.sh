# restic's repository is on the other end of this command's standard input and output. restic talks to it as
# to rclone, through a program that it starts.
restic_session() { # PROGRAM DIR; the first line of the standard input is the password
	restic=$1 restic_cache=$2/restic/cache
	need "$restic" cat
	IFS=' ' read -r RESTIC_PASSWORD restic_direct || refuse 101 "no password has arrived for restic"
	unset RESTIC_PASSWORD_FILE RESTIC_PASSWORD_COMMAND RESTIC_REPOSITORY_FILE RESTIC_KEY_HINT # root may use restic too
	export RESTIC_PASSWORD GOGC="${GOGC:-20}"
	oom_score 1000
	! mkdir -p "$restic_cache" 2>/dev/null || export TMPDIR="$restic_cache" # for its packs: /tmp may be memory
	exec 3<&0 4>&1 </dev/null >&2
	[ -z "$restic_direct" ] || restic_reaches
}

# Where settings follow the password, restic goes to the storage itself. Only restic gets them, in its environment.
restic_settings() {
	set -f
	for setting in $restic_direct; do
		export "$(printf %b "$setting")"
	done
	set +f
}

# restic would try a storage that does not answer for a quarter of an hour.
restic_reaches() {
	need timeout
	said=$(restic_settings && timeout 60 "$restic" ${RQ_RESTIC_OPTION:+"--option=$RQ_RESTIC_OPTION"} --no-cache --no-lock cat config 2>&1 >/dev/null) ||
		refuse 101 "with direct = true this host has to reach the storage itself, and its restic does not: $(printf '%.400s' "${said:-no answer}" | tr '\n' ' ')"
}

# report_written prints each second how many bytes a process has written, or 0 where the kernel does not count them.
report_written() { # PID
	while [ -d "/proc/$1" ]; do
		{ read -r _ && read -r _ written; } <"/proc/$1/io" || written=${written:-0}
		echo "$written"
		sleep 1
	done
}

# It ends with requeen, whose lock is all that keeps others from pruning. A backup sees all snapshots, and must pick no parent.
run_directly() ( # ARGUMENT…
	case "$*" in *' --parent='* | 'restore '*) ;; *) set -- "$@" --force ;; esac
	restic_settings
	exec 5<&0
	RESTIC_PROGRESS_FPS=1 "$restic" ${RQ_RESTIC_OPTION:+"--option=$RQ_RESTIC_OPTION"} --cache-dir="$restic_cache" --cleanup-cache "$@" <&5 3<&- 4>&- &
	running=$!
	[ "$1" != restore ] || { report_written "$running" >&4 2>/dev/null 3<&- 5<&- & } # it ends a moment after restic
	{ read -r _ <&3; kill -KILL "$running"; } >/dev/null 2>&1 4>&- 5<&- &
	wait "$running"
	status=$?
	kill -KILL "$!" 2>/dev/null
	exit "$status"
)

# That program has ended, to restic, when its standard error is closed: so only the second cat keeps it.
run_restic() { # ARGUMENT…; once in a session
	if [ -n "$restic_direct" ]; then
		run_directly "$@"
		return
	fi
	if [ -n "$helper" ]; then # it saves round trips, and can fetch packs by signed links
		RESTIC_PROGRESS_FPS=1 "$helper" host-helper packs "$restic" ${restic_connections:+"--option=rest.connections=$restic_connections"} \
			--cache-dir="$restic_cache" --cleanup-cache "$@" 5<&0 <&3 >&4 3<&- 4>&-
		return
	fi
	RESTIC_PROGRESS_FPS=1 "$restic" --option=rclone.program=sh --option=rclone.args=-c ${restic_connections:+"--option=rclone.connections=$restic_connections"} \
		--repo='rclone:cat <&3 2>/dev/null 4>&- & exec cat >&4' --cache-dir="$restic_cache" --cleanup-cache "$@"
}

restic_has() { # COMMAND OPTION
	case $("$restic" "$1" --help) in *" $2"*) return 0 ;; esac
	return 1
}

yield_to_applications() { # at the processor and the disk
	renice -n 10 -p $$ >/dev/null 2>&1
	ionice -c 2 -n 7 -p $$ >/dev/null 2>&1
	return 0
}
