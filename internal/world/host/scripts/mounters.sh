# Prints the places without links, the host's mount table, and that of one process in each other mount namespace.
# Arguments: MACHINE PLACE….
need readlink stat tail
guard_machine "$1"
shift
printf '\n==> places <==\n'
readlink -m -- "$@" || exit
echo '==> host <=='
cat "${mount_table:-/proc/self/mountinfo}" && cd /proc || exit
seen=" $(stat -L -c %i self/ns/mnt) "
set --
for process in $(stat -L -c %i:%n [0-9]*/ns/mnt 2>/dev/null); do
	case $seen in *" ${process%:*} "*) continue ;; esac
	seen="$seen${process%:*} " process=${process#*:}
	set -- "$@" "${process%%/*}/comm" "${process%%/*}/cgroup" "${process%%/*}/mountinfo"
done
[ $# = 0 ] || tail -v -n +1 "$@" 2>/dev/null || : # a process may have ended
