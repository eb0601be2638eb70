# Fails, and prints why, if a shell command can't be started. Runs nothing of it. Arguments: COMMAND PROGRAM SCRIPT.
# The last two may be empty.
fail() {
	printf '%s\n' "$1"
	exit 1
}
said=$(sh -n -c "$1" 2>&1) || fail "the shell can't parse it ($said)"
case $2 in
'') ;;
*/*)
	[ -e "$2" ] || fail "the program $2 does not exist"
	{ [ -f "$2" ] && [ -x "$2" ]; } || fail "the program $2 is not executable"
	if [ "$(head -c 2 "$2" 2>/dev/null)" = '#!' ]; then
		interpreter=$(head -n 1 "$2" | cut -c 3- | { read -r word _ && printf %s "$word"; })
		[ -z "$interpreter" ] || [ -x "$interpreter" ] ||
			fail "the interpreter in the first line of $2 does not exist, or that line ends with a carriage return"
	fi
	;;
*) command -v "$2" >/dev/null 2>&1 || fail "the program $2 is not found" ;;
esac
# Some shells also search PATH for a script.
[ -z "$3" ] || [ -r "$3" ] || command -v "$3" >/dev/null 2>&1 || fail "the script $3 does not exist"
