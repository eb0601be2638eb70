# Functions that every changing command begins with. Only sh, coreutils and
# systemd may be used: no grep, sed, awk, find or flock.
#
# Exit statuses that host.go types: 101 guard, 102 token, 103 run in flight,
# 104 no room, 105 tool missing, 106 unit at work, 107 key not taken, 108 engine
# left stopped, 109 changed while read, 111 held by a recovery, 112 a newer requeen's,
# 115 a systemd that is too old, 117 no drill now, 118 data that do not unpack, 120 no schedule,
# 121 still needed, 122 a repository in the way.
PATH=$PATH:/usr/sbin:/usr/bin:/sbin:/bin:/snap/bin:/run/current-system/sw/bin
umask 077

# Scripts that move data set 1000, so the kernel kills them first when memory runs out. The others may end a pause or
# start an application, and must not inherit the score of a scheduled run.
oom_score() { { echo "$1" >/proc/self/oom_score_adj; } 2>/dev/null || :; }
oom_score 0

refuse() { # STATUS TEXT
	printf 'requeen: %s\n' "$2" >&2
	exit "$1"
}

reason() { # TEXT: the last line that names one; tar ends with others
	printf '%s\n' "$1" | {
		why=
		while IFS= read -r line; do
			case $line in
			'' | *': Skipping to next header' | *': Exiting with failure status due to previous errors' | *': Error is not recoverable: exiting now') ;;
			*) why=$line ;;
			esac
		done
		printf %s "$why"
	}
}

need() { # TOOL…
	for t; do
		if [ "$t" = sync ]; then (unset -f sync && command -v sync); else command -v "$t"; fi >/dev/null 2>&1 || refuse 105 "$t is not installed"
	done
}

# Gives the output of a command packed, where the host can: a raft log is mostly zeros, and they take
# longer on the way than all else. Ends as the command does, and with 2 where packing fails: 1 is tar's
# word for a file that changed.
packed() { # COMMAND…
	by='zstd -q -c -1' # which takes half of gzip's time for zeros
	{ [ -n "$reads_zstd" ] && $by </dev/null >/dev/null 2>&1; } || by='gzip -c -1'
	command -v "${by%% *}" >/dev/null 2>&1 || by=cat
	{ ends=$({ { "$@" 3>&- 4>&-; echo $? >&3; } | $by 3>&- >&4 4>&-; } 3>&1) || return 2; } 4>&1
	return "$ends"
}

