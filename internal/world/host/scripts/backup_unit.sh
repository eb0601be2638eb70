#!/bin/sh
# One backup of a swarm manager: stop, copy, start, unlock; or, live, a copy alone. It
# runs as a transient unit, by itself. Call: unit.sh run | rescue. Nothing may be slow
# between the stop and the start but the copy. Only sh, coreutils and systemd.
PATH=$PATH:/usr/sbin:/usr/bin:/sbin:/bin:/snap/bin:/run/current-system/sw/bin
LC_ALL=C
export LC_ALL
umask 077
run=$(cd "$(dirname "$0")" && pwd) || exit 1
dir=${run%/runs/*}
id=${run##*/}
copy=$run/copy/swarm
backup=requeen-backup-$id.service
rescue=requeen-rescue-$id
key='' job='' before='' socket_was=0 stopped=0 copied=0 tried=0

meta() { # KEY
	while IFS= read -r line; do
		[ "${line%%=*}" = "$1" ] && printf '%s\n' "${line#*=}" && return
	done <"$run/meta"
}
service=$(meta service) socket=$(meta socket) swarm=$(meta swarm_dir) down=$(meta down_max)
autolocked=$(meta autolocked) helper=$(meta helper) engine=$(meta engine_socket) fifo=$(meta fifo)

status() { # PHASE TEXT
	printf '%s %s %s\n' "$1" "$(date +%s.%N)" "$2" >>"$run/status"
}

reached() { # PHASE…
	while IFS=' ' read -r phase _; do
		for p; do
			[ "$phase" = "$p" ] && return 0
		done
	done <"$run/status"
	return 1
}

uptime() {
	read -r up _ </proc/uptime
	echo "${up%.*}"
}

active() { [ "$(systemctl is-active "$service" 2>/dev/null)" = active ]; }

# A shell acts on a signal only between commands, or in wait: so what takes long
# runs beside it.
beside() {
	"$@" &
	job=$!
	wait "$job"
	code=$?
	job=
	return "$code"
}

# systemd refuses the fourth start a minute until this.
reset_failed() { systemctl reset-failed "$service" $socket 2>/dev/null; }

# The socket goes with the service, as it can't be started after it.
start_once() {
	if [ "$socket_was" = 1 ]; then
		timeout 120 systemctl start "$socket" "$service"
	else
		timeout 120 systemctl start "$service"
	fi
	active
}

start_engine() { # SECONDS: for how long it is tried
	until_up=$(($(uptime) + $1))
	until start_once; do
		[ "$(uptime)" -lt "$until_up" ] || return 1
		# A system that goes down starts nothing any more, and waits for this unit.
		[ "$(systemctl is-system-running 2>/dev/null)" != stopping ] || return 1
		reset_failed
		sleep 1
	done
}

unlock_engine() {
	[ "$autolocked" = 1 ] || return 0
	tried=1
	printf '%s' "$key" | "$helper" host-helper unlock --socket "$engine" --timeout 90s
	code=$?
	case $code in
	0) status unlocked '' ;;
	3) why="the engine refuses the unlock key, it was rotated meanwhile" ;;
	*) why="the engine could not be unlocked" ;;
	esac
	return "$code"
}

# bail TEXT: the way out after the stop was begun, by failure or signal.
bail() {
	trap : TERM INT HUP # not '': what it starts would ignore them too
	text=$1
	[ -z "$job" ] || { kill "$job" 2>/dev/null; wait "$job" 2>/dev/null; }
	if [ "$stopped" = 1 ]; then
		[ "$copied" = 1 ] || rm -rf "$copy"
		if start_engine 240; then
			reached started || status started ''
			bring_along
			[ "$tried" = 1 ] || unlock_engine || text="$text; $why"
			systemctl stop "$rescue.timer" 2>/dev/null
		else
			text="$text; the engine does not start"
		fi
	else
		[ "$copied" = 1 ] || rm -rf "$copy"
		systemctl stop "$rescue.timer" 2>/dev/null
	fi
	status failed "$text"
	exit 1
}

# The engine's state, and what tells another invocation of it from the one that
# was stopped.
invocation() {
	systemctl show -p ActiveState -p MainPID -p InvocationID -p NRestarts \
		-p ActiveEnterTimestampMonotonic -p InactiveEnterTimestampMonotonic "$service"
}

take_key() {
	[ "$autolocked" = 1 ] || return 0
	key=$(timeout 30 cat "$fifo")
	rm -f "$fifo"
	[ -n "$key" ] || bail "no unlock key came in 30 s; nothing was stopped"
}

# A key that was rotated since it was proved would leave the manager locked.
same_node_key() {
	proved=$(meta node_key_sha256)
	[ "$autolocked" = 1 ] && [ -n "$proved" ] || return 0
	sum=$(sha256sum <"$swarm/certificates/swarm-node.key")
	[ "${sum%% *}" = "$proved" ] ||
		bail "the swarm has just changed the manager's node key, and the unlock key may be another now; nothing was stopped"
}

