# Puts the data of an application back, in three commands: begin, unpack, finish; ready
# asks before whether it could, look how far it has come, and forget gives it up. What is
# in the place is renamed beside it and never overwritten. The upload goes without the
# host's lock, as that of a swarm directory.
# A mount point, and a directory with one in it, are restored from the inside, by restore_inside.sh.
# Arguments: FILE VOLUME WITNESS APART HELPER LEFT-OUT DIR ID CLUSTER TOKEN MACHINE PLACE. FILE is 1 for a single file;
# APART are the directories of which the archive holds nothing, one a line; HELPER and LEFT-OUT are for restore_excluded.sh;
# VOLUME and WITNESS are of a volume that a container holds mounted. Then ready BYTES FILES FILL, look, forget,
# or begin|unpack|finish ATTEMPT FILL, and of begin BYTES FILES META META: what is kept of
# the restore, before the place and after it. With FILL 1 a place that holds anything is
# left as it is. lay is finish without the swap; build, of restore_stage.sh, takes the place of unpack.
# restage ATTEMPT BYTES FILES META META HELPER REQUEST is for restore_swap.sh, which runs it before and after its question.
# vacate ATTEMPT META META is begin and unpack for an empty tree: after finish, all that the place held is set aside.
single=$1 volume=$2 witness=$3 apart=$4 helper=$5 left_out=$6
shift 6
dir=$1 id=$2 cluster=$3 token=$4 machine=$5
act=$7
need tar mv stat df readlink base64 sync timeout head

# Where the place is, with the links above it that root has made, such as those of people
# who move the engine's volumes to a larger disk: whatever comes, it is renamed there. Who
# else may put a link there may lead a restore anywhere.
follow() { # PATH: sets place
	left=${1#/} place='' links=0
	while [ -n "$left" ]; do
		name=${left%%/*}
		case $left in */*) left=${left#*/} ;; *) left='' ;; esac
		case $name in
		'' | .) continue ;;
		..) place=${place%/*} && continue ;;
		esac
		if ! [ -L "$place/$name" ]; then
			place=$place/$name
			continue
		fi
		links=$((links + 1))
		[ $links -le 40 ] || refuse 101 "the symbolic links above $1 lead nowhere"
		[ "$(stat -c %u "$place/$name")" = 0 ] ||
			refuse 101 "$place/$name is a symbolic link of another user than root, who may let it lead elsewhere: name $(readlink -m "$1") in place of $1"
		to=$(readlink "$place/$name")
		case $to in /*) place='' ;; esac
		left=$to/$left
	done
}
follow "$6"
rec=$dir/restores/$id
parent=${place%/*}
parent=${parent:-/}

there() { [ -e "$1" ] || [ -L "$1" ]; }

# A restore that has begun stays on its side of the mount point.
inside='' around=''
mounts_at "$place"
find_fixed
if [ -f "$rec/meta" ]; then
	inside=$(meta "$rec" inside) around=$(meta "$rec" around)
elif [ "$single" != 1 ] && [ -n "$witness$mounted_at$mounted_below" ] && [ -d "$place" ]; then
	inside=1
	[ -n "$witness$mounted_at" ] || around=1
elif [ -n "$left_out" ] && [ -d "$place" ] && [ "$(stat -c %d "$place")" != "$(stat -c %d "$parent")" ]; then
	inside=1 around=1 # no file can be renamed out of a subvolume
fi
[ -z "$inside" ] || parent=$place
stem=$place${inside:+/}.requeen-
aside=$stem$id new=$stem$id.new

mark() { # PHASE: durably, once
	reached "$rec" "$1" && return
	[ "$1" != restored ] || { restrict_asides && keep_excluded; }
	{ note "$rec" "$1" '' && sync "$rec/status"; } || refuse 104 "$rec/status can't be written"
}

# What is set aside beside the place may lie in an outer application's mount, such as a web root. Only root may read
# it, as in a mount point. The record keeps its former owner and mode. No container mounts what is beside a volume.
restrict_asides() {
	[ -z "$inside" ] || return 0
	case $place in */volumes/"${parent##*/}"/_data) return 0 ;; esac
	for kept_path in "$stem${rec##*/}" "$stem${rec##*/}".[0-9]*; do
		if [ -d "$kept_path" ]; then
			restrict "$kept_path" 700
		elif [ -f "$kept_path" ] && [ "$(stat -c %h "$kept_path")" = 1 ]; then # another link may be the restored file
			restrict "$kept_path" 600
		fi
	done
	return 0
}

