package state

import (
	"net"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
)

// State is all that was observed in one look.
type State struct {
	ObservedAt time.Time `json:"observed_at"` // the operator's clock, UTC
	// FirstLookedAt is when the first of several looks at the same trouble was
	// made: from then on no leader has been seen. Zero for a single look.
	FirstLookedAt time.Time    `json:"first_looked_at,omitzero"`
	Cluster       string       `json:"cluster"` // the cluster block's label
	Hosts         []Host       `json:"hosts"`   // one for each declared node, sorted by Name
	Swarm         *Swarm       `json:"swarm,omitempty"`
	SwarmProblem  *Problem     `json:"swarm_problem,omitempty"` // why Swarm is nil
	Stall         *Stall       `json:"stall,omitempty"`         // set where Swarm is nil because the swarm commits nothing
	Repositories  []Repository `json:"repositories"`            // one for each declared, sorted by Name
	Restic        Restic       `json:"restic,omitzero"`         // of the machine that observed
	// ObservedOn is the declared node that is the machine that observed. It is absent if that machine is no node.
	ObservedOn string `json:"observed_on,omitempty"`
	// Maintenance is the reboot or upgrade in the state record. If no manager answers, it comes from a host's copy.
	Maintenance *Maintenance `json:"maintenance,omitempty"`
	// Parts are set while a plan is made that brings single objects back; no file has them.
	Parts []Parts `json:"-"`
	// Chosen are set while a plan is made that puts single files back; no file has them.
	Chosen []ChosenFiles `json:"-"`
	// Owned are set while a plan is made that restores paths inside a shared directory; no file has them.
	Owned []OwnedAnswer `json:"-"`
	// Registries are the answers to the questions of a restore's plan, by image reference; no file has them.
	Registries map[string]RegistryAnswer `json:"-"`
	// WALLosses are set while alarms about lost rows are reported; no file has them.
	WALLosses []WALLoss `json:"-"`
}

// Host finds a host by its node's name: at once where they are sorted, as they are
// observed.
func (s *State) Host(name string) *Host {
	if i, found := sort.Find(len(s.Hosts), func(i int) int { return strings.Compare(name, s.Hosts[i].Name) }); found {
		return &s.Hosts[i]
	}
	return lists.FindPointer(s.Hosts, func(h *Host) bool { return h.Name == name })
}

// OutOfSight are the managers that a running node of the swarm is in touch with, by its
// own account, and that none of the hosts which answered is: each once.
func (s *State) OutOfSight(swarmID string) []Peer {
	inSight := map[string]bool{}
	for _, h := range s.Hosts {
		if h.Looked == Present {
			for _, of := range []string{h.Address, h.Engine.NodeAddr, HostOf(h.SwarmDir.AdvertiseAddr), h.Engine.NodeID, h.SwarmDir.NodeID} {
				inSight[of] = true
			}
		}
	}
	var list []Peer
	for _, h := range s.Hosts {
		if h.Looked != Present || h.Service.ActiveState != "active" || h.SwarmDir.ClusterID != swarmID {
			continue
		}
		for _, p := range h.SwarmDir.Managers {
			if (p.NodeID == "" || !inSight[p.NodeID]) && !inSight[HostOf(p.Addr)] && !slices.Contains(list, p) {
				list = append(list, p)
			}
		}
	}
	return list
}

// Parts are what a backup holds, beside what the living swarm holds now, where single objects
// are to be brought back.
type Parts struct {
	Repository string
	Backup     string // its ID
	Held, Live []Spec
	Problem    *Problem // why they could not be read; nil where they were
	// Damaged tells that the backup was read and does not open. Else it may be whole.
	Damaged bool
	// HeldUses and LiveUses are the applications that each application depends on, in the backup and now.
	HeldUses, LiveUses map[string][]string
	// HeldAttachments and LiveAttachments say who is on which network, in the backup and now.
	HeldAttachments, LiveAttachments []Attachment
	// ContainerChanges are the settings in which the containers of a rollback differ from the backup, by their IDs.
	ContainerChanges map[string][]string
	// Copied is set for the restore of a copy.
	Copied CopiedWorkloads
}

// PartsOf finds what was read of a backup; nil where that was not tried.
func (s *State) PartsOf(repository, backup string) *Parts {
	return lists.FindPointer(s.Parts, func(p *Parts) bool { return p.Repository == repository && p.Backup == backup })
}

// Repository finds a repository by its name.
func (s *State) Repository(name string) *Repository {
	return lists.FindPointer(s.Repositories, func(r *Repository) bool { return r.Name == name })
}

// Problem is why something could not be looked at: an RQ code of internal/diag
// where there is one, a sentence, and what to do.
type Problem struct {
	Code   string `json:"code,omitempty"`
	Text   string `json:"text"`
	Remedy string `json:"remedy,omitempty"`
}

// Presence is the answer to "is it there": the zero value is Unknown.
type Presence string

// The presences. Absent needs a look that could have found it (safety rule 4).
const (
	Unknown Presence = ""
	Present Presence = "present"
	Absent  Presence = "absent"
)

// IsAddressOfOneHost reports whether a listen address names an IP address that only one host can have.
func IsAddressOfOneHost(address string) bool {
	ip := net.ParseIP(HostOf(address))
	return ip != nil && !ip.IsUnspecified()
}

// ListenAddrForRole returns the address on which a node with the given role listens when it joins, or "" for Docker's
// default. A worker gets the cluster's address for its promotion, unless that is a manager's own.
func ListenAddrForRole(declared, role string) string {
	if role != RoleManager && IsAddressOfOneHost(declared) {
		return ""
	}
	return declared
}

// HostOf is an address without its port.
func HostOf(address string) string {
	if host, _, err := net.SplitHostPort(address); err == nil {
		return host
	}
	return address
}
