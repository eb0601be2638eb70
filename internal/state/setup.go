package state

import (
	"net/netip"
	"path"
	"regexp"
	"strconv"
	"strings"
)

// Setup holds the settings of a node that decide on paths, owners and addresses. What is not known is empty.
type Setup struct {
	Machine      string   `json:"machine,omitempty"`       // marks the host
	Address      string   `json:"address,omitempty"`       // the declared one
	DataRoot     string   `json:"data_root,omitempty"`     // as the engine reports it
	IDRanges     IDRanges `json:"id_ranges,omitzero"`      // of userns-remap
	AddressPools string   `json:"address_pools,omitempty"` // the elements of default-address-pools
	Bridge       string   `json:"bridge,omitempty"`        // the address of docker0, as 172.17.0.1/16
	ListenAddr   string   `json:"listen_addr,omitempty"`   // of a manager
	DataPathAddr string   `json:"data_path_addr,omitempty"`
}

// IDRanges are the IDs of the host that containers get with userns-remap: START:COUNT, separated by blanks.
type IDRanges struct {
	UserIDs  string `json:"user_ids,omitempty"`  // from /etc/subuid
	GroupIDs string `json:"group_ids,omitempty"` // from /etc/subgid
}

// InterfaceAddress is an address of a host's network interface.
type InterfaceAddress struct {
	Interface string `json:"interface"` // as eth0
	Prefix    string `json:"prefix"`    // as 10.0.0.11/24
}

// Address returns the address without its prefix length.
func (a InterfaceAddress) Address() string {
	address, _, _ := strings.Cut(a.Prefix, "/")
	return address
}

// Setup returns the host's settings. They are empty if its engine did not answer.
func (h *Host) Setup() Setup {
	if h.Engine.DataRoot == "" {
		return Setup{}
	}
	s := Setup{Machine: MachineMark(h.MachineID), Address: h.Address, DataRoot: h.Engine.DataRoot, IDRanges: h.IDRanges,
		AddressPools: h.Engine.AddressPools, DataPathAddr: h.SwarmDir.DataPathAddr}
	if h.SwarmDir.HasRaft {
		s.ListenAddr = h.SwarmDir.ListenAddr
	}
	for _, a := range h.Addresses {
		if a.Interface == "docker0" && !strings.Contains(a.Prefix, ":") {
			s.Bridge = a.Prefix
		}
	}
	return s
}

// remappedDirectory is the directory that an engine with userns-remap uses in its data root. It is named after the
// user and the group that root becomes.
var remappedDirectory = regexp.MustCompile(`^([0-9]{4,})\.([0-9]+)$`)

// SplitDataRoot returns the setting data-root of an engine that reports a data root, and with userns-remap the IDs of
// root in its containers.
func SplitDataRoot(reported string) (root, user, group string) {
	if ids := remappedDirectory.FindStringSubmatch(path.Base(reported)); ids != nil {
		return path.Dir(reported), ids[1], ids[2]
	}
	return reported, "", ""
}

// firstRandomPort begins the range from which the kernel and the engine choose ports.
const firstRandomPort = 32768

// FixedPort returns a port of a host as 80/tcp, or on one address as 127.0.0.1:80/tcp. It returns "" for a port that
// may have been chosen at random.
func FixedPort(address string, number uint16, protocol string) string {
	if number == 0 || number >= firstRandomPort {
		return ""
	}
	if ip, err := netip.ParseAddr(address); err == nil && !ip.IsUnspecified() {
		return netip.AddrPortFrom(ip.Unmap(), number).String() + "/" + protocol
	}
	return strconv.Itoa(int(number)) + "/" + protocol
}

// SplitPort returns the address of a FixedPort, "" for all, and the rest.
func SplitPort(fixed string) (address, port string) {
	at := strings.LastIndexByte(fixed, ':')
	return strings.Trim(fixed[:max(at, 0)], "[]"), fixed[at+1:]
}
