package state

import (
	"net/netip"
	"path"
	"regexp"
	"strconv"
	"strings"
)

// Setup holds the settings of a node that determine paths, file owners and addresses, so that a replacement host can be
// compared with it. Unknown values are empty.
type Setup struct {
	Machine      string   `json:"machine,omitempty"`       // a digest of the host's machine ID
	Address      string   `json:"address,omitempty"`       // the node's address in the configuration
	DataRoot     string   `json:"data_root,omitempty"`     // Docker's data root, as the daemon reports it
	IDRanges     IDRanges `json:"id_ranges,omitzero"`      // the user and group ID ranges of userns-remap
	AddressPools string   `json:"address_pools,omitempty"` // the elements of default-address-pools in daemon.json
	Bridge       string   `json:"bridge,omitempty"`        // the address of docker0, such as 172.17.0.1/16
	ListenAddr   string   `json:"listen_addr,omitempty"`   // the address on which a manager listens; empty for a worker
	DataPathAddr string   `json:"data_path_addr,omitempty"`
}

// IDRanges are the host's user and group IDs that containers are mapped to with userns-remap. Each field is a
// space-separated list of START:COUNT.
type IDRanges struct {
	UserIDs  string `json:"user_ids,omitempty"`  // the user ID ranges from /etc/subuid
	GroupIDs string `json:"group_ids,omitempty"` // the group ID ranges from /etc/subgid
}

// InterfaceAddress is an address of a host's network interface.
type InterfaceAddress struct {
	Interface string `json:"interface"` // the interface's name, such as eth0
	Prefix    string `json:"prefix"`    // the address with its prefix length, such as 10.0.0.11/24
}

// Address returns the address without its prefix length.
func (a InterfaceAddress) Address() string {
	address, _, _ := strings.Cut(a.Prefix, "/")
	return address
}

// Setup returns the host's settings that determine paths, file owners and addresses. It returns the zero value if the
// host's Docker daemon did not answer.
func (h *Host) Setup() Setup {
	if h.Engine.DataRoot == "" {
		return Setup{}
	}
	s := Setup{
		Machine:      MachineMark(h.MachineID),
		Address:      h.Address,
		DataRoot:     h.Engine.DataRoot,
		IDRanges:     h.IDRanges,
		AddressPools: h.Engine.AddressPools,
		DataPathAddr: h.SwarmDir.DataPathAddr,
	}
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

// usernsRemapDirectoryPattern matches the subdirectory UID.GID that Docker uses in its data root with userns-remap. It
// captures the host IDs that a container's root is mapped to.
var usernsRemapDirectoryPattern = regexp.MustCompile(`^([0-9]{4,})\.([0-9]+)$`)

// SplitUsernsDataRoot splits the data root that Docker reports into the configured data-root and, with userns-remap, the host
// user and group IDs of root in containers. Without userns-remap, both IDs are "".
func SplitUsernsDataRoot(reported string) (root, user, group string) {
	if ids := usernsRemapDirectoryPattern.FindStringSubmatch(path.Base(reported)); ids != nil {
		return path.Dir(reported), ids[1], ids[2]
	}
	return reported, "", ""
}

// firstEphemeralPort is the start of the ephemeral port range, from which the kernel and Docker choose ports.
const firstEphemeralPort = 32768

// FormatNonEphemeralPort formats a host port as 80/tcp, or as 127.0.0.1:80/tcp if it is bound to one address. It
// returns "" for port 0 and for a port in the ephemeral range, which may have been chosen at random.
func FormatNonEphemeralPort(address string, number uint16, protocol string) string {
	if number == 0 || number >= firstEphemeralPort {
		return ""
	}
	if ip, err := netip.ParseAddr(address); err == nil && !ip.IsUnspecified() {
		return netip.AddrPortFrom(ip.Unmap(), number).String() + "/" + protocol
	}
	return strconv.Itoa(int(number)) + "/" + protocol
}

// SplitPort splits a result of FormatNonEphemeralPort into the address, which is "" for all addresses, and the port,
// such as 80/tcp.
func SplitPort(fixed string) (address, port string) {
	at := strings.LastIndexByte(fixed, ':')
	return strings.Trim(fixed[:max(at, 0)], "[]"), fixed[at+1:]
}
