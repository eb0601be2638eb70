# Tells what runs and recoveries are on the host, below dir; changes nothing.
list_runs() {
	first_line /proc/sys/kernel/random/boot_id
	printf 'boot_id=%s\n' "$line"
	for r in "$dir"/runs/*/; do
		r=${r%/}
		[ -f "$r/meta" ] || continue
		name=${r##*/}
		printf 'run=%s\n' "$name"
		while IFS= read -r line; do
			printf 'run.meta=%s\n' "$line"
		done <"$r/meta"
		while IFS= read -r line; do
			printf 'run.status=%s\n' "$line"
		done <"$r/status"
		# One call for all three: an engine may be starting beside it.
		# shellcheck disable=SC2046
		set -- $(systemctl is-active "requeen-backup-$name.service" "requeen-rescue-$name.service" "requeen-rescue-$name.timer" 2>/dev/null)
		printf 'run.unit=%s\nrun.rescue=%s\nrun.timer=%s\n' "$1" "$2" "$3"
		if [ -d "$r/copy/swarm" ]; then
			size=$(du -s -B1 "$r/copy/swarm")
			printf 'run.bytes=%s\n' "${size%%[!0-9]*}"
		fi
	done
	printf 'runs_end=\n'
}

# Tells what recoveries have been on the host.
list_recoveries() {
	for r in "$dir"/recoveries/*/; do
		r=${r%/}
		[ -f "$r/meta" ] || continue
		printf 'recovery=%s\n' "${r##*/}"
		base=
		while IFS= read -r line; do
			printf 'recovery.meta=%s\n' "$line"
			case $line in base=*) base=${line#base=} ;; esac
		done <"$r/meta"
		while IFS= read -r line; do
			printf 'recovery.status=%s\n' "$line"
		done <"$r/status"
		[ -e "$r/hold" ] && printf 'recovery.held=1\n'
		[ -n "$base" ] || continue
		[ -d "$base" ] && printf 'recovery.aside=1\n'
		[ -d "$base.new" ] && printf 'recovery.staged=1\n'
	done
}

# Tells how far restores of data have come, and what they set aside or left beside the
# places of the data. MeasureAsides counts the bytes, which takes long. To look at a
# share whose server is gone never ends: all places are asked at once, and one that gives
# no answer tells nothing of what is beside it.
list_data_asides() {
	bare=
	for r in "$dir"/undo/*; do
		[ ! -d "$r/changes" ] || printf 'undo_changes=%s\n' "${r##*/}"
		[ ! -d "$r/unchanged" ] || printf 'undo_unchanged=%s\n' "${r##*/}"
	done
	for r in "$dir"/restores/*/; do
		r=${r%/}
		[ -f "$r/meta" ] || continue
		place='' of='' inside='' left=''
		while IFS= read -r line; do
			case $line in
			place=/*) place=${line#place=} ;;
			inside=1) inside=1 ;;
			backup=left.behind) left=' left' ;;
			cluster=*) of=${line#cluster=} ;;
			esac
		done <"$r/meta"
		[ -n "$place" ] || continue
		over=0 last=- was=- ended='' ended_at=''
		while IFS=' ' read -r phase at text; do
			last=$phase
			[ "$phase" = restored ] && over=1 ended=$text ended_at=${ended_at:-$at}
			[ "$phase" = begun ] && was=${text:--}
		done <"$r/status"
		inode='' born=''
		! [ -f "$r/directory" ] || read -r inode born <"$r/directory" || :
		printf 'data_restore=%s %s %s %s %s %s %s\n' "${r##*/}" "$last" "${left:+left-}$was" "${of:--}" "${ended_at:--}" \
			"$inode:$born" "$place"
		[ "$ended" != alone ] || continue # the helper has filled an empty place
		[ -n "$bare" ] || bare=/$(bare_restores)
		[ -n "$inside" ] || case $bare in */"${r##*/}"/*) continue ;; esac
		coded_place=$(printf %s "$place" | base64 -w 0)
		if [ -n "$inside" ]; then inside_data "$r" "$place"; else beside_data "$place.requeen-${r##*/}"; fi | while IFS= read -r line; do
			printf 'data_aside=%s %s %s %s %s %s%s\n' "${line%% *}" "$over" "${r##*/}" "${of:--}" \
				"$(printf %s "${line#* }" | base64 -w 0)" "$coded_place" "$left"
		done &
	done
	wait
}

# What was set aside inside a mount point is listed by the record: a volume may not be mounted now.
inside_data() { # RECORD PLACE
	case $was:$last in filled:begun | filled:unpacked) printf '%s %s\n' "$(stat -c %Y "$1")" "$2/.requeen-${1##*/}.new" ;; esac
	for marker in "$1"/asides/.requeen-*; do
		[ -f "$marker" ] && printf '%s %s\n' "$(stat -c %Y "$marker")" "$2/${marker##*/}"
	done
}

# Who waits for a share of FUSE, as GlusterFS and sshfs are, can't be killed and keeps its output
# open: so nobody waits for the end of that.
beside_data() { # BASE: the directories and files that are called so, each with when it was changed
	# shellcheck disable=SC2016
	timeout -s KILL "${look_seconds:-2}" /bin/sh -c 'for d in "$1" "$1".*; do
		[ -e "$d" ] && ! [ -L "$d" ] && stat -c "%Y %n" "$d"
	done' requeen "$1" 2>/dev/null | timeout -s KILL "${look_seconds:-2}" cat
}

# Most restores have nothing beside their places. One process finds those, until it meets a share that does not answer.
bare_restores() { # prints ID/ for each
	# shellcheck disable=SC2016
	timeout -s KILL 0.5 /bin/sh -c 'cd "$1" && for id in *; do
		while IFS= read -r line; do
			case $line in place=/*) set -- "${line#place=}.requeen-$id" ;; *) continue ;; esac
			for d in "$1" "$1".*; do [ ! -e "$d" ] || break 2; done
			printf %s/ "$id"
		done <"$id/meta"
	done' requeen "$dir/restores" 2>/dev/null | timeout -s KILL 0.5 cat
}

# Waits a few seconds while the run's unit has the engine down. Whoever asks over
# and over takes the processor from the engine that is stopping or starting; this
# only sleeps.
wait_run() { # ID
	r=$dir/runs/$1
	[ -f "$r/status" ] && [ "$(systemctl is-active "requeen-backup-$1.service" 2>/dev/null)" = active ] || return 0
	n=0
	while [ $n -lt 100 ]; do
		while IFS=' ' read -r phase _; do last=$phase; done <"$r/status"
		case $last in
		prepared | begun | copying | stopping | stopped | copied) ;;
		*) return 0 ;;
		esac
		n=$((n + 1))
		sleep 0.05
	done
}
