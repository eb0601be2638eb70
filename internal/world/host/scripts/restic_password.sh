# Prints the password that this host keeps for a source. Where it has none, it keeps the one on the standard
# input, if there is one. Arguments: MACHINE DIR NAME.
guard_machine "$1"
file=$2/restic/$3
IFS= read -r new
if ! [ -s "$file" ] && [ -n "$new" ]; then
	{ mkdir -p "$2/restic" && printf '%s\n' "$new" >"$file.$$" && sync "$file.$$" && mv -f "$file.$$" "$file" && sync "$2/restic"; } ||
		refuse 104 "$file can't be written"
fi
! [ -f "$file" ] || cat "$file"
