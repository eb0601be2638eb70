# The first process of a sandbox, which ends with it. It prints its PID on the host once the engine listens, and then
# twice a second a line that is empty or names a shortage. Descriptor 5 is the disk's file.
# Arguments: DOCKERD MEMORY DISK RESERVE ID HOSTNAME
program=$1 memory=$2 disk=$3 reserve=$4 own=/run/sandbox-$5
set -e
read -r pid _ </proc/self/stat
mount -n -t proc proc proc
[ -z "$6" ] || echo "$6" >proc/sys/kernel/hostname
mount -n --bind proc/sys/net proc/sys/net
mount -n --rbind proc/sys proc/sys
mount -n -o remount,bind,ro proc/sys
mkdir .host
pivot_root . .host
cd /
umount -n -l /.host
rmdir /.host
mount -n --make-rshared /

groups=/sys/fs/cgroup
limit=$(cat $groups/memory.max $groups/memory/memory.limit_in_bytes 2>/dev/null) || :
[ "$limit" = $((memory << 20)) ] || fail "the host's control groups can't limit the memory of a drill" 117
set +e
controllers=$(cat $groups/cgroup.controllers 2>/dev/null)
for controller in $controllers; do
	echo "+$controller" >$groups/cgroup.subtree_control
done

count_kills() { # sets kills. In v1 no group counts those below it, so the whole host's number stands in
	kills=$(cat $groups/memory.events 2>/dev/null || cat /proc/vmstat)
	kills=${kills#*oom_kill } && kills=${kills%%[!0-9]*}
}
observe() {
	# The engine gives each container a score of its own choice.
	for process in /proc/[0-9]*; do
		[ "$process" = /proc/1 ] || echo 1000 >"$process/oom_score_adj"
	done 2>/dev/null
	count_kills
	[ "$kills" = "$kills_before" ] || [ "$(cat $groups/memory/memory.failcnt 2>/dev/null)" = 0 ] ||
		shortage="the drill ran out of memory: the host can spare $memory MiB"
	[ $(($(stat -f -c '%a * %S' /) >> 20)) -gt $((disk / 20)) ] || shortage="the drill ran out of room: its disk has $disk MiB"
	[ $(($(stat -f -c '%a * %S' /proc/1/fd/5) >> 20)) -gt $((reserve / 2)) ] || fail "the host needs the room that the drill took" 104
}
count_kills
kills_before=$kills shortage=''

mkdir "$own"
umask 022
"$program" --host="unix://$own/engine.sock" >"$own/log" 2>&1 3<&- 5<&- &
engine=$!
wanted &
held=$!
while kill -0 "$engine" 2>/dev/null; do
	kill -0 "$held" 2>/dev/null || exit 0
	if [ -S "$own/engine.sock" ]; then
		observe
		echo "${pid:-$shortage}"
		pid=''
		sleep 0.5
	else
		sleep 0.25
	fi
done
observe
fail "${shortage:-the engine of the drill has ended: $(tail -n 1 "$own/log")}" 117
