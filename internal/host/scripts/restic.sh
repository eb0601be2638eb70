# restic's repository is on the other end of this command's standard input and output. restic talks to it as
# to rclone, through a program that it starts.
restic_session() { # PROGRAM DIR; the first line of the standard input is the password
	restic=$1 restic_cache=$2/restic/cache
	need "$restic" cat
	IFS= read -r RESTIC_PASSWORD || refuse 101 "no password has arrived for restic"
	export RESTIC_PASSWORD
	exec 3<&0 4>&1 </dev/null >&2
}

# That program has ended, to restic, when its standard error is closed: so only the second cat keeps it.
run_restic() { # ARGUMENT…; once in a session
	RESTIC_PROGRESS_FPS=1 "$restic" --option=rclone.program=sh --option=rclone.args=-c \
		--repo='rclone:cat <&3 2>/dev/null 4>&- & exec cat >&4' --cache-dir="$restic_cache" --cleanup-cache "$@"
}

restic_has() { # COMMAND OPTION
	case $("$restic" "$1" --help) in *" $2"*) return 0 ;; esac
	return 1
}
