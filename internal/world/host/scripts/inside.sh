# Reports what containers have behind their mounts, through their processes. Arguments: MACHINE. Standard input: four
# lines for each mount: the process, the path in its container, the path of the host, and the container's start in seconds.
# Each answer is one line: NUMBER, then DEVICE:INODE:MODE OWNER CTIME inside and on the host, the first range of the
# process's user IDs, and whether there are files. It is "unreadable NUMBER" if the process still has the mount, and
# reading fails or hangs.
# A mount gets none if its process has ended, has another root, or reaches it through a link.
need stat timeout find
guard_machine "$1"
is_mount_point() { # PID PATH
	while read -r _ _ _ _ point _; do
		case $point in *\\*) point=$(printf '%b' "$point") ;; esac
		[ "$point" != "$2" ] || return 0
	done 2>/dev/null <"/proc/$1/mountinfo"
	return 1
}
# has_files INSIDE ON-THE-HOST START. Of a place that the host has replaced, only files count that were written after
# the start, and after the host's place was made.
has_files() {
	first=$1
	# shellcheck disable=SC3013
	if [ ! "$1" -ef "$2" ]; then
		made=$(LC_ALL=C stat -L -c %.9W -- "$2")
		case $made in [1-9]*) ;; *) made=$(LC_ALL=C stat -L -c %.9Z -- "$2") ;; esac # not every file system knows
		first=$(timeout -s KILL 5 find -H "$1" -xdev -type f -newermt "@$3" -newermt "@$made" -print -quit 2>/dev/null)
	elif [ ! -f "$1" ]; then # sockets and pipes are in no backup
		first=$(timeout -s KILL 5 find "$1/" -mindepth 1 -maxdepth 1 \( -type f -o -type d -o -type l \) -print -quit 2>/dev/null) || return
	fi
	if [ -n "$first" ]; then echo true; else echo false; fi
}
number=0
while read -r pid && IFS= read -r target && IFS= read -r source && read -r started; do
	if is_mount_point "$pid" "$target" && read -r ids 2>/dev/null <"/proc/$pid/uid_map"; then
		# In a host that is a container itself, the ranges of its own namespace are those of the machine around it.
		# shellcheck disable=SC3013 # every shell of a host has -ef
		[ ! "/proc/$pid/ns/user" -ef /proc/self/ns/user ] || ids='0 0 4294967295'
		if both=$(LC_ALL=C timeout -s KILL 5 stat -L --printf '%d:%i:%A %u %.3Z ' -- "/proc/$pid/root$target" "$source" 2>/dev/null) &&
			files=$(has_files "/proc/$pid/root$target" "$source" "$started"); then
			echo "$number $both$ids $files"
		elif is_mount_point "$pid" "$target"; then
			echo "unreadable $number"
		fi
	fi
	number=$((number + 1))
done
exit 0
