# Reads a directory or a single file as root, by the function archive of the script before it. It reads no
# other file system that is mounted below, and names those. A nested btrfs subvolume is part of the directory.
# Arguments: MACHINE PATH WITNESS RENAME EXCLUDE…, of which the last are options of tar for a file and for a directory.
need stat readlink
guard_machine "$1"
oom_score 1000
if [ -f "$2" ]; then
	file=$(readlink -e -- "$2") && cd -P -- "${file%/*}/" || refuse 101 "$2 can't be read"
	echo requeen-file >&2
	archive "$4" --no-recursion --no-unquote "./${file##*/}"
	exit
fi
[ -d "$2" ] || refuse 101 "$2 is no directory and no regular file"
cd -P -- "$2" || refuse 101 "$2 can't be entered"
top=$(pwd -P)
[ -z "$3" ] || guard_witness "$top" "$3"
shift 4
printf 'requeen-reads %s\n' "$top" >&2
if [ -z "$(ls -A | head -c 1)" ]; then
	away=$(unmounted_above "$top" 'the directory' && printf '%s' "$why")
	[ -z "$away" ] || refuse 101 "$away"
fi

# To tar a subvolume is another file system, since stat tells another device. So where the
# directory is on btrfs, tar is told by name what to leave out: what is in a mount point,
# whose pattern matches it alone.
btrfs=
[ "$(stat -f -c %T .)" != btrfs ] || btrfs=1 by_name=1
inside() { # PATH below the top: sets pattern
	rest=${1#"${top%/}"/} pattern=./
	while [ -n "$rest" ]; do
		case $rest in [][\\*?]*) pattern=$pattern\\ ;; esac
		pattern=$pattern${rest%"${rest#?}"} rest=${rest#?}
	done
	pattern=$pattern/*
}

# By the kernel's list alone: to look at a share whose server is gone never ends.
on='' best=
while read -r _ _ device _ point _; do
	case $point in *\\*) point=$(printf '%b' "$point") ;; esac
	case $top/ in "${point%/}"/*) [ "${#point}" -lt "${#best}" ] || best=$point on=$device ;; esac
done <"${mount_table:-/proc/self/mountinfo}"
set -- "$@" --anchored --wildcards --wildcards-match-slash
# A new file system has it, and holds no data for that.
if [ "$best" = "$top" ] && [ -d lost+found ] && [ -z "$(ls -A lost+found | head -c 1)" ]; then
	set -- "$@" --exclude=./lost+found
fi
while read -r _ _ device _ point _; do
	case $point in *\\*) point=$(printf '%b' "$point") ;; esac
	case $point in "${top%/}"/*) [ "$device" != "$on" ] || continue ;; *) continue ;; esac
	printf 'requeen-apart %s\n' "$point" >&2
	[ -n "$by_name" ] || continue
	inside "$point"
	set -- "$@" "--exclude=$pattern"
done <"${mount_table:-/proc/self/mountinfo}"
# Snapshots of the directory, as snapper keeps them: each would be all of it once more.
if [ -n "$btrfs" ] && [ -d .snapshots ] && [ "$(stat -c %i .snapshots)" = 256 ]; then
	printf 'requeen-apart %s\n' "${top%/}/.snapshots" >&2
	set -- "$@" '--exclude=./.snapshots/*'
fi
if [ -z "$by_name" ]; then
	# Only when it is to tell every name does tar tell what it leaves out.
	set -- --one-file-system --verbose --index-file=/dev/null --quoting-style=literal "$@"
fi
archive "$@" .
code=$?
# Of a directory that somebody removes meanwhile tar says no more than that files vanished.
[ "$(stat -c %d:%i "$top" 2>/dev/null)" = "$(stat -c %d:%i .)" ] ||
	refuse 101 "$top was removed while it was read, as docker volume prune may do while no container uses it"
exit "$code"
