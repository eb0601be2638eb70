package recovery_test

// noAddress is what a manager says that starts before its host has the address.
func noAddress(ip string) string {
	return "manager stopped: failed to listen on remote API address: listen tcp " + ip + ":2377: bind: cannot assign requested address"
}
