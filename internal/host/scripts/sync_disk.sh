# Linux reports a failed write once, to whichever sync comes first. So a failed sync, like a reboot, ends the disks'
# epoch: data that were written and not synced in an earlier epoch may be lost.
# shellcheck disable=SC2034,SC2154 # a fragment
read_epoch() { # sets epoch
	first_line /proc/sys/kernel/random/boot_id
	epoch=$line
	first_line "$dir/sync-failed"
	epoch=$epoch$line
}

sync_disk() { # PATH: sets said to the error
	said=$(sync -f "$1" 2>&1) && return
	echo "+$(date +%s).$$" >"$dir/sync-failed"
	return 1
}

sync_since() { # EPOCH PATH: also fails if another sync has failed since
	sync_disk "$2" || return
	read_epoch
	said='a write to the disk has failed'
	[ "$epoch" = "$1" ]
}
