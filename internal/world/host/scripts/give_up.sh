# Gives a recovery up that has replaced nothing on this host: the engine that it holds may
# start again, and is started; what it laid beside the swarm directory goes, and then its
# record.
surgery "$@"
lock_host
guard_machine "$machine"
guard_token "$cluster" "$token"
{ [ -f "$rec/meta" ] && ! reached "$rec" lifted; } || exit 0
if [ -d "$aside" ] || reached "$rec" fencing fenced swapping swapped; then
	refuse 101 "recovery $id has set state aside on this host, or was cut while it did: it can only be gone on with"
fi
if [ -e "$hold" ] || reached "$rec" held; then
	guard_certificate
	same_recovery
	other_hold "$id"
	in_flight -
	mark held # a start that fails is tried again
	release
	start_service
	runs_started
fi
forget
