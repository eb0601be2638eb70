# Identifies directories, and prints the mount tables of containers. Arguments: the IDs of the containers. Standard
# input: absolute paths, one a line. It prints "directory INODE BIRTH PATH" and "filesystem TYPE PATH" for each path that
# exists, "host LINE" for the host's mounts, and "ID LINE" for those of a container's first processes. "complete" follows
# the last table.
paths=$(cat)
stat_paths() { printf %s "$paths" | tr '\n' '\0' | LC_ALL=C xargs -0 -r stat "$@" -- 2>/dev/null; }
stat_paths -L -c 'directory %i %.9W %n'
stat_paths -f -c 'filesystem %t %n'
[ $# -gt 0 ] || exit 0
cd /proc || exit
grep -s -H -o -m 1 -F -e "$(printf '%s\n' "$@")" [0-9]*/cgroup | sort -n | awk -F '/cgroup:' '
	count[$2]++ < 3 { table = $1 "/mountinfo"; while ((getline line <table) > 0) print $2, line; close(table) }' || exit
sed 's/^/host /' self/mountinfo && echo complete
