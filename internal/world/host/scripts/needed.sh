# Finds what must not be moved or deleted. Only these checks, which change nothing, use find and grep.
# shellcheck disable=SC2154 # a fragment
find_repository() { # DIRECTORY: sets repository to one that lies in it, by its marker
	repository=
	[ -d "$1" ] || return 1
	need find
	repository=$(find "$1" -xdev -mindepth 1 -name '.requeen-*' -prune -o -name .requeen -type f -printf %h -quit 2>/dev/null)
	[ -n "$repository" ]
}

# The kernel shows the present name of whatever is mounted or open, and the end of a set-aside's name is unique.
guard_unneeded() { # SET-ASIDE
	need find grep
	ending=.requeen-${1##*.requeen-}
	user=$(cd /proc && {
		grep -lsF -e "$ending/" -e "$ending " [0-9]*/mountinfo
		find [0-9]* -maxdepth 2 \( -lname "*$ending" -o -lname "*$ending/*" \) 2>/dev/null
	})
	if [ -n "$user" ]; then
		first_line "/proc/${user%%/*}/comm"
		refuse 121 "process ${user%%/*} ($line) has mounted or opened something in $1. Stop it, and save what it has written there"
	fi
	! find_repository "$1" || refuse 121 "it holds the repository $repository. Move that elsewhere, or delete it by hand"
}
