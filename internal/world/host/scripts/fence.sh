# Holds an engine and takes its raft state out of its place. Without
# docker-state.json, which goes first, the engine contacts nobody when it starts.
# One that has nothing of a swarm runs on until it joins, with the containers of its own.
surgery "$@"
guards
confirm :
guard_mounts
hold_engine knows_no_swarm
[ -n "$runs_on" ] || need_held
if [ -d "$swarm" ]; then
	save_certificates
	mark fencing
	put_aside docker-state.json
	put_aside raft
fi
! reached "$rec" swapping || reached "$rec" swapped || forget_swap # what it had moved stays set aside
mark fenced
tell_aside
