# Mosquitto. It follows common.sh, which says what its functions do.

read_settings() { # FILE
	while read -r key text || [ -n "$key" ]; do
		text=${text%"${text##*[![:space:]]}"}
		case $key in
		persistence | retained_persistence) persists=$text ;;
		persistence_location) location=$text ;;
		persistence_file) name=$text ;;
		include_dir) for included in "$text"/*.conf; do ! [ -f "$included" ] || read_settings "$included"; done ;;
		esac
	done <"$1" || fail "its configuration can't be read"
}

# Mosquitto saves on SIGUSR1, into a new file that then takes the place of the old one.
save_process() { # PID DIRECTORY…
	pid=$1 persists=false location='' name=mosquitto.db
	shift
	settings=$(tr '\0' '\n' <"/proc/$pid/cmdline" | sed -n '/^-c$/{n;p;};/^--config-file$/{n;p;}' | tail -n 1)
	[ -z "$settings" ] || read_settings "$settings"
	file=$(readlink -f "${location:+$location/}$name")
	[ "$persists" = true ] || return 0
	for directory; do
		case $file in "${directory%/}"/*) ;; *) continue ;; esac
		before=$(stat -c '%i %y' "$file" 2>/dev/null) tries=0
		kill -USR1 "$pid" || exit
		while [ "$(stat -c '%i %y' "$file" 2>/dev/null)" = "$before" ]; do
			[ $((tries += 1)) -lt 600 ] || fail "it has not written $file, and its log says why"
			sleep 0.1 2>/dev/null || sleep 1
		done
		return
	done
}

snapshot() { # DIRECTORY…
	for process in /proc/[0-9]*; do
		{ read -r program <"$process/comm"; } 2>/dev/null || continue
		[ "$program" != mosquitto ] || save_process "${process#/proc/}" "$@"
	done
}
