# Arguments: SECONDS [PROGRAM ARGUMENT…]. It prints "unpacked", and of the command "ended STATUS" and what
# that wrote last.
seconds=$1
shift
! [ -w "${drill_host_files:-/etc}" ] || fail "this host's systemd keeps no service from writing to the host's files, and nothing was unpacked" 117
own=${drill_scratch:-/var/tmp}/requeen # of this unit alone: systemd removes it with the unit, or with the next boot
mkdir "$own" "$own/data" && chmod 711 "$own" && cd "$own/data" || fail "nothing can be written to /var/tmp" 104
pieces() ( # prints the archive. Each piece follows a line with its size, and the size 0 ends them
	# shellcheck disable=SC2034 # heard reads it
	drill_silence=${drill_stall:-900}
	while size=$(heard) && [ "$size" -gt 0 ]; do
		arriving "$size" || exit
	done
)
said=$(pieces | unpack_here) || {
	printf '%s\n' "$said" >&2
	exit 1
}
[ "$(heard)" = whole ] || fail "the archive did not arrive whole"
echo unpacked
[ $# -gt 0 ] || exit 0
command -v "$1" >/dev/null || fail "$1 is not installed" 105

{
	wanted
	kill "$$"
} >/dev/null 2>&1 &
held=$!
alone() { # PROGRAM ARGUMENT…: no process of the host can be ended, and no mount changed
	# By name: an older setpriv refuses "all" on a kernel that is newer than itself.
	without=-sys_admin,-sys_ptrace,-sys_module,-sys_rawio,-sys_boot,-sys_time,-mknod,-net_admin
	unshare --pid --ipc --fork setpriv --no-new-privs --inh-caps="$without" --bounding-set="$without" "$@"
}
said=$(alone true 2>&1) || fail "no command can be run apart from the host's processes: $said" 117
umask 022
{
	export HOME="$own" RQ_DATA="$own/data" # an older dash exports nothing that stands before a function
	alone timeout -k 5 "$seconds" "$@"
	echo "$?" >"$own/status"
} 3<&- </dev/null 2>&1 | tail -c 2000 >"$own/said"
kill "$held"
read -r status <"$own/status"
echo "ended $status"
cat "$own/said"
