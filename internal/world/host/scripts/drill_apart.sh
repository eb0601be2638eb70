# How each unit of a drill begins: it has no link to a network, and mounts that nobody else sees.
umask 077
exec 3<&0

fail() { # TEXT [STATUS]
	printf 'requeen: %s\n' "$1" >&2
	exit "${2:-1}"
}

# A connection may be lost without a word, and an sshd take hours to notice. So nothing goes on here for whom nobody
# hears any more: while the archive comes, some of it does in each quarter of an hour, and then a line every few seconds.
arriving() { # BYTES: gives so many of standard input
	left=$1 block=65536
	while [ "$left" -gt 0 ]; do
		[ "$left" -ge "$block" ] || block=$left
		blocks=$((left / block))
		[ "$blocks" -le 64 ] || blocks=64
		{ read_in=$(LC_ALL=C timeout "${drill_stall:-900}" dd bs="$block" count="$blocks" iflag=fullblock 2>&1 >&4 <&3); } 4>&1
		case $read_in in "$blocks+0"*) ;; *) return 1 ;; esac
		left=$((left - block * blocks))
	done
}

heard() { # gives the next line of standard input, nothing where none comes
	timeout "${drill_silence:-120}" sh -c 'IFS= read -r word && echo "$word"' <&3
}

wanted() { # ends once whoever asked for this closes it, or is not heard any more
	while [ -n "$(heard)" ]; do :; done
}

apart() { # KIND: this unit has a namespace of its own
	[ "$(readlink "/proc/self/ns/$1")" != "$(readlink "/proc/1/ns/$1")" ] ||
		fail "this host's systemd sets no $1 namespace apart, and nothing was started"
}
apart mnt
apart net

