# Lists the regular files below directories, without what is set aside in them. Arguments: SECONDS COUNT DIRECTORY…
# It prints at most COUNT records, each with a zero byte: "SIZE TIME PATH" for a file, "complete" after a directory's last
# file, and "next" after each directory.
seconds=$1 count=$2
shift 2
# shellcheck disable=SC2016
timeout -s KILL "$seconds" sh -c 'for dir; do
	cd -P -- "$dir" && find . -xdev -ignore_readdir_race \( -name "*.requeen-*.volume.*" -o -name "*.requeen-*.directory.*" \) -prune \
		-o -type f -printf "%s %Ts %P\0" && printf "complete\0"
	printf "next\0" || exit
done' requeen "$@" 2>/dev/null | head -z -n "$count"
