# Runs a command in a transient unit like that of an installation, and waits for its end. It restarts nothing, and takes
# no lock, because a download may be slow. Arguments: DIR MACHINE CLUSTER TOKEN VERSION COMMAND UNIT-SCRIPT SECONDS.
dir=$1
prepare=$dir/maintenance/prepare
unit=requeen-prepare.service
need systemctl systemd-run timeout sync
guard_machine "$2"
passes_token "$3" "$4"
spare_units
while running $unit; do sleep 1; done # an attempt whose connection was lost
{ rm -rf "$prepare" && mkdir -p "$prepare" && printf '%s\n' "$4" >"$prepare/attempt" &&
	printf '%s\n' "$5" >"$prepare/version" && printf '%s\n' "$6" >"$prepare/command.sh" &&
	printf '%s\n' "$7" >"$prepare/unit.sh"; } || refuse 104 "$prepare can't be written"
systemctl reset-failed $unit 2>/dev/null
said=$(systemd-run --quiet --unit=$unit --service-type=oneshot --property=TimeoutStartSec="$8" \
	/bin/sh "$prepare/unit.sh" 2>&1) ||
	[ -e "$prepare/log" ] || refuse 101 "a systemd unit can't be started: $(reason "$said")"
while running $unit; do sleep 1; done
systemctl reset-failed $unit 2>/dev/null
set -- "$prepare" $unit # for the report that follows
