# The part of restore_data.sh that saves transfers. The helper builds the backup's tree from the files that the host
# has (internal/helper/staging). The file "linked" in a restore's record says that the tree may share files with the place,
# and names the helper. An incomplete tree has at least an empty one, since it too must never pass for the backup's.

# restore_swap.sh sets these once it has the host's lock, and once it knows that no place is in use.
is_locked='' is_unused=''

# A container may have been started since the place was found unused: unpacking takes
# hours. Only the engine knows, so whoever called asks it now, while the host's lock is
# held and nothing is moved.
ask_if_unused() { # WHAT
	echo requeen-unused
	answer=$(timeout "${guard_seconds:-90}" head -n 1)
	[ "$answer" = unused ] || refuse 101 "nobody said that $1 is not in use; nothing of it was moved"
}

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

# Makes a staged tree ready for its swap without requeen, or refuses. REQUEST is the helper's, in base64.
restage() { # ATTEMPT BYTES FILES META META HELPER REQUEST
	state=$(begin "$1" 0 "$2" "$3" "$4" "$5" "${6:+1}" 0) || exit
	if [ "$state" = state=compare ] && [ -n "$7" ]; then
		case $(printf %s "$7" | base64 -d | build_tree "$1" "$6" 1 0) in *requeen-staged) state=state=unpacked ;; esac
	fi
	[ "$state" = state=unpacked ] || refuse 101 "the data that was staged for $place is incomplete"
	guard_place
	lay "$1"
	! there "$new" || prepare_excluded "$new"
}

# After the swap only the files that differed stay set aside. If that fails, the restored data are right all the same.
unshare_aside() { # BASE
	[ -s "$rec/linked" ] || return 0
	[ ! -d "$1" ] || "$(cat "$rec/linked")" host-helper unshare "$1" "$place" </dev/null >&2
	there "$1" || rm -f "$rec/asides/${1##*/}"
}
