package newhost

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// defaultBridgeAddress is the address of docker0 if daemon.json does not set one.
const defaultBridgeAddress = "172.17.0.1/16"

// carrierGradeNATRange is the address range of carrier-grade NAT, which mesh VPNs use too.
var carrierGradeNATRange = netip.MustParsePrefix("100.64.0.0/10")

func isPublicAddress(address string) bool {
	ip, err := netip.ParseAddr(address)
	return err == nil && ip.IsGlobalUnicast() && !ip.IsPrivate() && !carrierGradeNATRange.Contains(ip)
}

// isSpecificAddress reports whether a setting names a particular address or interface, as opposed to being empty or a
// wildcard such as 0.0.0.0.
func isSpecificAddress(setting string) bool {
	return setting != "" && !net.ParseIP(state.HostOf(setting)).IsUnspecified()
}

// externalAddresses returns the addresses of a host that other hosts may be able to reach, which excludes loopback and
// Docker's bridges.
func externalAddresses(h *state.Host) []state.InterfaceAddress {
	return lists.Filter(h.Addresses, func(a state.InterfaceAddress) bool {
		return a.Interface != "lo" && !strings.HasPrefix(a.Interface, "docker") && !strings.HasPrefix(a.Interface, "br-")
	})
}

// describeExternalAddresses returns a sentence, with a leading space, that lists a host's external addresses, or "" if none is
// known.
func describeExternalAddresses(h *state.Host) string {
	list := lists.Map(externalAddresses(h), func(a state.InterfaceAddress) string {
		return a.Address() + " on " + a.Interface
	})
	if len(list) == 0 {
		return ""
	}
	return fmt.Sprintf(" %s has %s.", h.Name, words.Few(list, 6))
}

// suggestInterfaceSetting returns a line for the cluster block that sets the named attribute to an interface of the
// host, keeping the port of the former value. It prefers the interface with the host's declared address. If isSeparate
// is set, the setting is for a separate network, and another private interface is preferred.
func suggestInterfaceSetting(h *state.Host, attribute, former string, isSeparate bool) string {
	outward := externalAddresses(h)
	declared := lists.Find(outward, func(a state.InterfaceAddress) bool { return a.Address() == h.Address }).Interface
	value := cmp.Or(declared, lists.Find(outward, func(state.InterfaceAddress) bool { return true }).Interface, "eth0")
	if isSeparate {
		value = cmp.Or(lists.Find(outward,
			func(a state.InterfaceAddress) bool { return a.Interface != value && !isPublicAddress(a.Address()) }).Interface,
			value)
	}
	if _, port, err := net.SplitHostPort(former); err == nil {
		value = net.JoinHostPort(value, port)
	}
	return fmt.Sprintf("%s = %q", attribute, value)
}

// CheckHostHasClusterAddresses returns a Difference if the cluster block's listen_addr or data_path_addr names an
// address or interface that the host does not have, and nil otherwise. role is the one that the host is to have.
func CheckHostHasClusterAddresses(c schema.Cluster, h *state.Host, role string) *Difference {
	listen := state.ListenAddrForRole(c.ListenAddr, role)
	for _, setting := range [][2]string{{"listen_addr", listen}, {"data_path_addr", c.DataPathAddr}} {
		name, wanted := setting[0], state.HostOf(setting[1])
		mayBeForwarded := name == "data_path_addr" && wanted == h.Address
		hasIt := slices.ContainsFunc(h.Addresses, func(a state.InterfaceAddress) bool {
			return a.Interface == wanted || a.Address() == wanted
		})
		canCheck := isSpecificAddress(wanted) && len(h.Addresses) > 0 && !h.IsSandbox
		if canCheck && !hasIt && !mayBeForwarded {
			return &Difference{
				Reason: fmt.Sprintf("cluster.%s names %s, which %s does not have.%s", name,
					wanted, h.Name, describeExternalAddresses(h)),
				Remedy: "Remove that line from the cluster block, or name an interface that all nodes have: " +
					suggestInterfaceSetting(h, name, setting[1], name == "data_path_addr"),
			}
		}
	}
	return nil
}

// networkCardNamePattern matches the names that Linux gives to network cards. Docker ignores tunnels, bridges and VLANs.
var networkCardNamePattern = regexp.MustCompile(`^(eth|en|wl)\w+$`)

