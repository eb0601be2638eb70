package state

import "net"

// Port returns the port on which the node listens as a manager. It defaults to Docker's 2377.
func (d SwarmDir) Port() string {
	for _, address := range []string{d.AdvertiseAddr, d.ListenAddr} {
		if _, port, err := net.SplitHostPort(address); err == nil && port != "" {
			return port
		}
	}
	return "2377"
}
