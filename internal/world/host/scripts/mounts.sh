# Where something is mounted, as the kernel tells it: a bind mount has the same
# device number as its surroundings, and still nothing can be renamed out of it.
mounts_at() { # PATH: sets mounted_at, mounted_below, and all_below with one a line
	mounted_at='' mounted_below='' all_below=''
	set -f
	IFS='
'
	# A shell reads a file byte by byte, and each container has mounts with long options.
	for line in $(cat "${mount_table:-/proc/self/mountinfo}"); do
		line=${line#* * * * }
		point=${line%% *}
		case $point in *\\*) point=$(printf '%b' "$point") ;; esac
		case $point in
		"$1") mounted_at=$point ;;
		"$1"/*) mounted_below=$point all_below=$all_below$point$IFS ;;
		esac
	done
	unset IFS
	set +f
}

# What is to be mounted on a path or above it, and is not: then what is there, or is not there,
# says nothing. It sets variables of common names: call it in a subshell where they matter.
unmounted_above() { # PATH WHAT-IT-IS: sets why
	what=$2
	[ ! -r /etc/fstab ] || while read -r dev point _; do
		case $dev in '#'* | '') continue ;; esac
		case $point in / | none | swap | '') continue ;; esac
		case $1/ in "${point%/}"/*) ;; *) continue ;; esac
		found=
		while read -r _ at _; do [ "$at" = "${point%/}" ] && found=1; done </proc/self/mounts
		[ -n "$found" ] || { why="$point, below which $what is, is in /etc/fstab and not mounted"; return; }
	done </etc/fstab
	place=$1 lost=
	set --
	while [ -n "$place" ]; do # the outermost first
		set -- "$place" "$@"
		place=${place%/*}
	done
	[ $# -gt 0 ] || return
	set -f
	mounts=$(systemd-escape -p --suffix=mount "$@" 2>/dev/null) # in one line
	id='' is_loaded='' is=''
	for word in ${mounts:+$(systemctl show -p Id -p LoadState -p ActiveState $mounts 2>/dev/null)}; do
		case $word in
		Id=*) id=${word#*=} ;;
		LoadState=*) is_loaded=${word#*=} ;;
		ActiveState=*) is=${word#*=} ;;
		esac
		[ -n "$id" ] && [ -n "$is_loaded" ] && [ -n "$is" ] || continue
		case $is_loaded/$is in loaded/inactive | loaded/failed) lost=$id ;; esac
		id='' is_loaded='' is=''
	done
	for mount in $mounts; do
		[ "$mount" != "$lost" ] || why="$1, below which $what is, is not mounted, and $mount mounts it"
		shift
	done
	set +f
	[ -n "$lost" ]
}

# The mount point of a volume is an empty directory while nothing is mounted on it. The witness is
# the volume as a running container sees it.
guard_witness() { # PATH WITNESS
	witnessed=$(stat -L -c %d:%i "$2" 2>/dev/null) && [ "$witnessed" = "$(stat -L -c %d:%i "$1" 2>/dev/null)" ] ||
		refuse 101 "the volume is not mounted on $1: the container that held it has ended, or the engine hides its mounts from the host"
}
