# Keeps the definitions of stopped containers, for root alone. Arguments: DIR ACTION NAME…. A definition is
# one line. keep reads one for each name, print writes those that are there, and forget removes them.
dir=$1/stopped
action=$2
shift 2
for name; do
	case $action in
	keep) # a full disk holds up no restore, and leaves no older definition
		IFS= read -r definition || refuse 101 "the definition of $name is incomplete"
		{ mkdir -p "$dir" && printf '%s\n' "$definition" >"$dir/.new" && mv -f "$dir/.new" "$dir/$name"; } 2>/dev/null ||
			rm -f "$dir/.new" "$dir/$name"
		;;
	print) ! [ -f "$dir/$name" ] || cat "$dir/$name" ;;
	forget) rm -f "$dir/$name" ;;
	esac
done
[ "$action" != keep ] || { cd "$dir" && sync -- "$@" . ..; } 2>/dev/null || :
