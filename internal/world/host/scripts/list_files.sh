# Lists the regular files below a directory, without what is set aside in it. Arguments: SECONDS COUNT DIRECTORY.
# It prints "SIZE TIME PATH" and a zero byte for each of at most COUNT files, and "complete" after the last of all.
cd -P -- "$3" || exit
{
	timeout -s KILL "$1" find . -xdev -ignore_readdir_race \( -name '*.requeen-*.volume.*' -o -name '*.requeen-*.directory.*' \) -prune \
		-o -type f -printf '%s %Ts %P\0' && printf 'complete\0'
} 2>/dev/null | head -z -n "$2"
