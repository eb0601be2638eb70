# A mount point can't be renamed, and nothing can be renamed out of it. So a restore unpacks
# inside it and sets aside inside it, entry by entry. The file "cleared" in the restore's record
# marks the point of no return: before it the old entries can go back, after it the new ones come in.

is_data() { # PATH of an entry at the top of a mount point
	case ${1##*/} in lost+found | .requeen-*) return 1 ;; esac
	there "$1"
}

holds_data() { # DIRECTORY
	for entry in "$1"/* "$1"/.[!.]* "$1"/..?*; do
		is_data "$entry" && return 0
	done
	return 1
}

move_entries() { # FROM TO: those whose names are free there
	from=$1 into=$2
	set --
	for entry in "$from"/* "$from"/.[!.]* "$from"/..?*; do
		is_data "$entry" && ! there "$into/${entry##*/}" || continue
		set -- "$@" "$entry"
		[ $# -ge 100 ] || continue
		mv -t "$into" -- "$@" || refuse 101 "what $from holds can't be moved to $into"
		set --
	done
	[ $# -eq 0 ] || mv -t "$into" -- "$@" || refuse 101 "what $from holds can't be moved to $into"
	sync "$from/" "$into/" 2>/dev/null || sync -f "$into/" || refuse 101 "$into can't be synced"
}

# The record names each set-aside, since nobody can list a volume while it is not mounted.
open_aside() { # PATH
	{ mkdir -p "$rec/asides" && : >"$rec/asides/${1##*/}" && sync "$rec/asides" "$rec"; } || refuse 104 "$rec can't be written"
	[ -d "$1" ] || mkdir -m 700 "$1" || refuse 104 "$1 can't be made"
	! [ -L "$1" ] || refuse 101 "$1 is a link"
}

clear_inside() { # BASE
	to=$1 n=0
	while holds_data "$place"; do
		[ $n -lt 10 ] || refuse 101 "somebody keeps writing to $place"
		open_aside "$to"
		move_entries "$place" "$to"
		n=$((n + 1))
		to=$1.$n
	done
	{ : >"$rec/cleared" && sync "$rec"; } || refuse 104 "$rec can't be written"
}

# What somebody has written under the name of a new entry since an interruption is kept too.
clear_names() { # BASE
	to=$1 n=0
	while there "$to"; do
		n=$((n + 1))
		to=$1.$n
	done
	for entry in "$1.new"/* "$1.new"/.[!.]* "$1.new"/..?*; do
		is_data "$entry" && there "$place/${entry##*/}" || continue
		open_aside "$to"
		mv -t "$to" -- "$place/${entry##*/}" || refuse 101 "$place/${entry##*/} can't be moved to $to"
	done
}

exchange_inside() { # RECORD BASE
	rec=$1
	if [ -d "$2.new" ]; then
		! [ -L "$2.new" ] || refuse 101 "$2.new is a link"
		mark swapping
		[ -f "$rec/cleared" ] || clear_inside "$2"
		clear_names "$2"
		move_entries "$2.new" "$place"
		said=$(tar -C "$2.new" --create --file=- --format=posix --numeric-owner --acls --xattrs '--xattrs-include=*' --no-recursion . 2>/dev/null |
			(cd "$place" && unpack_here)) || refuse 101 "$place can't be given its owner and mode: $(reason "$said")"
		rm -rf "$2.new" || refuse 101 "$2.new can't be removed"
	fi
	[ -f "$rec/cleared" ] || refuse 101 "nothing is unpacked at $2.new"
	mark restored
}

# Ends a restore that was interrupted: after the point of no return it is finished, before it the
# place gets back what it held. An entry whose name somebody has taken since stays set aside.
settle_inside() { # RECORD BASE
	rec=$1
	if [ -f "$rec/cleared" ]; then
		exchange_inside "$1" "$2"
		return
	fi
	stays=
	for marker in "$rec"/asides/.requeen-*; do
		[ -f "$marker" ] || continue
		old=$place/${marker##*/}
		if [ -d "$old" ] && ! [ -L "$old" ]; then
			move_entries "$old" "$place"
			rmdir "$old" 2>/dev/null || { stays=1 && continue; }
		fi
		rm -f "$marker"
	done
	rm -rf "$2.new" "$2".part.* || refuse 101 "what the restore has unpacked in $place can't be removed"
	if [ -n "$stays" ]; then # the record says whose that was
		mark restored
	else
		rm -rf "$rec" || refuse 104 "$rec can't be removed"
	fi
}