// CheckInitAddressIsUnambiguous returns a Difference if Docker can't choose an address to initialize a swarm on a host, and nil
// otherwise. If the host does not have the address that it advertises, as behind a NAT, Docker needs either a listen
// address or exactly one address on the network cards.
func CheckInitAddressIsUnambiguous(c schema.Cluster, h *state.Host) *Difference {
	declared := net.ParseIP(h.Address)
	isOwn := slices.ContainsFunc(h.Addresses, func(a state.InterfaceAddress) bool {
		return declared.Equal(net.ParseIP(a.Address()))
	})
	if declared == nil || isOwn {
		return nil
	}
	if h.IsSandbox || isSpecificAddress(cmp.Or(c.ListenAddr, h.SwarmDir.ListenAddr)) {
		return nil
	}
	candidates := lists.Filter(h.Addresses, func(a state.InterfaceAddress) bool {
		return networkCardNamePattern.MatchString(a.Interface) && net.ParseIP(a.Address()).IsGlobalUnicast()
	})
	isDualStack := len(candidates) == 2 && candidates[0].Interface == candidates[1].Interface &&
		strings.Contains(candidates[0].Prefix, ":") != strings.Contains(candidates[1].Prefix, ":")
	if len(candidates) < 2 || isDualStack {
		return nil
	}
	return &Difference{
		Reason: fmt.Sprintf("No interface of %s has the declared address %s, "+
			"and Docker can't choose among the host's other addresses.%s",
			h.Name, h.Address, describeExternalAddresses(h)),
		Remedy: "Correct the address. If a NAT forwards that address, add the interface that receives the traffic " +
			"to the cluster block: " + suggestInterfaceSetting(h, "listen_addr", c.ListenAddr, false),
	}
}

// checkAddressBecomesPublic returns a Difference if the old node had a private address and the new host has a public one, and
// nil otherwise.
func (s HostReplacement) checkAddressBecomesPublic() *Difference {
	h, was := s.NewHost, s.OldNode.Setup.Address
	if net.ParseIP(was) == nil || isPublicAddress(was) || !isPublicAddress(h.Address) {
		return nil
	}
	remedy := "Allow only the swarm's nodes to reach ports 2377, 7946 and 4789, and approve this code."
	if private := lists.Find(externalAddresses(h),
		func(a state.InterfaceAddress) bool { return !isPublicAddress(a.Address()) }); private.Prefix != "" {
		remedy += fmt.Sprintf(" Or leave the connection of %s unchanged, and add this to its node block: address = %q",
			h.Name, private.Address())
	}
	return &Difference{
		IsApprovable: true,
		Remedy:       remedy,
		Reason: fmt.Sprintf("The swarm had the private address %s, and would get the public address %s on %s. "+
			"Overlay networks are not encrypted by default.%s",
			was, h.Address, h.Name, describeExternalAddresses(h)),
	}
}

// approveOrConfigureRemedyPrefix starts the remedy for a difference that the user can either approve, or remove with a line
// in the cluster block.
const approveOrConfigureRemedyPrefix = "If that is intended, approve this code. Otherwise add this to the cluster block: "

// checkListenAddressWidens returns a Difference if the old manager listened on one address and the new host would listen on
// all, and nil otherwise.
func (s HostReplacement) checkListenAddressWidens() *Difference {
	was := s.OldNode.Setup.ListenAddr
	if s.Cluster.ListenAddr != "" || !isSpecificAddress(was) {
		return nil
	}
	return &Difference{
		IsApprovable: true,
		Remedy:       approveOrConfigureRemedyPrefix + suggestInterfaceSetting(s.NewHost, "listen_addr", was, false),
		Reason: fmt.Sprintf("The old manager listened only on %s. %s would listen on all its addresses.%s",
			was, s.NewHost.Name, describeExternalAddresses(s.NewHost)),
	}
}

// checkDataPathAddressDropped returns a Difference if the old node had a separate address for overlay traffic and the cluster
// block declares none, and nil otherwise.
func (s HostReplacement) checkDataPathAddressDropped() *Difference {
	was := s.OldNode.Setup.DataPathAddr
	if s.Cluster.DataPathAddr != "" || was == "" || was == s.OldNode.Setup.Address {
		return nil
	}
	return &Difference{
		IsApprovable: true,
		Remedy:       approveOrConfigureRemedyPrefix + suggestInterfaceSetting(s.NewHost, "data_path_addr", was, true),
		Reason: fmt.Sprintf("Overlay traffic used a separate network, at %s. On %s it would use %s.%s",
			was, s.NewHost.Name, s.NewHost.Address, describeExternalAddresses(s.NewHost)),
	}
}

// checkBridgeAddressSettings returns a Difference if the new host lacks the old engine's default-address-pools or bip
// setting, and nil otherwise. These settings keep Docker's bridges from overlapping other networks.
func (s HostReplacement) checkBridgeAddressSettings() *Difference {
	was, now, line := s.OldNode.Setup, s.NewHost.Setup(), ""
	switch {
	case was.AddressPools != "" && was.AddressPools != now.AddressPools:
		line = `"default-address-pools": [` + was.AddressPools + "]"
	case was.Bridge != "" && now.Bridge != "" && was.Bridge != defaultBridgeAddress && was.Bridge != now.Bridge:
		line = fmt.Sprintf(`"bip": %q`, was.Bridge)
	default:
		return nil
	}
	return &Difference{
		IsApprovable: true,
		Remedy: "If that is intended, approve this code. " + daemonJSONInstructions(s.NewHost,
			"you can instead write "+line+" into"),
		Reason: fmt.Sprintf("Docker on %s gives containers different addresses than the old host did. "+
			"These addresses may overlap a network that the applications need.", s.NewHost.Name),
	}
}