# It goes through a descriptor, because the owner of the directory above may put a link there. A share may have no
# owners or modes, and the data are restored all the same.
restrict() ( # PATH MODE
	exec <"$1" && [ "$(readlink /proc/self/fd/0)" = "$1" ] || exit
	former=$rec/mode${1#"$stem${rec##*/}"}
	[ -s "$former" ] || stat -L -c '%u:%g %a' /proc/self/fd/0 >"$former"
	chown 0:0 /proc/self/fd/0
	chmod "$2" /proc/self/fd/0
) 2>/dev/null

mark_filled() { # PLACE: ends a restore, and records the identity of the directory that has its data
	reached "$rec" restored || { LC_ALL=C stat -L -c '%i %.9W' -- "$1" >"$rec/directory" && sync "$rec/directory"; } 2>/dev/null || :
	mark restored
}

guard_mounted() {
	if [ -n "$witness" ]; then
		guard_witness "$place" "$witness"
	elif [ -n "$inside" ] && [ -z "$around" ]; then
		mounts_at "$place"
		[ -n "$mounted_at" ] || refuse 101 "$place is not mounted, and was when the restore began there"
	fi
}

# Nothing can be renamed out of a mount point. What is mounted inside stays, so it must be in the way of no data.
guard_place() {
	guard_mounted
	mounts_at "$place"
	find_fixed
	[ -z "$in_the_way" ] || refuse 101 "something is mounted on $in_the_way, inside $place, and has to be unmounted first"
	[ -z "$inside" ] || return 0
	[ -z "$mounted_below" ] || refuse 101 "something is mounted on $mounted_below, inside $place, and has to be unmounted first"
	[ -z "$mounted_at" ] || refuse 101 "$place is a mount point: what it holds can't be set aside by a rename"
	if [ "$single" = 1 ]; then # the engine makes an empty directory where the source of a bind mount is missing
		if there "$place" && ! [ -f "$place" ]; then
			{ [ -d "$place" ] && ! filled; } || refuse 101 "$place is not a regular file, and the backup holds one"
		fi
	elif there "$place"; then
		{ [ -d "$place" ] && ! [ -L "$place" ]; } || refuse 101 "$place is not a directory"
		# A subvolume of btrfs can be renamed where it is, though stat tells another device.
		[ "$(stat -c %d "$place")" = "$(stat -c %d "$parent")" ] || [ "$(stat -f -c %T "$place")" = btrfs ] ||
			refuse 101 "$place is another file system than $parent"
	fi
	filled && return
	away=$(unmounted_above "$place" 'the place' && printf '%s' "$why")
	[ -z "$away" ] || refuse 101 "$away: once it is, it would hide what is restored now"
}

guard_repository() { # FILL
	[ "$1" = 1 ] || ! find_repository "$place" || refuse 122 "$place holds the repository $repository, which a restore would move aside"
}

room() { # BYTES FILES
	at=$parent
	while ! [ -d "$at" ]; do at=${at%/*} at=${at:-/}; done
	need_room "$at" $(($1 + ($1 / 4 < 160000000 ? $1 / 4 : 160000000))) "$2" # the engine and the other applications need some, too
}

# Renames may be cut between the two: then the new directory is there and its place
# is empty, or holds what somebody made there since, which is kept too.
exchange() { # RECORD PLACE BASE
	rec=$1
	if [ -n "$inside" ]; then
		exchange_inside "$1" "$3"
		return
	fi
	if there "$3.new"; then
		mark swapping
		if there "$2" && ! rmdir "$2" 2>/dev/null; then
			to=$3 n=0
			while [ -e "$to" ] || [ -L "$to" ]; do
				n=$((n + 1))
				to=$3.$n
			done
			mv -T "$2" "$to" || refuse 101 "$2 can't be moved to $to"
			sync "${2%/*}/" || refuse 101 "${2%/*} can't be synced"
		fi
		{ mv -T "$3.new" "$2" && sync "${2%/*}/"; } || refuse 101 "$3.new can't be moved to $2"
	fi
	reached "$rec" swapping || refuse 101 "nothing is unpacked at $3.new"
	restrict_asides
	command -v restorecon >/dev/null 2>&1 && restorecon -R "$2" 2>/dev/null
	keep_excluded
	unshare_aside "$3"
	mark_filled "$2"
}

# An earlier restore of the same place that was cut: between its renames it is brought
# to its end, since its place may be empty; before them it has changed nothing. Where the place
# holds something else by now, that is somebody's, and the old data stay away.
earlier() {
	for r in "$dir"/restores/*/; do
		r=${r%/}
		[ -f "$r/meta" ] && [ "${r##*/}" != "$id" ] && [ "$(meta "$r" place)" = "$place" ] && ! reached "$r" restored || continue
		[ "$(meta "$r" inside)" = "$inside" ] || continue
		if [ "$act" = vacate ] && [ "$(meta "$r" backup)" != left.behind ]; then # what a restore has fetched stays
			! reached "$r" swapping || refuse 101 "the restore ${r##*/} was interrupted in $place, and has to be finished first"
			continue
		fi
		old=$stem${r##*/}
		if [ -n "$inside" ]; then
			mine=$rec
			settle_inside "$r" "$old"
			rec=$mine
		elif reached "$r" swapping && { ! filled || ! there "$old.new"; }; then
			mine=$rec
			exchange "$r" "$place" "$old"
			rec=$mine
		elif reached "$r" swapping && there "$old"; then # the record tells whose that was
			rm -rf "$old.new" || refuse 101 "what the cut restore ${r##*/} left beside $place can't be removed"
			mine=$rec rec=$r
			mark restored
			rec=$mine
		else
			rm -rf "$old.new" "$old".part.* "$r" || refuse 101 "what the cut restore ${r##*/} left beside $place can't be removed"
		fi
		[ "$act" != vacate ] || tell "$old"
	done
}

tell() { # BASE
	for d in "$1" "$1".[0-9]*; do
		there "$d" && printf 'aside=%s\n' "$(printf '%s' "$d" | base64 | tr -d '\n')"
	done
	return 0
}

filled() { # whether the place holds anything
	if [ -n "$inside" ]; then
		holds_data "$place"
		return
	fi
	[ -f "$place" ] || has_entries "$place"
}

# Before anything is stopped for the data: refuses what begin would; changes nothing.
ready() { # BYTES FILES FILL
	guard_machine "$machine"
	[ -f "$rec/meta" ] && return # it is gone on with, and has its room
	guard_place
	case $(tar --version 2>/dev/null) in *'GNU tar'*) ;; *) refuse 105 "GNU tar is not installed: another does not keep extended attributes" ;; esac
	guard_repository "$3"
	if [ "$3" = 1 ] && filled; then return; fi
	room "$1" "$2"
}

guards() {
	[ -n "$is_locked" ] || lock_host
	guard_machine "$machine"
	guard_token "$cluster" "$token"
}

begin() { # ATTEMPT FILL BYTES FILES META META COMPARES INCOMPLETE
	[ -f "$rec/meta" ] || guard_repository "$2" # a long search, so without the host's lock
	guards
	about="$5
place=$place
$6${inside:+
inside=1}${around:+
around=1}${volume:+
volume=$volume}"
	guard_mounted
	if [ -f "$rec/meta" ]; then
		[ "$(cat "$rec/meta")" = "$about" ] || refuse 101 "restore $id began on this host with another backup or place; compare $rec/meta"
		distrust_links
		if reached "$rec" restored; then
			echo state=restored
			tell "$aside"
			exit
		elif reached "$rec" unpacked && { there "$new" || { reached "$rec" swapping && there "$place"; }; }; then
			echo state=unpacked
			exit
		elif reached "$rec" unpacked; then # somebody removed it, with the volume as a rule
			rm -rf "$rec" || refuse 104 "$rec can't be removed"
		fi
	fi
	guard_place
	take_over "$1" "$7" "$6"
	for left in "$new" "$aside".part.*; do # what it takes up is room for this attempt
		[ "$left" = "$part" ] || ! there "$left" || rm -rf "$left" || refuse 101 "what an earlier attempt left beside $place can't be removed"
	done
	earlier
	if { [ "$2" = 1 ] && filled; } || { [ "$act" = vacate ] && ! filled; }; then
		[ -z "$fetched" ] || rm -rf "$part"
		echo state=kept
		exit
	fi
	if [ "$fetched" = whole ]; then
		echo state=fetched
	elif [ "$7" = 1 ] && { [ -n "$fetched" ] || filled; }; then
		echo state=compare
	else
		room "$3" "$4"
		! [ -f "$rec/linked" ] || rm -f "$rec/linked"
	fi
	if ! [ -f "$rec/meta" ]; then
		fresh=$dir/restores/.new.$id was=empty
		filled && was=filled
		{ rm -rf "$fresh" && mkdir -p "$fresh" && printf '%s\n' "$about" >"$fresh/meta" && note "$fresh" begun "$was" &&
			sync "$fresh/meta" "$fresh/status" "$fresh" && mv -T "$fresh" "$rec" &&
			sync "$dir/restores" "$dir"; } || refuse 104 "$rec can't be written"
	fi
	[ "$8" != 1 ] || { : >>"$rec/linked" && sync "$rec"; } || refuse 104 "$rec can't be written"
	[ -d "$parent" ] || (umask 022 && mkdir -p "$parent") || refuse 104 "$parent can't be made"
	[ -n "$fetched" ] || mkdir -m 700 "$part" "$part/data" || refuse 104 "$part can't be made"
	read_failure
	[ -f "$part/failure" ] || echo "$failure" >"$part/failure" || refuse 104 "$part can't be written"
}

vacate() { # ATTEMPT META META
	if there "$place" && ! [ -d "$place" ]; then
		echo state=kept
		exit
	fi
	begin "$1" 0 0 0 "$2" "$3" 0 0
	enter_part
	said=$(directory_alone "$place" | unpack_here) || refuse 101 "the owner and mode of $place can't be copied: $(reason "$said")"
}

# Whoever owns a directory above may have put a link there since.
enter_part() {
	cd -P -- "$part/data" && [ "$(pwd -P)" = "$part/data" ] || refuse 101 "$part/data leads elsewhere than when it was made: somebody has put a link in place of a directory above it"
}

# restic makes the directory by its name, with its owner and mode. It takes the place of the one around it.
# Several FOLDERS stay as restic makes them, for the helper.
restore_here() { # SNAPSHOT FOLDER FOLDERS. What it prints is why it failed
	folder=$2 folders=$3
	set -- "$1"
	for f in $folder $folders; do set -- "$@" "--include=/$f"; done
	tar --no-recursion -cf - . 2>/dev/null | tar --acls -xf - >/dev/null 2>&1 # as unpack_here does
	! restic_has restore --sparse || set -- "$@" --sparse
	# restic removes the attributes that a snapshot lacks, and SELinux lets nobody remove its label.
	! [ -e /sys/fs/selinux/enforce ] || ! restic_has restore --exclude-xattr || set -- "$@" --exclude-xattr=security.selinux
	[ -z "$folders" ] || yield_to_applications
	run_restic restore --no-lock --quiet --target=. "$@" 2>&1 || return
	[ -z "$folders" ] || return 0
	[ -z "$folder" ] || { mv -T "$folder" ../top && mv -T ../top ../data && cd -P -- "$part/data"; } 2>&1 || return
	[ "$single" != 1 ] || return 0
	set --
	for f in ./* ./.[!.]* ./..?*; do ! there "$f" || set -- "$@" "$f"; done
	{ [ $# = 1 ] && [ -d "$1" ] && ! [ -L "$1" ]; } || { echo "the snapshot holds something else than one directory" && return 1; }
	{ mv -T "$1" ../top && mv -T ../top ../data; } 2>&1
}

# Wide pipes, and a zstd without threads for its input and output, save processor time.
decompress() {
	[ -z "$helper" ] || "$helper" host-helper widen-pipes
	! zstd --no-asyncio -V </dev/null >/dev/null 2>&1 || set -- --no-asyncio
	zstd "$@" -dcq
}

# tar succeeds with an archive that ends between two files, so zstd has to succeed, too.
unpack_zstd() { # What it prints is why it failed
	{ ended=$({ { decompress 2>&3 && echo whole >&4; } | { unpack_here --record-size=256K >&3 && cat >/dev/null; }; } 4>&1); } 3>&1 || return
	[ "$ended" = whole ] || { echo "zstd has ended early" && return 1; }
}

# Files that may not be on the disk are removed, or the next attempt would take them over.
sync_part() { # FAILURE: the last one before the files were written, unless the directory has noted it
	[ -d "$part" ] || refuse 101 "$part is gone: another attempt has begun"
	line=$1
	! [ -f "$part/failure" ] || first_line "$part/failure"
	sync_since "$line" "$part" && return
	cd / && rm -rf "$part"
	refuse 104 "the data can't be synced to the disk: $said"
}

unpack() { # ATTEMPT [RESTIC SNAPSHOT FOLDER FOLDERS]
	[ -z "$2" ] || restic_session "$2" "$dir"
	guard_machine "$machine"
	[ -d "$aside.part.$1/data" ] || refuse 101 "$aside.part.$1 is gone: another attempt has begun"
	case $(tar --version 2>/dev/null) in *'GNU tar'*) ;; *) refuse 105 "GNU tar is not installed: another does not keep extended attributes" ;; esac
	part=$aside.part.$1
	enter_part
	read_failure
	if said=$(if [ -n "$2" ]; then restore_here "$3" "$4" "$5"; elif [ "$act" = unpack-zstd ]; then unpack_zstd; else unpack_here; fi); then
		sync_part "$failure" # now, so that the sync under the host's lock is short
		return 0
	fi
	case $said in
	*[Nn]'o space left'* | *'quota exceeded'*)
		cd / && rm -rf "$part" # a disk that is full is not to stay so
		refuse 104 "the data do not fit below $part"
		;;
	esac
	[ -n "$2" ] || { cd / && rm -rf "$part"; } # only the files of a snapshot can be completed
	refuse 118 "the data can't be unpacked: $(reason "$said")"
}

# What was empty when the restore began may have been filled since.
kept() {
	rm -rf "$new" "$rec" || refuse 101 "what is unpacked beside $place can't be removed"
	echo state=kept
	exit
}

only_file() { # DIRECTORY: sets unpacked to the one file in it
	unpacked=
	for f in "$1"/* "$1"/.[!.]* "$1"/..?*; do
		there "$f" || continue
		[ -z "$unpacked" ] && [ -f "$f" ] && ! [ -L "$f" ] || refuse 101 "the archive for $place holds something else than one file"
		unpacked=$f
	done
	[ -n "$unpacked" ] || refuse 101 "the archive for $place holds no file"
}

guard_begun() {
	guards
	{ [ -f "$rec/meta" ] && [ "$(meta "$rec" place)" = "$place" ]; } || refuse 101 "restore $id has not begun on this host, in $place"
}

# One sync of the whole file system: one for each of a million files would take hours.
lay() { # ATTEMPT, empty where it was unpacked before
	reached "$rec" unpacked && return
	part=$aside.part.$1
	[ -n "$1" ] && [ -d "$part/data" ] || refuse 101 "nothing is unpacked beside $place"
	unpacked=$part/data
	[ "$single" != 1 ] || only_file "$part/data"
	read_failure
	sync_part "$failure"
	{ rm -rf "$new" && mv -T "$unpacked" "$new" && rm -rf "$part" && sync "$parent/"; } ||
		refuse 104 "$new can't be written"
	mark unpacked
}

finish() { # ATTEMPT FILL
	guard_begun
	if ! reached "$rec" restored; then
		guard_place
		lay "$1"
		if there "$new"; then
			[ -n "$is_unused" ] || ask_if_unused "$place"
			guard_place
			[ "$2" != 1 ] || reached "$rec" swapping || ! filled || kept
			prepare_excluded "$new"
		fi
		record_excluded
		exchange "$rec" "$place" "$aside"
	fi
	tell "$aside"
}

# Whether the data are in place: a cut between the renames has left the new ones beside it.
replaced() { reached "$rec" restored || { reached "$rec" swapping && ! there "$new" && { [ -z "$inside" ] || [ -f "$rec/cleared" ]; }; }; }

# What was set aside last, "" where nothing was.
set_aside() {
	last='' n=1
	there "$aside" && last=$aside
	while there "$aside.$n"; do
		last=$aside.$n n=$((n + 1))
	done
}

was_empty() { # when the restore began here
	[ -f "$rec/status" ] || return 1
	while IFS=' ' read -r phase _ text; do
		[ "$phase $text" = 'begun empty' ] && return
	done <"$rec/status"
	return 1
}

# Tells whether the restore has replaced what was in the place, and whether that holds
# anything, or does once the restore is given up.
look() {
	guard_machine "$machine"
	reached "$rec" restored || guard_mounted
	set_aside
	if replaced; then
		echo state=restored
	elif ! filled && [ -z "$last" ]; then
		echo state=empty
	elif was_empty; then
		echo state=came
	else
		echo state=filled
	fi
}

# Gives the restore up: the place is left with what it held before, and what was unpacked
# beside it goes. Where it was cut between its renames, what was set aside comes back. What
# is restored is not undone.
forget() {
	guards
	[ -f "$rec/meta" ] || exit 0
	if [ -n "$volume" ] && [ -z "$witness" ] && ! reached "$rec" restored; then # the volume was removed
		rm -rf "$rec" || refuse 104 "$rec can't be removed"
		exit
	fi
	reached "$rec" restored || guard_mounted
	if replaced; then
		# Interrupted after its last rename, it is ended, or its set-aside could never be removed.
		reached "$rec" restored || ! there "$place" || exchange "$rec" "$place" "$aside"
		keep_excluded
		echo state=restored
		exit
	elif [ -n "$inside" ]; then
		settle_inside "$rec" "$aside"
		! [ -f "$rec/cleared" ] || echo state=restored
		exit
	fi
	set_aside
	if reached "$rec" swapping && ! filled; then
		if [ -n "$last" ]; then
			{ ! [ -d "$place" ] || rmdir "$place"; } && mv -T "$last" "$place" || refuse 101 "$last can't be moved back to $place"
			set_aside
		elif ! [ -d "$place" ] && ! [ -f "$new" ]; then
			(umask 022 && mkdir "$place") || refuse 101 "$place can't be made"
		fi
		sync "$parent/" || refuse 101 "$parent can't be synced"
	fi
	rm -rf "$new" "$aside".part.* || refuse 101 "what the restore has unpacked beside $place can't be removed"
	if [ -n "$last" ]; then # somebody has filled the place since: the record tells whose it was
		mark restored
	else
		rm -rf "$rec" || refuse 104 "$rec can't be removed"
	fi
}

case $act in
look) look ;;
drop) rm -rf "$aside.part.$8" ;; # of an attempt whose archive was not whole
locate) # prints where an attempt has unpacked, in the form of a set-aside
	[ -d "$aside.part.$8/data" ] || refuse 101 "$aside.part.$8 is gone: another attempt has begun"
	tell "$aside.part.$8/data"
	;;
forget) forget ;;
ready) ready "$8" "$9" "${10}" ;;
begin) begin "$8" "$9" "${10}" "${11}" "${12}" "${13}" "${14}" "${15}" ;;
vacate) vacate "$8" "$9" "${10}" ;;
build) build_tree "$8" "$9" "${10}" "${11}" ;;
lay)
	guard_begun
	[ -z "$8" ] || prepare_excluded "$aside.part.$8/data" # to refuse while the application still runs
	[ -f "$rec/linked" ] || lay "$8"                      # a tree with links is built again before the swap
	;;
unpack | unpack-zstd) unpack "$8" "$9" "${10}" "${11}" "${12}" ;;
finish) finish "$8" "$9" ;;
restage) if [ -n "$is_unused" ]; then finish '' 0; else restage "$8" "$9" "${10}" "${11}" "${12}" "${13}" "${14}"; fi ;;
*) exit 2 ;;
esac
