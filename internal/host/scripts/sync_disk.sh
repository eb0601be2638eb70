# Linux reports a failed write once, to whichever sync comes first. So the time of the last failed sync is kept: data
# that were written before it, and not synced, may be lost. The file is empty, since its disk may be full.
# shellcheck disable=SC2034,SC2154 # a fragment
read_failure() { # sets failure, to nothing if no sync has ever failed
	failure=
	! [ -e "$dir/sync-failed" ] || failure=+$(stat -c %y "$dir/sync-failed")
}

sync_since() { # FAILURE PATH: also fails if another sync has failed since. Sets said to the cause
	said=$(sync -f "$2" 2>&1) || { touch "$dir/sync-failed"; return 1; }
	read_failure
	said='a write to the disk has failed'
	[ "$failure" = "$1" ]
}
