package state

import (
	"encoding/json"
	"time"
)

// Owed lists what earlier runs have left pending for a swarm's applications: health checks that have not passed yet,
// approvals to give up data, and restores that still need a backup.
type Owed struct {
	Debts []Debt `json:"debts,omitempty"` // the pending checks, sorted by name and node
	// GivenUp are the IDs or patterns of the data whose loss was approved with a plan, so that services may start
	// without them. They have the syntax of the -exclude flag.
	GivenUp []string `json:"given_up,omitempty"`
	// Restored are the IDs of the sources that the current run has just restored, which clears their earlier faults.
	// The field is never stored.
	Restored []string `json:"-"`
	// Reverted lists the sources and applications that were restored to a state older than their newest backup, and
	// that have not been backed up since.
	Reverted []RevertedPart `json:"reverted,omitempty"`
}

// PendingWorkInSwarm returns what earlier runs have left pending in an observed swarm. A swarm has no Owed if nothing is
// pending. s must not be nil, because what is pending in an unobserved swarm is unknown.
func PendingWorkInSwarm(s *Swarm) Owed {
	if s.Owed == nil {
		return Owed{}
	}
	return *s.Owed
}

// RevertedPart is a source or an application that was restored from a backup other than the one that a later recovery
// would choose.
type RevertedPart struct {
	ID string `json:"id"` // the ID of the source or application, in the syntax of the -only flag
	// From is the ID of the backup that was restored. It is absent if only single files were restored. It ends in @NODE
	// if that backup stores the restored copy as NAME@NODE.
	From string `json:"from,omitempty"`
	// IsComplete reports that the whole source is known to have been replaced by its copy in the restored backup.
	IsComplete bool `json:"is_complete,omitempty"`
	// OutdatedAt is the time of the backup that a recovery would have chosen, and that the restore has made obsolete.
	// Any later backup contains the restored state.
	OutdatedAt time.Time `json:"outdated_at"`
}

// Debt is a pending check on a service or container that a run has changed. It stays in the state record until the
// service or container is seen running as the run's plan predicted.
type Debt struct {
	// Name is the name of the service or container. It is empty in the entry for the data that a restore has left out.
	Name   string `json:"name"`
	Node   string `json:"node,omitempty"` // Node is the configured name of a container's node. It is empty for a service.
	Action string `json:"action"`         // what the run did: stopped, restarted, started or restored
	Run    string `json:"run,omitempty"`  // the digest of the run's plan
	// Replicas is the number of replicas that must be running for the check to pass. A service that is scaled to fewer
	// needs all of its replicas.
	Replicas int `json:"replicas,omitempty"`
	// AllPlaced reports that the check also requires every replica that is assigned to a node to be running.
	AllPlaced bool `json:"all_placed,omitempty"`
	// MayWait reports that the plan allows the service to wait for a drained node.
	MayWait bool `json:"may_wait,omitempty"`
	// Since is when the run was planned. A task from before this time that has completed counts as stopped by the run,
	// and not as having finished its work.
	Since time.Time `json:"since,omitzero"`
	// MustStay reports that the service must have a running task again, because the run may stop one. A task that exits
	// with status 0 then does not count as having finished its work.
	MustStay bool `json:"must_stay,omitempty"`
	// HasUncheckedData reports that the service's restore could not check on every node whether backed-up data are
	// missing.
	HasUncheckedData bool `json:"has_unchecked_data,omitempty"`
	// Volumes lists the volumes that the service's tasks must use, each with the node that holds it.
	Volumes []NodeVolume `json:"volumes,omitempty"`
	// Faults are the differences between the restored service or container and its backup.
	Faults []Fault `json:"faults,omitempty"`
	// Fault holds the texts of all faults, separated by blank lines.
	Fault string `json:"fault,omitempty"`
	// FaultRuns are the IDs of the tasks, or identify the run of the container, in which a fault of the definition, the
	// image or a mount was found. That fault lasts while one of them is running. The list is absent until they are
	// known.
	FaultRuns []string `json:"fault_runs,omitempty"`
	// IsFaultOfData reports that a fault concerns the restored data. A new task does not clear such a fault; only
	// another restore or an approval does.
	IsFaultOfData bool `json:"is_fault_of_data,omitempty"`
	// MayBeUnhealthy reports that the container may fail its health check, because it already did so before the run.
	MayBeUnhealthy bool `json:"may_be_unhealthy,omitempty"`
}

// These constants are the values of Debt.Action, which records what a run did to a service or container.
const (
	ActionStopped   = "stopped"
	ActionRestarted = "restarted"
	ActionStarted   = "started"
	ActionRestored  = "restored"
)

// NodeVolume identifies a Docker volume on a specific node.
type NodeVolume struct {
	Volume string `json:"volume"` // the volume's name in Docker
	Node   string `json:"node"`   // the node's name in the configuration
}

// FaultTextSeparator separates the texts of the faults in Debt.Fault.
const FaultTextSeparator = "\n\n"

// ID returns the ID by which flags refer to the checked service or container: service.NAME or container.NAME@NODE. It
// returns "restore" for the entry about the data that a restore has left out.
func (d Debt) ID() string {
	switch {
	case d.Name == "":
		return "restore"
	case d.Node != "":
		return ContainerID(d.Name, d.Node)
	}
	return "service." + d.Name
}

// Label returns o as JSON, for use as the value of a swarm label. It returns "" if nothing is pending.
func (o Owed) Label() string {
	if len(o.Debts)+len(o.GivenUp)+len(o.Reverted) == 0 {
		return ""
	}
	text, _ := json.Marshal(o) // strings, numbers and times always encode
	return string(text)
}