# The lock is the highest number in the directory lock. Its link tells process,
# start time and boot of the owner, and it is held while that process lives, so
# that none is ever left behind. Numbers only grow: who makes a lower one than
# the highest, having read the directory too early, takes it back.
process_start() { # PID: sets started to its start time, to nothing when it is gone
	started=
	first_line "/proc/$1/stat"
	# shellcheck disable=SC2086
	set -- ${line##*) }
	[ $# -gt 19 ] && [ "$1" != Z ] && [ "$1" != X ] || return
	shift 19
	started=$1
}

lock_highest() { # sets top
	top=
	for l in "$dir"/lock/[0-9]*; do
		[ -L "$l" ] && top=${l##*/}
	done
}

lock_held() { # NUMBER
	who=$(readlink "$dir/lock/$1" 2>/dev/null) || return 1
	[ "${who##*:}" = "$boot" ] || return 1
	who=${who%:*}
	process_start "${who%%:*}"
	[ "$started" = "${who#*:}" ]
}

# What is kept below dir has a format; records without a number are of the first.
records_format=1
guard_format() {
	first_line "$dir/format"
	have=$line
	if [ "${have:-0}" -gt $records_format ]; then
		refuse 112 "a newer requeen keeps its records in $dir (format $have, and this one reads $records_format)"
	fi
	[ -n "$have" ] || { echo $records_format >"$dir/.format" && mv -f "$dir/.format" "$dir/format"; } 2>/dev/null
	return 0 # on a full disk it is written later
}

lock_host() {
	first_line /proc/sys/kernel/random/boot_id
	boot=$line
	said=$(mkdir -p "$dir/lock" "$dir/tokens" "$dir/runs" 2>&1) || refuse 104 "$dir can't be made: $said"
	chmod 700 "$dir"
	process_start $$
	me=$$:$started:$boot
	tries=0
	while :; do
		lock_highest
		if [ -z "$top" ] || ! lock_held "$top"; then
			n=${top:-1000000000}
			n=$((n + 1))
			if said=$(LC_ALL=C ln -s "$me" "$dir/lock/$n" 2>&1); then
				lock_highest
				[ "$top" = "$n" ] && break
				rm -f "$dir/lock/$n"
			else
				lock_highest # another command may have been quicker: no two ln say that alike
				[ "${top:-0}" -ge "$n" ] || refuse 104 "the disk takes no lock: $said"
			fi
		fi
		tries=$((tries + 1))
		[ $tries -lt 600 ] || refuse 103 "another command of requeen holds $dir/lock for a minute"
		sleep 0.1
	done
	for l in "$dir"/lock/[0-9]*; do
		[ "${l##*/}" = "$n" ] || rm -f "$l"
	done
	guard_format
	spare_units
}

need_room() { # DIR BYTES FILES
	# shellcheck disable=SC2046
	set -- "$1" "$2" "$3" $(df -B1 --output=avail,iavail,itotal "$1" | tail -n 1)
	[ "$4" -ge "$2" ] || refuse 104 "$4 bytes are free below $1, $2 are needed"
	case $6 in - | 0 | '') return ;; esac # a file system that does not count them
	[ "$5" -ge "$3" ] || refuse 104 "$5 inodes are free below $1, $3 are needed"
}

guard_machine() { # MACHINE-ID
	first_line "${machine_file:-/etc/machine-id}"
	have=$line
	[ -n "$1" ] && [ "$have" = "$1" ] || refuse 101 "this machine is ${have:-without a machine-id}, not $1"
}

passes_token() { # CLUSTER TOKEN: refuses a lower one than has been here; keeps nothing
	first_line "$dir/tokens/$1"
	seen=${line:-0}
	[ "$2" -ge "$seen" ] || refuse 102 "a run with token $seen has been here, this one has $2"
}

guard_token() { # CLUSTER TOKEN
	passes_token "$1" "$2"
	[ "$2" -eq "$seen" ] && return
	{ printf '%s\n' "$2" >"$dir/tokens/.new" && sync "$dir/tokens/.new" && mv -f "$dir/tokens/.new" "$dir/tokens/$1"; } ||
		refuse 104 "the run token can't be kept in $dir/tokens"
}

# Asks the run whether it still holds its lock, right before an engine is stopped. An order may
# be under way for minutes where a line hangs, and meanwhile another run may have taken the lock
# over and stopped another manager. The host waits for less time than a lock lasts without its
# run. The shell reads one line and no byte beyond it.
confirm() { # UNDO, a command for when no answer comes
	echo requeen-ready
	# shellcheck disable=SC2016
	[ "$(timeout "${confirm_seconds:-20}" sh -c 'IFS= read -r word && echo "$word"')" = begin ] && return
	$1
	refuse 101 "this host waited ${confirm_seconds:-20} s for requeen to answer, and did not go on without it"
}

meta() { # RUN-DIRECTORY KEY
	while IFS= read -r line; do
		[ "${line%%=*}" = "$2" ] && printf '%s\n' "${line#*=}" && return
	done <"$1/meta"
	return 1
}

reached() { # RUN-DIRECTORY PHASE…: whether any of them stands in its status
	r=$1
	shift
	[ -f "$r/status" ] || return 1
	while IFS=' ' read -r phase _; do
		for p; do
			[ "$phase" = "$p" ] && return 0
		done
	done <"$r/status"
	return 1
}

note() { # RUN-DIRECTORY PHASE TEXT
	printf '%s %s %s\n' "$2" "$(date +%s.%N)" "$3" >>"$1/status"
}

running() { # UNIT: whether it works, or is about to
	case $(systemctl is-active "$1" 2>/dev/null) in
	active | activating | deactivating | reloading) return 0 ;;
	esac
	return 1
}

in_flight() { # ID: refuses when another run's unit works
	for r in "$dir"/runs/*/; do
		other=${r%/}
		other=${other##*/}
		[ "$other" != '*' ] && [ "$other" != "$1" ] || continue
		if running "requeen-backup-$other.service" || running "requeen-rescue-$other.service"; then
			refuse 103 "backup run $other is at work on this host"
		fi
	done
}
