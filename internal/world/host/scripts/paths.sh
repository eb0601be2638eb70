# Prints the mount table, then for each path what lies there, as root. Standard input: absolute
# paths, one a line. Each answer is one line: NUMBER KIND PATH-WITHOUT-LINKS. Paths are checked
# side by side, because a share whose server is gone never answers. Before an answer come
# "owner NUMBER UID:GID MODE PATH" for it and each directory above, and for each link on the way "link NUMBER UID PATH", "target NUMBER TARGET"
# and "modified NUMBER SECONDS".
mounts() { sed 's/^/mount /' "${mount_table:-/proc/self/mountinfo}"; }
mounts

links() { # PATH
	left=${1#/} at='' count=0
	while [ -n "$left" ] && [ $count -le 40 ]; do
		name=${left%%/*}
		case $left in */*) left=${left#*/} ;; *) left='' ;; esac
		case $name in
		'' | .) continue ;;
		..) at=${at%/*} && continue ;;
		esac
		[ -L "$at/$name" ] || { at=$at/$name && continue; }
		to=$(readlink -- "$at/$name") count=$((count + 1))
		printf 'link %s %s %s\ntarget %s %s\n' "$number" "$(stat -c %u -- "$at/$name")" "$at/$name" "$number" "$to"
		stat -c "modified $number %Y" -- "$at/$name"
		case $to in /*) at='' ;; esac
		left=$to/$left
	done
}

number=0
while IFS= read -r path; do
	[ -z "$path" ] || (
		if [ -d "$path" ] && cd -P -- "$path"; then
			kind=directory real=$PWD
			[ -n "$(find . -mindepth 1 -maxdepth 1 ! -name lost+found ! -name '.requeen-*.volume.*' ! -name '.requeen-*.directory.*' -print -quit)" ] || kind=empty
		elif [ -f "$path" ]; then
			kind=file real=$(readlink -f -- "$path")
		elif [ -e "$path" ]; then
			kind=special real=$path
		else
			kind=missing real=$(readlink -m -- "$path") || real=$path
		fi
		set -- "$path"
		above=$real
		while above=${above%/*} && [ -n "$above" ]; do set -- "$@" "$above"; done
		[ $kind = missing ] || stat -L -c "owner $number %u:%g %a %n" -- "$@"
		[ "$real" = "$path" ] || links "$path"
		printf '%s %s %s\n' "$number" "$kind" "$real"
	) 2>/dev/null &
	number=$((number + 1))
done
wait
mounts # with those that the checks have made an automounter mount
