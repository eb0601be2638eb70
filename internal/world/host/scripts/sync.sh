# Every sync of a script goes through these functions. internal/helper/changes has the helper's.
# Linux reports a failed write once, to whichever sync of its file system comes first. So the time of the last failed one is
# kept: data that were written before it, and not synced, may be lost. The file is empty, since its disk may be full.
# shellcheck disable=SC2032,SC2033,SC2034,SC2154 # a fragment; timeout runs the program sync
sync() { # [-f] PATH…
	if [ "$1" = -f ]; then
		# A sync that hangs can't be killed and keeps its output open, so its reader has a limit, too.
		sync_said=$({ timeout -s KILL "${sync_seconds:-600}" sync "$@" && echo synced; } </dev/null 2>&1 | timeout -s KILL "${sync_seconds:-600}" cat)
		[ "${sync_said%synced}" = "$sync_said" ] || return 0
		touch "$dir/sync-failed"
		printf '%s\n' "${sync_said:-the disk of $2 does not answer}" >&2
		return 1
	fi
	# Without an option, the sync of uutils syncs all file systems, and reports no error.
	case ${sync_version=$(command sync --version 2>/dev/null || :)} in *uutils*) set -- -d "$@" ;; esac
	command sync "$@"
}

read_failure() { # sets failure, to nothing if no sync has ever failed
	failure=
	! [ -e "$dir/sync-failed" ] || failure=+$(stat -c %y "$dir/sync-failed")
}

sync_since() { # FAILURE PATH: also fails if another sync has failed since. Sets said to the cause
	said=$(sync -f "$2" 2>&1) || return 1
	read_failure
	said='a write to the disk has failed'
	[ "$failure" = "$1" ]
}
