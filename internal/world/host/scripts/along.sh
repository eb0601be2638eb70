# What goes down with an engine and does not come back with it: units that require it, and
# containers outside the swarm that it does not start by itself. Whoever stops the engine
# notes what is up, and whoever starts it has that started again, also another run after a
# kill. Needs dir, service, socket and engine, where its API listens.
along_unit=requeen-along.service

units_along() { # UNIT…: those that are up and that systemd stops with these
	roots=" $* " seen=" $* "
	while [ $# -gt 0 ]; do
		one=$1 up=
		shift
		for word in $(systemctl show -p ActiveState -p SubState -p RequiredBy -p RequisiteOf \
			-p BoundBy -p ConsistsOf -p PropagatesStopTo "$one" 2>/dev/null); do
			case $word in
			ActiveState=active | ActiveState=reloading | SubState=auto-restart) up=1 ;;
			ActiveState=* | SubState=*) ;;
			*)
				word=${word#*=}
				case $seen in *" $word "*) continue ;; esac
				[ -n "$word" ] || continue
				seen="$seen$word "
				set -- "$@" "$word"
				;;
			esac
		done
		case $roots in *" $one "*) continue ;; esac
		[ -z "$up" ] || printf '%s\n' "$one"
	done
}

# Asking an engine that is down would start it by its socket.
containers_along() {
	[ "$(systemctl is-active "$service" 2>/dev/null)" = active ] || return 0
	timeout 10 docker -H "unix://$engine" ps --no-trunc \
		--format '{{.ID}} {{.Label "com.docker.swarm.task.id"}}' 2>/dev/null </dev/null |
		while read -r id task; do
			[ -n "$task" ] || printf '%s\n' "$id"
		done
}

# What an earlier stop noted and nobody has started yet stays noted.
note_along() {
	along=$dir/along
	! [ -d "$along" ] || systemctl stop "$along_unit" 2>/dev/null
	# shellcheck disable=SC2086
	up_units=$(cat "$along/units" 2>/dev/null; units_along "$service" $socket)
	up_containers=$(cat "$along/containers" 2>/dev/null; containers_along)
	[ -n "$up_units$up_containers" ] || return 0
	mkdir -p "$along" && printf '%s\n' "$up_units" >"$along/units" && printf '%s\n' "$up_containers" >"$along/containers" &&
		start_along >"$along/start.sh"
	return 0 # a full disk keeps no engine from being stopped
}

bring_along() {
	along=$dir/along
	[ -f "$along/start.sh" ] || return 0
	systemctl reset-failed "$along_unit" 2>/dev/null
	for collect in --collect ''; do # which systemd has from 236 on
		# shellcheck disable=SC2086
		systemd-run --quiet $collect --no-block --unit="$along_unit" \
			/bin/sh "$along/start.sh" "$service" "$engine" 2>/dev/null && return
	done
	return 0 # at work already
}
