# The part of restore_data.sh that saves transfers. The helper builds the backup's tree from the files that the host
# has (internal/helper/staging). The file "linked" in a restore's record says that the tree may share files with the place,
# and names the helper. An incomplete tree has at least an empty one, since it too must never pass for the backup's.

has_entries() { # DIRECTORY
	for f in "$1"/* "$1"/.[!.]* "$1"/..?*; do
		there "$f" && return 0
	done
	return 1
}

# An application that has run since an interruption may have written to a shared file. So a tree of which nothing
# was moved yet counts as not unpacked, and is compared again.
distrust_links() {
	[ -f "$rec/linked" ] && there "$new" && ! there "$aside" && ! [ -f "$rec/cleared" ] || return 0
	{ head -n 1 "$rec/status" >"$rec/begun" && sync "$rec/begun" && mv -f "$rec/begun" "$rec/status" && sync "$rec"; } ||
		refuse 104 "$rec can't be written"
}

# Takes over the data that an interrupted restore of the place has fetched. Sets fetched to "whole" for all of this
# very source, to "some" for data that the helper has to compare, or to nothing.
take_over() { # ATTEMPT COMPARES META
	fetched='' part=$aside.part.$1
	for r in "$dir"/restores/*".${id#*.}" "$rec"; do
		[ -f "$r/meta" ] && [ "$(meta "$r" place)" = "$place" ] && ! reached "$r" swapping restored || continue
		old=$stem${r##*/} found=some
		of="backup=$(meta "$r" backup)${newline}object_sha256=$(meta "$r" object_sha256)"
		if reached "$r" unpacked && ! [ -f "$r/linked" ] && [ "$of" = "$3" ]; then
			found=whole
		elif [ "$2" != 1 ]; then
			continue
		fi
		if [ -d "$old.new" ] && ! [ -L "$old.new" ]; then
			{ mkdir -m 700 "$part" && mv -T "$old.new" "$part/data"; } || refuse 104 "$part can't be made"
			fetched=$found
			return
		fi
		# shellcheck disable=SC3013 # dash and BusyBox have it
		! [ "$dir/sync-failed" -nt "$r/meta" ] || continue # the files would be compared with memory, not with the disk
		for left in "$old".part.*; do
			[ "$2" = 1 ] && has_entries "$left/data" && mv -T "$left" "$part" && fetched=some && return
		done
	done
}

# It goes without the host's lock, as an upload does.
build_tree() { # ATTEMPT HELPER LINKS YIELDS
	guard_machine "$machine"
	if [ "$3" = 1 ] && ! [ -s "$rec/linked" ]; then
		{ printf '%s\n' "$2" >"$rec/linked" && sync "$rec/linked" "$rec"; } || refuse 104 "$rec can't be written"
	fi
	[ "$4" != 1 ] || yield_to_applications
	oom_score 1000
	exec "$2" host-helper stage "$aside.part.$1" "$place"
}

# After the swap only the files that differed stay set aside. If that fails, the restored data are right all the same.
unshare_aside() { # BASE
	[ -s "$rec/linked" ] || return 0
	[ ! -d "$1" ] || "$(cat "$rec/linked")" host-helper unshare "$1" "$place" </dev/null >&2
	there "$1" || rm -f "$rec/asides/${1##*/}"
}
