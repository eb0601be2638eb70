# Makes the links that led to a path, and then the directory there if it is asked for. It replaces only an empty
# directory, as an engine makes for a missing bind mount. Where something else is in a link's place, the path leads
# there. Arguments: DIR CLUSTER TOKEN MACHINE PATH OWNER MODE, then PATH TARGET of each link. PATH is empty for links alone.
dir=$1 wanted=$5 owner=$6 mode=$7
need stat readlink
lock_host
guard_machine "$4"
guard_token "$2" "$3"
shift 7
umask 022

# Who else may put a link there may lead root anywhere.
make_parents() { # PATH
	above=$1
	while above=${above%/*} && [ -n "$above" ]; do
		! [ -L "$above" ] || [ "$(stat -c %u "$above")" = 0 ] || refuse 101 "$above is a symbolic link of another user than root"
	done
	real=$(readlink -m -- "${1%/*}/")
	away=$(unmounted_above "${real%/}/${1##*/}" "$1" && printf '%s' "$why")
	[ -z "$away" ] || refuse 101 "$away"
	mkdir -p -- "$real" || refuse 104 "$real can't be made"
}

while [ $# -ge 2 ]; do
	if [ -L "$1" ]; then
		[ "$(readlink -- "$1")" = "$2" ] || break
	else
		! [ -e "$1" ] || rmdir -- "$1" 2>/dev/null || break
		make_parents "$1"
		ln -sT -- "$2" "$1" && sync -f "$real" || refuse 104 "the link $1 can't be made"
	fi
	shift 2
done

[ -n "$wanted" ] && ! [ -e "$wanted" ] || exit 0
! [ -L "$wanted" ] || [ "$(stat -c %u "$wanted")" = 0 ] || refuse 101 "$wanted is a symbolic link of another user than root"
make_parents "$wanted"
wanted=$(readlink -m -- "$wanted")
make_parents "$wanted"
# It gets its name last, so that an interruption leaves none with another owner.
new=$wanted.requeen-empty
{ { [ -d "$new" ] && ! [ -L "$new" ] || mkdir -m 700 -- "$new"; } && cd -P -- "$new" && [ "$(pwd -P)" = "$new" ] &&
	chown -- "$owner" . && chmod -- "0$mode" . && mv -T -- "$new" "$wanted" && sync -f .; } || refuse 104 "$wanted can't be made"
