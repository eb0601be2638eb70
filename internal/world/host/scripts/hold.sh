# Stops an engine and keeps it from starting, whatever tries, over reboots too. One that has nothing
# of a swarm runs on, with the containers of its own: the new cluster begins in it as it runs.
surgery "$@"
guards
confirm :
hold_engine knows_no_swarm
