# The part of restore_data.sh that leaves alone what the backup left out. After the swap the helper renames those files
# back into the place. Until then the record has the file "excluded", with a line each for the helper and the patterns,
# so that any command which ends the restore can do that.

prepare_excluded() { # TREE that is to take the place
	[ -n "$left_out" ] && [ -d "$place" ] && ! reached "$rec" swapping || return 0
	said=$("$helper" host-helper excluded prepare "$left_out" "$place" "$1" 2>&1 </dev/null) ||
		refuse 101 "a file that the backup left out can't stay in $place: ${said#*: }. Move it elsewhere first"
}

record_excluded() {
	[ -n "$left_out" ] || return 0
	{ printf '%s\n' "$helper" "$left_out" >"$rec/.excluded" && sync "$rec/.excluded" && mv -f "$rec/.excluded" "$rec/excluded" && sync "$rec"; } ||
		refuse 104 "$rec can't be written"
}

keep_excluded() {
	[ -f "$rec/excluded" ] || return 0
	{ IFS= read -r recorded_helper && IFS= read -r patterns; } <"$rec/excluded"
	tree=$stem${rec##*/}
	if [ -d "$tree" ]; then
		said=$("${helper:-$recorded_helper}" host-helper excluded keep "$patterns" "$place" "$tree" 2>&1 </dev/null && sync -f "$place" 2>&1) ||
			refuse 101 "the files that the backup left out can't be moved back from $tree: ${said#*: }"
	fi
	rm -f "$rec/excluded"
}
