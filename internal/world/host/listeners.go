package host

import (
	"cmp"
	"encoding/binary"
	"net/netip"
	"path"
	"slices"
	"strconv"
	"strings"
)

// listeningSocket describes a listening socket in the network namespace of a process. The socket may belong to another
// process.
type listeningSocket struct {
	inode string
	// unixSocketPath is the path of a Unix socket, or "" for a TCP socket.
	unixSocketPath string
	address        netip.AddrPort
	// isLoopback reports whether the socket is bound to a loopback address.
	isLoopback bool
}

// parseListener parses a line of /proc/net/unix, /proc/net/tcp or /proc/net/tcp6. ok is false for a malformed line and
// for an abstract Unix socket. A wildcard address is returned as the loopback address.
func parseListener(line string) (l listeningSocket, ok bool) {
	fields := strings.Fields(line)
	if len(fields) < 8 {
		return l, false
	}
	digits, portDigits, isTCP := strings.Cut(fields[1], ":")
	if !isTCP {
		return listeningSocket{inode: fields[6], unixSocketPath: strings.Join(fields[7:], " ")}, fields[7][0] != '@'
	}
	var octets []byte
	for ; len(digits) >= 8; digits = digits[8:] {
		word, _ := strconv.ParseUint(digits[:8], 16, 32)
		octets = binary.LittleEndian.AppendUint32(octets, uint32(word))
	}
	address, isValid := netip.AddrFromSlice(octets)
	port, err := strconv.ParseUint(portDigits, 16, 16)
	if !isValid || err != nil {
		return l, false
	}
	if len(fields) < 10 {
		return l, false
	}
	isLocal := address.IsLoopback()
	switch address {
	case netip.IPv4Unspecified():
		address = netip.AddrFrom4([4]byte{127, 0, 0, 1})
	case netip.IPv6Unspecified():
		address = netip.IPv6Loopback()
	}
	return listeningSocket{inode: fields[9], address: netip.AddrPortFrom(address, uint16(port)), isLoopback: isLocal}, true
}

// listenAddresses returns the addresses on which the process listens: first the paths of its Unix sockets, then
// ADDRESS:PORT in ascending order of port.
func (p *databaseServerProcess) listenAddresses() (list []string) {
	slices.SortStableFunc(p.listeners, func(a, b listeningSocket) int { return cmp.Compare(a.address.Port(), b.address.Port()) })
	for _, l := range p.listeners {
		switch {
		case !slices.Contains(p.openSockets, "socket:["+l.inode+"]"):
		case l.unixSocketPath == "":
			list = append(list, l.address.Addr().String()+":"+strconv.Itoa(int(l.address.Port())))
		case path.IsAbs(l.unixSocketPath):
			list = append(list, l.unixSocketPath)
		default:
			list = append(list, path.Join(p.Directory, l.unixSocketPath))
		}
	}
	return list
}
