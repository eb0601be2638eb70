# Reports why the engine last ended, and what has changed since. A part of probe.sh, whose variables it reads.
say_failure() {
	restarted=
	case $state in active | activating) [ "${restarts:-0}" = 0 ] || restarted=1 ;; esac
	failure=
	if [ "$state" != active ] || [ -n "$restarted" ]; then
		failure=$(engine_log "$service" 20000 |
			grep -E 'msg="Starting up"|level=(fatal|panic)|\.service: |unknown flag: |^(Starting|Started|Stopping|panic:|fatal error:|failed to|unable to|[Ee]rror|invalid|created by) |^(go\.etcd\.io|github\.com)/' |
			last_words "$restarted")
	fi
	ended=0 # when, by the host's clock
	if [ -n "$failure" ]; then
		say_coded last_words= "$failure"
		# The kernel's boot time is the same in every probe. The clock minus the uptime varies by a second.
		if [ "${exited:-0}" != 0 ] && booted=$(grep '^btime ' /proc/stat); then
			ended=$((${booted#btime } + exited / 1000000 + 1))
		fi
		set -f
		for file in "$config" $(printf %s "${failure%%"$newline"*}" | grep -oE '/[A-Za-z0-9_./+-]*[A-Za-z0-9]'); do
			# What is gone has changed its directory. Directories and sockets change for many reasons.
			if [ -f "$file" ]; then :; elif [ -e "$file" ]; then continue; else file=${file%/*}; fi
			changed_since "$file" && say changed_since 1
		done
		set +f
	fi
	for file in swarm/worker/tasks.db network/files/local-kv.db volumes/metadata.db buildkit; do
		[ -e "$root/$file" ] && ! changed_since "$root/$file" && say database "$root/$file"
	done
}
changed_since() { # FILE
	[ "$ended" -gt 0 ] && [ "$(stat -L -c %Z "$1" 2>/dev/null || echo 0)" -gt "$ended" ]
}
