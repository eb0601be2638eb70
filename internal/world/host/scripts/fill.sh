# Runs one stage of the helper's restore into empty places. Arguments: DIR CLUSTER TOKEN MACHINE HELPER LOCKS.
# With LOCKS 0 the caller holds the host's lock, or the act needs none.
dir=$1
[ "$6" = 0 ] || lock_host
guard_machine "$4"
oom_score 1000
guard_token "$2" "$3"
exec "$5" host-helper fill
