# A mount point can't be renamed, and nothing can be renamed out of it. So a restore unpacks
# inside it and sets aside inside it, entry by entry. The file "cleared" in the restore's record
# marks the point of no return: before it the old entries can go back, after it the new ones come in.

newline='
'

# File systems below the place stay where they are, and so do the directories above them: the levels. Each level's
# other entries are exchanged as those at the top are. Both lists have a line for each path, relative to the place.
find_fixed() { # after mounts_at: sets fixed, levels, and in_the_way to a mount that is not within $apart
	fixed=$newline levels='' in_the_way=''
	while IFS= read -r point; do
		[ -n "$point" ] || continue
		above=$point outermost=$point is_apart=
		while [ "$above" != "$place" ]; do
			case $newline$all_below in *"$newline$above$newline"*) outermost=$above ;; esac
			case $newline$apart$newline in *"$newline$above$newline"*) is_apart=1 ;; esac
			above=${above%/*}
		done
		[ -n "$is_apart" ] || in_the_way=$point
		level=${outermost#"$place"}
		fixed=$fixed$level$newline
		while level=${level%/*} && [ -n "$level" ]; do
			case $fixed in *"$newline$level$newline"*) break ;; esac
			fixed=$fixed$level$newline levels=$levels$level$newline
		done
	done <<-END
		$all_below
	END
}

any_level() { # FUNCTION ARGUMENT…: calls it with $level set, the top first, until it succeeds
	level='' remaining=$levels
	until "$@"; do
		[ -n "$remaining" ] || return 1
		level=${remaining%%"$newline"*} remaining=${remaining#*"$newline"}
	done
}

each_level() { ! any_level always_fails "$@"; } # FUNCTION ARGUMENT…
always_fails() { "$@"; false; }

is_data() { # PATH of an entry of the level
	case $level/${1##*/} in /lost+found | /.requeen-*) return 1 ;; esac
	case $fixed in *"$newline$level/${1##*/}$newline"*) return 1 ;; esac
	there "$1"
}

holds_data() { any_level level_holds_data "$1"; } # DIRECTORY

level_holds_data() {
	for entry in "$1$level"/* "$1$level"/.[!.]* "$1$level"/..?*; do
		is_data "$entry" && return 0
	done
	return 1
}

# Root moves entries there, and whoever owns a level may have put a link in its place.
has_level() { # DIRECTORY
	[ -d "$1$level" ] || return 1
	[ -z "$level" ] || [ "$(readlink -e "$1$level")" = "$1$level" ] || refuse 101 "$1$level leads through a link"
}

make_level() { # DIRECTORY
	mkdir -p "$1$level" && has_level "$1" || refuse 104 "$1$level can't be made"
}

move_entries() { each_level move_level "$1" "$2"; } # FROM TO: those whose names are free there

move_level() {
	has_level "$1" || return
	make_level "$2"
	from=$1$level into=$2$level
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
	each_level clear_level_names "$1.new"
}

clear_level_names() { # UNPACKED
	for entry in "$1$level"/* "$1$level"/.[!.]* "$1$level"/..?*; do
		taken=$place$level/${entry##*/}
		is_data "$entry" && there "$taken" && has_level "$place" || continue
		open_aside "$to"
		make_level "$to"
		mv -t "$to$level" -- "$taken" || refuse 101 "$taken can't be moved to $to"
	done
}

directory_alone() { # DIRECTORY: prints an archive of its owner, mode and attributes
	tar -C "$1" --create --file=- --format=posix --numeric-owner --acls --xattrs '--xattrs-include=*' --no-recursion . 2>/dev/null
}

copy_attributes() { # UNPACKED
	has_level "$1" || return
	said=$(directory_alone "$1$level" | (cd "$place$level" && unpack_here)) || refuse 101 "$place$level can't be given its owner and mode: $(reason "$said")"
}

remove_level() { # DIRECTORY: the level, and those above it, while they are empty
	[ -z "$level" ] || (cd "$1" && rmdir -p "./${level#/}") 2>/dev/null
}

exchange_inside() { # RECORD BASE
	rec=$1
	if [ -d "$2.new" ]; then
		! [ -L "$2.new" ] || refuse 101 "$2.new is a link"
		mark swapping
		[ -f "$rec/cleared" ] || clear_inside "$2"
		clear_names "$2"
		move_entries "$2.new" "$place"
		each_level copy_attributes "$2.new"
		rm -rf "$2.new" || refuse 101 "$2.new can't be removed"
	fi
	[ -f "$rec/cleared" ] || refuse 101 "nothing is unpacked at $2.new"
	keep_excluded
	unshare_aside "$2"
	mark_filled "$place"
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
			each_level remove_level "$old"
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