stop_engine() {
	systemctl restart "$rescue.timer" && [ "$(systemctl is-active "$rescue.timer")" = active ] ||
		bail "the rescue timer is not armed; nothing was stopped"
	deadline=$(($(uptime) + down))
	[ -n "$socket" ] && systemctl is-active --quiet "$socket" && socket_was=1
	printf '%s\n' "socket_was=$socket_was" >>"$run/meta" && status stopping '' ||
		bail "the status can't be written; nothing was stopped"
	note_along
	reset_failed # before the stop: between stop and start each command costs
	stopped=1
	beside systemctl stop $socket "$service" || bail "systemctl stop failed"
	before=$(invocation)
	case $before in
	*ActiveState=inactive* | *ActiveState=failed*) status stopped '' ;;
	*) bail "$service did not stop" ;;
	esac
}

copy_failed() { # what cp says fits no more on a disk that is full
	said=$(head -c 300 "$run/cp.err" | tr '\n' ' ')
	if [ -z "$said" ]; then
		free=$(df -B1 --output=avail "$run" | tail -n 1)
		[ "${free:-0}" -ge 1048576 ] || said="no space is left in $dir"
	fi
	bail "cp failed: ${said:-it gave no reason}"
}

copy_swarm() {
	real=$(readlink -f "$swarm") && [ -d "$real" ] || bail "$swarm is not a directory"
	left=$((deadline - $(uptime) - 20))
	[ "$left" -ge 5 ] || left=5
	beside timeout -k 5 "$left" cp -a --sparse=always "$real/." "$copy/" 2>"$run/cp.err"
	case $? in
	0) ;;
	124 | 137) bail "the copy was not done in $left s, which down_max leaves it" ;;
	*) copy_failed ;;
	esac
	[ "$(invocation)" = "$before" ] ||
		bail "the engine was started by somebody else while it was copied"
	copied=1
	status copied ''
}

# What tells one state of the directory from another: which run of the engine writes it, which
# segments of the log and which snapshots there are, and the certificates, with the keys of the log
# among them.
shape() {
	(
		invocation
		cd "$swarm" || exit
		for f in raft/*/*.snap raft/*/*.wal; do
			printf '%s\n' "$f"
		done
		cat certificates/* | sha256sum
	) 2>/dev/null
}

# The snapshots before the log, so that none is newer than it (safety rule 19). An engine that
# writes beside it may tear the log's last record, and whoever reads the copy cuts that off.
copy_parts() {
	cp -a certificates "$copy/" && mkdir -p "$copy/raft" || return
	[ ! -d raft/snap-v3-encrypted ] || cp -a raft/snap-v3-encrypted "$copy/raft/" || return
	cp -a --sparse=always raft/wal-v3-encrypted "$copy/raft/" || return
	rm -f "$copy"/raft/*/*.tmp
	for f in docker-state.json state.json; do
		[ ! -f "$f" ] || cp -a "$f" "$copy/" || return
	done
}

copy_live() {
	real=$(readlink -f "$swarm") && cd "$real" || bail "$swarm is not a directory"
	tries=0
	until [ "$tries" = 10 ]; do
		tries=$((tries + 1))
		status copying ''
		before=$(shape)
		rm -rf "$copy" && mkdir -p "$copy" || bail "$copy can't be made"
		beside copy_parts 2>"$run/cp.err"
		code=$?
		if [ "$before" = "$(shape)" ]; then
			[ "$code" = 0 ] || copy_failed
			copied=1
			status copied ''
			return
		fi
	done
	bail "the swarm's directory changed each of $tries times that it was copied"
}

run_live() {
	trap 'bail "terminated"' TERM INT HUP
	status begun ''
	copy_live
	status done ''
}

run_backup() {
	trap 'bail "terminated"' TERM INT HUP
	status begun ''
	take_key
	mkdir -p "$copy" || bail "$copy can't be made; nothing was stopped"
	same_node_key
	stop_engine
	copy_swarm
	beside start_engine 240 || bail "the engine does not start"
	trap : TERM INT HUP # what is left is to be done in any case
	status started ''
	bring_along
	unlock_engine || bail "$why"
	key=
	systemctl stop "$rescue.timer"
	status done ''
}

# The timer's part: help the unit out, and where it is dead start the engine.
run_rescue() {
	! active || { bring_along; exit 0; }
	reached stopping || exit 0
	status rescue ''
	timeout 60 systemctl stop "$backup" 2>/dev/null
	! active || { bring_along; exit 0; }
	socket_was=$(meta socket_was)
	if start_engine 600; then
		reached started || status started ''
		bring_along
		reached failed || status failed "the unit ended before its time; the rescue timer started the engine"
	else
		reached failed || status failed "neither the unit nor the rescue timer could start the engine"
	fi
}

case $1 in
run) if [ "$(meta live)" = 1 ]; then run_live; else run_backup; fi ;;
rescue) run_rescue ;;
*) exit 2 ;;
esac
