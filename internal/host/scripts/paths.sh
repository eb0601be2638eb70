# Prints the mount table, then for each path what lies there, as root. Standard input: absolute
# paths, one a line. Each answer is one line: NUMBER KIND PATH-WITHOUT-LINKS. Paths are checked
# side by side, because a share whose server is gone never answers.
while IFS= read -r line; do printf 'mount %s\n' "$line"; done <"${mount_table:-/proc/self/mountinfo}"

number=0
while IFS= read -r path; do
	(
		if [ -d "$path" ] && cd -P -- "$path"; then
			kind=directory real=$PWD
			[ -n "$(find . -mindepth 1 -maxdepth 1 ! -name lost+found -print -quit)" ] || kind=empty
		elif [ -f "$path" ]; then
			kind=file real=$(readlink -f -- "$path")
		elif [ -e "$path" ]; then
			kind=special real=$path
		else
			kind=missing real=$path
		fi
		printf '%s %s %s\n' "$number" "$kind" "$real"
	) 2>/dev/null &
	number=$((number + 1))
done
wait
