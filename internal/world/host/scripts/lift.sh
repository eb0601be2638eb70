# Lets a held engine go, and starts it.
active() { [ "$(systemctl is-active "$service" 2>/dev/null)" = active ]; }

half_done() { # BEGUN DONE: refuses between the two
	! reached "$rec" "$1" || reached "$rec" "$2" ||
		refuse 101 "recovery $id was cut while it moved state on this host; that has to be finished first"
}

surgery "$@"
lock_host
guard_machine "$machine"
guard_token "$cluster" "$token"
if ! [ -e "$hold" ] && active && { ! [ -f "$rec/meta" ] || reached "$rec" lifted; }; then
	exit 0
fi
active || guard_certificate # one that ran on while it was held may have been joined by hand since
# A host that is in a swarm again, and that nothing holds, may have another data root or unit by now.
{ ! [ -e "$hold" ] && active && [ -e "$swarm/docker-state.json" ] && [ "$(meta "$rec" cluster)" = "$cluster" ]; } || same_recovery
other_hold "$id"
[ -e "$swarm/docker-state.json" ] || half_done fencing fenced # it goes first, so nothing was moved yet
half_done swapping swapped
in_flight -
release
start_service
mark lifted
runs_started
