package state

import (
	"maps"
	"slices"
	"time"
)

// Maintenance records how far a rolling reboot or Docker upgrade has come, so that any machine can continue it. It is
// part of the state record.
type Maintenance struct {
	// BeganAt is when the maintenance was first planned, or last planned with a backup.
	BeganAt time.Time `json:"began_at,omitzero"`
	// Run is the digest of the plan that has last worked on the maintenance, as in Lock.Run.
	Run string `json:"run,omitempty"`
	// Boots maps the name of each node that is to be rebooted to its boot ID from before. A node with another boot ID
	// is done.
	Boots map[string]string `json:"boots,omitempty"`
	// Current is the node whose maintenance has begun and is not finished. It is absent between two nodes.
	Current *NodeInMaintenance `json:"current,omitempty"`
}

// NodeInMaintenance holds what a node had before its maintenance, and must have again afterwards.
type NodeInMaintenance struct {
	Name         string `json:"name"`         // the node's name in the configuration
	NodeID       string `json:"node_id"`      // the node's ID in the swarm
	Availability string `json:"availability"` // active, pause or drain
	// ReplacedVersion is the Docker version that an installation replaces. It is absent if nothing is installed.
	ReplacedVersion string `json:"replaced_version,omitempty"`
	// IsInstalling is obsolete. It is only set in records and observations that older releases have saved.
	IsInstalling bool     `json:"is_installing,omitempty"`
	Mounts       []string `json:"mounts,omitempty"`     // the mount points below which applications have files
	Services     []string `json:"services,omitempty"`   // the names of the services that must run again
	Containers   []string `json:"containers,omitempty"` // the names of the standalone containers that must run again
}

// NodeInMaintenance returns the node whose maintenance has begun and is not finished, or nil. A node that has since
// been removed from the configuration or from the swarm does not count.
func (s *State) NodeInMaintenance() *NodeInMaintenance {
	if s.Maintenance == nil || s.Maintenance.Current == nil {
		return nil
	}
	current := s.Maintenance.Current
	isListed := s.Swarm == nil || slices.ContainsFunc(s.Swarm.Nodes, func(n SwarmNode) bool { return n.ID == current.NodeID })
	if !isListed || s.Host(current.Name) == nil {
		return nil
	}
	return current
}

// PendingReboots returns the sorted names of the nodes that a maintenance has yet to reboot. That includes the nodes
// whose boot IDs are not known.
func (s *State) PendingReboots() []string {
	if s.Maintenance == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.Maintenance.Boots)), func(name string) bool {
		h := s.Host(name)
		return h == nil || h.HasRebootedSince(s.Maintenance.Boots[name])
	})
}

// UnfinishedMaintenance returns a copy of the recorded maintenance. It returns the zero value if nothing is left to do.
func (s *State) UnfinishedMaintenance() Maintenance {
	current := s.NodeInMaintenance()
	if current == nil && len(s.PendingReboots()) == 0 {
		return Maintenance{}
	}
	unfinished := *s.Maintenance
	unfinished.Boots, unfinished.Current = maps.Clone(unfinished.Boots), current
	return unfinished
}

// IsMaintenanceRunning reports whether the run of an unfinished maintenance holds the cluster's lock.
func (s *State) IsMaintenanceRunning() bool {
	m := s.UnfinishedMaintenance()
	return !m.IsZero() && s.Swarm != nil && s.Swarm.Lock.Alive(s.ObservedAt) && s.Swarm.Lock.Run == m.Run
}

// IsZero reports whether m records no maintenance.
func (m Maintenance) IsZero() bool { return m.Current == nil && len(m.Boots) == 0 }

// HasRebootedSince reports whether the host is known to have another boot ID than the given one.
func (h *Host) HasRebootedSince(bootID string) bool { return h.BootID != "" && h.BootID != bootID }

// InstallPhase is how far the last install command on a host has come.
type InstallPhase string

// These constants are the values of InstallPhase.
const (
	InstallNone      InstallPhase = "" // the host has no record of an installation
	InstallRunning   InstallPhase = "running"
	InstallSucceeded InstallPhase = "succeeded"
	InstallFailed    InstallPhase = "failed" // the command has failed, or was killed
)

// RestartStatus shows how far a host's reboot or installation has come.
type RestartStatus struct {
	BootID  string
	Install InstallPhase
	Attempt string // identifies the run that started the last installation
	Version string // the Docker version that the last installation was asked for
	Output  string // the last lines of a failed installation
}

// InstallDirectory is where a host keeps the command, output and exit status of its last installation.
const InstallDirectory = "/var/lib/requeen/maintenance/install"
