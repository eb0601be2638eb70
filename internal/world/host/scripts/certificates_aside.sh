# Sets the certificates of a held host aside, so that it joins as a new node.
# Arguments: those of a surgery.
surgery "$@"
guards
same_recovery
[ -e "$swarm/certificates" ] || exit 0 # a former try has moved them, and may have let the host go since
need_held
save_certificates
put_aside certificates
tell_aside
