# Tells of directories what they are, whatever links and mounts lead to them: device and
# inode of each, and of all that it lies in. Arguments: MACHINE; standard input: absolute
# paths, one a line.
need readlink stat timeout cat
guard_machine "$1"

# To look at a share whose server is gone never ends. Of what lies on it only the text is
# told, and once one path there has given no answer nobody asks for another. Who waits for
# a share of FUSE, as GlusterFS and sshfs are, can't even be killed and keeps its output open:
# so nobody waits for the end of that.
silent=
newline='
'
ask() { # COMMAND…: sets said to its output; 137 where it gives no answer
	said=$({
		timeout -s KILL "${beside_seconds:-2}" "$@" 2>/dev/null
		echo "ends $?"
	} | timeout -s KILL "${beside_seconds:-2}" cat)
	ends=${said##*"$newline"}
	case $ends in 'ends '*) ;; *) return 137 ;; esac
	said=${said%"$ends"}
	said=${said%"$newline"}
	[ "$ends" != 'ends 124' ] || return 137 # as the timeout of uutils reports a kill
	return "${ends#ends }"
}
mount_of() { # PATH: sets mount
	mount=/
	while read -r _ _ _ _ point _; do
		case $point in *\\*) point=$(printf '%b' "$point") ;; esac
		case $1/ in "${point%/}"/*) [ "${#point}" -lt "${#mount}" ] || mount=$point ;; esac
	done <"${mount_table:-/proc/self/mountinfo}"
}
hangs() { # PATH
	while IFS= read -r share; do
		[ -z "$share" ] || case $1/ in "$share"/*) return 0 ;; esac
	done <<-EOF
		$silent
	EOF
	return 1
}
gone() { # PATH: gave no answer
	mount_of "$1"
	[ "$mount" = / ] || silent="$silent
$mount"
}

# Two commands for all paths, where none hangs: a server with many containers has hundreds.
at_once() { # PATH…
	ask readlink -m -- "$@" || return
	places=$said
	set --
	while IFS= read -r up; do
		while [ -n "$up" ]; do
			set -- "$@" "$up"
			up=${up%/*}
		done
	done <<-EOF
		$places
	EOF
	ask stat -L -c 'known %d:%i %n' -- "$@" /
	case $? in 0 | 1) ;; *) return 1 ;; esac # 1: some are not there
	printf '%s\n' "$said"
	printf '%s\n' "$places" | while IFS= read -r at; do printf 'real %s\n' "$at"; done
}

set --
while IFS= read -r path; do set -- "$@" "$path"; done
[ $# -le 8 ] || ! at_once "$@" || exit 0
for path; do
	at=$path chain=
	if ! hangs "$path"; then
		ask readlink -m -- "$path"
		case $? in
		0)
			at=$said
			set -- "$at"
			up=$at
			while up=${up%/*} && [ -n "$up" ]; do set -- "$@" "$up"; done
			ask stat -L -c 'at %d:%i %n' -- "$@" /
			[ $? -ne 137 ] || gone "$at"
			chain=$said
			;;
		137) gone "$path" ;;
		*) continue ;;
		esac
	fi
	printf 'of %s\nis %s\n%s\n' "$path" "$at" "$chain"
done
exit 0
