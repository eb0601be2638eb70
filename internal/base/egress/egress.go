// Package egress parses the destinations to which the containers of a copy may connect.
package egress

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// Everything is the text of the destination that has all addresses and ports.
const Everything = "*"

// Destination is a network, with a range of TCP and UDP ports.
type Destination struct {
	// Network is invalid for all addresses.
	Network netip.Prefix
	// FirstPort and LastPort are 0 for all ports and protocols.
	FirstPort, LastPort uint16
}

// Parse reads an address, a network or "*", each with an optional port or range of ports after a colon. An IPv6
// address before a port is in brackets.
func Parse(text string) (d Destination, err error) {
	address := text
	if host, ports, err := net.SplitHostPort(text); err == nil {
		if d.FirstPort, d.LastPort, err = parsePorts(ports); err != nil {
			return d, err
		}
		address = host
	}
	if address == Everything {
		return d, nil
	}
	if ip, err := netip.ParseAddr(address); err == nil && ip.Zone() == "" {
		d.Network = netip.PrefixFrom(ip.Unmap(), ip.Unmap().BitLen())
		return d, nil
	}
	if d.Network, err = netip.ParsePrefix(address); err != nil {
		return d, errors.New("it is no IP address or network, and a packet filter knows no host names")
	}
	if d.Network != d.Network.Masked() {
		return d, fmt.Errorf("its network begins at %s", d.Network.Masked())
	}
	return d, nil
}

func parsePorts(text string) (first, last uint16, _ error) {
	from, to, isRange := strings.Cut(text, "-")
	if !isRange {
		to = from
	}
	low, lowErr := strconv.ParseUint(from, 10, 16)
	high, highErr := strconv.ParseUint(to, 10, 16)
	areNumbers, isAscendingFromOne := lowErr == nil && highErr == nil, 1 <= low && low <= high
	if !areNumbers || !isAscendingFromOne {
		return 0, 0, errors.New("its port is no number from 1 to 65535, and no range such as 8000-8010")
	}
	return uint16(low), uint16(high), nil
}

// String returns the shortest text that Parse reads as d.
func (d Destination) String() string {
	address := Everything
	if d.Network.IsSingleIP() {
		address = d.Network.Addr().String()
	} else if d.Network.IsValid() {
		address = d.Network.String()
	}
	switch d.FirstPort {
	case 0:
		return address
	case d.LastPort:
		return net.JoinHostPort(address, fmt.Sprint(d.FirstPort))
	}
	return net.JoinHostPort(address, fmt.Sprintf("%d-%d", d.FirstPort, d.LastPort))
}

// Describe returns a phrase on what containers may connect to, for the texts of the allowed destinations.
func Describe(allowed []string) string {
	switch {
	case len(allowed) == 0:
		return "each other, and nothing else"
	case slices.Contains(allowed, Everything):
		return "everything"
	}
	return "each other, and " + strings.Join(allowed, ", ")
}
