# Measures directories side by side, without what is set aside in them. Argument: SECONDS for the count. Standard input:
# absolute paths, one a line. It prints "NUMBER empty" for one without an entry, and "NUMBER BYTES TIME" for one
# whose files were all counted; TIME is the newest modification, 0 without any file.
seconds=$1
set -- -name '*.requeen-*.volume.*' -o -name '*.requeen-*.directory.*' -o -path ./lost+found
number=0
while IFS= read -r path; do
	[ -z "$path" ] || (
		cd -P -- "$path" && entry=$(find . -mindepth 1 -maxdepth 1 ! \( "$@" \) -printf x -quit) || exit
		[ -n "$entry" ] || { echo "$number empty" && exit; }
		{ timeout -s KILL "$seconds" find . -xdev -ignore_readdir_race \( "$@" \) -prune -o -type f -printf '%s %Ts\n' && echo complete; } |
			awk -v number="$number" '$0 == "complete" { printf "%s %.0f %.0f\n", number, bytes, newest; exit }
				{ bytes += $1; if ($2 > newest) newest = $2 }'
	) 2>/dev/null &
	number=$((number + 1))
done
wait
