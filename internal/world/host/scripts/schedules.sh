# Tells what schedules are on the host, below dir; changes nothing. A unit without a
# directory is told too, and so is a directory without its unit. Needs newline.
schedule_damage() { # DIR UNIT: sets damage to the first thing that is not as it was put there
	for f in meta sums paths requeen complete; do
		damage="$f is not there"
		[ -f "$1/files/$f" ] || return
	done
	modes=$(stat -c '%a %u' "$1" "$1/files" "$dir" 2>/dev/null)
	private="700 ${modes##* }$newline"
	damage="$1 is open to others"
	case $modes in "$private"*) ;; *) return ;; esac
	damage="$1/files is open to others"
	case $modes in "$private$private"*) ;; *) return ;; esac
	read -r size <"$1/files/size"
	damage="the program was changed"
	[ -x "$1/files/requeen" ] && [ "$(stat -L -c %s "$1/files/requeen")" = "$size" ] || return
	damage="a file below $1/files was changed"
	(cd "$1/files" && sha256sum -c --status sums 2>/dev/null) || return
	sums=$newline$(sha256sum "$1"/files/unit.* "$units/$2.service" "$units/$2.timer" "$units/$2.target" 2>/dev/null)$newline
	for u in service timer target; do
		damage="$2.$u was changed"
		sum=${sums%%"  $1/files/unit.$u$newline"*}
		sum=${sum##*"$newline"}
		case $sums in *"$newline$sum  $units/$2.$u$newline"*) ;; *) return ;; esac
	done
	for u in service timer; do
		damage="requeen-wal-$name.$u was changed"
		! [ -f "$1/files/unit.wal.$u" ] || [ "$(cat "$1/files/unit.wal.$u")" = "$(cat "$units/requeen-wal-$name.$u" 2>/dev/null)" ] || return
	done
	damage=
}

list_schedules() {
	own=${units_dir:-/etc/systemd/system}
	for r in "$dir"/schedules/*:*/ "$own"/requeen-schedule-*:*.timer "$own".control/requeen-schedule-*:*.timer; do
		r=${r%/}
		case $r in
		*.timer)
			name=${r##*/requeen-schedule-}
			name=${name%.timer}
			[ -f "$r" ] && ! [ -d "$dir/schedules/$name" ] || continue
			r=$dir/schedules/$name
			;;
		*) name=${r##*/} && [ -d "$r" ] || continue ;;
		esac
		unit=requeen-schedule-$name units=$own # a run of a schedule sees all of /etc read-only
		[ -f "$own/$unit.timer" ] || ! [ -f "$own.control/$unit.timer" ] || units=$own.control
		printf 'schedule=%s\n' "$name"
		[ -f "$r/files/meta" ] && while IFS= read -r line; do
			printf 'schedule.%s\n' "$line"
		done <"$r/files/meta"
		[ -f "$r/files/prints" ] && while IFS= read -r line; do
			printf 'schedule.print=%s\n' "$line"
		done <"$r/files/prints"
		for f in "$r"/files/values/* "$r"/old/values/*; do # an interrupted installation leaves them in old
			[ ! -f "$f" ] || printf 'schedule.value=%s\n' "${f##*/}"
		done
		if [ -f "$r/last" ]; then
			printf 'schedule.last='
			head -c 4096 "$r/last" | tr -d '\n'
			echo
		fi
		[ ! -f "$r/journal/.safety" ] || printf 'schedule.safety=%s\n' "$(head -c 8192 "$r/journal/.safety" | tr -d '\n')"
		for f in "$r"/journal/.textfile-wal "$r"/journal/.textfile; do
			[ ! -f "$f" ] || printf 'schedule.textfile_problem=%s\n' "$(head -c 1024 "$f" | tr '\n' ' ')"
		done
		for f in "$r"/files/requeen-linux-*; do
			[ ! -f "$f" ] || printf 'schedule.helper=%s\n' "${f##*-}"
		done
		if [ -f "$r/rehearsal" ]; then
			IFS= read -r line <"$r/rehearsal"
			printf 'schedule.rehearsal=%s\n' "$line"
		fi
		for seen in "$r"/journal/.repositories/*; do
			[ -f "$seen" ] || continue
			line=$(head -c 4096 "$seen")
			printf 'schedule.seen=%s\n' "${line%%"$newline"*}"
		done
		if [ -f "$r/files/unit.timer" ]; then
			while IFS= read -r line; do
				case $line in OnCalendar=*) printf 'schedule.calendar=%s\n' "${line#*=}" ;; esac
			done <"$r/files/unit.timer"
			line=$(base64 -w 0 "${zone_file:-/etc/localtime}" 2>/dev/null) && printf 'schedule.host_zone=%s\n' "$line"
		fi
		schedule_damage "$r" "$unit"
		printf 'schedule.damage=%s\n' "${damage:+$damage }"
		# shellcheck disable=SC2046
		set -- $(systemctl is-active "$unit.timer" "$unit.service" 2>/dev/null)
		timer=$1
		[ "$timer" != active ] || [ -L "$units/timers.target.wants/$unit.timer" ] || [ "$(systemctl is-enabled "$unit.timer" 2>/dev/null)" = enabled ] || timer="not enabled"
		if [ "$timer" = active ] && [ -f "$r/files/unit.wal.timer" ]; then
			[ -L "$units/timers.target.wants/requeen-wal-$name.timer" ] && systemctl is-active --quiet "requeen-wal-$name.timer" ||
				timer="not active for the WAL"
		fi
		printf 'schedule.timer=%s\nschedule.service=%s\n' "$timer" "$2"
	done
}
