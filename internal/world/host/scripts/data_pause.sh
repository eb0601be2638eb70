# Pauses containers until the standard input ends, and prints "requeen-paused" once they are. It ends with 124
# where that has not happened in time. Those that somebody else has paused stay so.
# Arguments: MACHINE SOCKET SECONDS CONTAINER-ID…
need timeout cat docker systemd-run
guard_machine "$1"
socket=unix://$2 seconds=$3
shift 3
for id; do
	shift
	set -- "$@" "--filter=id=$id"
done
engine() { timeout -s KILL 10 docker -H "$socket" "$@"; }

ours=$(engine ps --quiet --filter=status=running "$@") || refuse 101 "the engine does not list its containers"
trap '' HUP INT PIPE TERM
unit=requeen-unpause-$$-$(date +%s)
status=0 pending=0
if [ -n "$ours" ]; then
	# Whatever ends this script, the host lets the containers run again.
	# shellcheck disable=SC2086
	systemd-run --quiet --collect --unit="$unit" --on-active=$((seconds + 25)) --timer-property=AccuracySec=1s \
		"$(command -v docker)" -H "$socket" unpause $ours || refuse 101 "no timer can be set that ends the pause"
	# shellcheck disable=SC2086
	said=$(engine pause $ours 2>&1) || pending=$? status=101
fi
if [ "$status" = 0 ]; then
	echo requeen-paused
	timeout --foreground -s KILL "$seconds" cat >/dev/null || status=124
fi
[ -n "$ours" ] || exit "$status"

# shellcheck disable=SC2086
if resumed=$(engine unpause $ours 2>&1); then
	systemctl --no-block stop "$unit.timer"
else # the timer tries again, unless it could only end the next pause. One that was not answered in time may still come
	case $pending in
	124 | 137) ;; # the timeout of uutils, and GNU's
	*) left=$(engine ps --quiet --filter=status=paused "$@") && [ -z "$left" ] && systemctl --no-block stop "$unit.timer" ;;
	esac
	[ "$status" != 0 ] || status=101 said=$resumed
fi
[ "$status" != 101 ] || refuse 101 "the pause has failed: $(reason "$said")"
exit "$status"
