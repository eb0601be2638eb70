package state

import (
	"encoding/json"
	"time"
)

// Owed is what requeen still owes the applications of a swarm.
type Owed struct {
	Debts []Debt `json:"debts,omitempty"` // sorted by name and node
	// GivenUp names the data, as -exclude does, without which approved plans have let services start.
	GivenUp []string `json:"given_up,omitempty"`
	// Restored are the IDs of the parts that a run has just restored. That ends the earlier faults
	// of those sources. No label has it.
	Restored []string `json:"-"`
	// Reverted are the parts that were restored to an older state than their newest backup's, and still need a backup.
	Reverted []RevertedPart `json:"reverted,omitempty"`
}

// RevertedPart is a source or an application that was restored from another backup than the one that a recovery uses.
type RevertedPart struct {
	ID string `json:"id"` // as -only names it
	// From is the ID of the restored backup. It is absent if only single files were restored.
	// @NODE follows if that backup has the restored copy as NAME@NODE.
	From string `json:"from,omitempty"`
	// IsComplete reports that all of a source is known to have been replaced by its copy in that backup.
	IsComplete bool `json:"is_complete,omitempty"`
	// OutdatedAt is when the backup was taken that a recovery would have used. Any later backup has the restored state.
	OutdatedAt time.Time `json:"outdated_at"`
}

// Debt is a service or a container that a run has changed, and that has not been as its plan said since.
type Debt struct {
	Name   string `json:"name"`           // of the service or container; empty for the parts that a restore has left out
	Node   string `json:"node,omitempty"` // of a container: its node's name in the configuration
	Action string `json:"action"`         // of the run: stopped, restarted, started or restored
	Run    string `json:"run,omitempty"`  // the digest of the run's plan
	// Replicas is how many have to run, at most all.
	Replicas int `json:"replicas,omitempty"`
	// AllPlaced reports that each replica with a node has to run, too.
	AllPlaced bool `json:"all_placed,omitempty"`
	// MayWait reports that the plan lets it wait for a drained node.
	MayWait bool `json:"may_wait,omitempty"`
	// Since is when the run was planned. An older task that has completed was ended by the run, and has not finished.
	Since time.Time `json:"since,omitzero"`
	// MustStay reports that the run may end a task that ran before. So a task that completes has not finished its work.
	MustStay bool `json:"must_stay,omitempty"`
	// HasUncheckedData reports that its restore could not check whether some data of the backup are missing.
	HasUncheckedData bool `json:"has_unchecked_data,omitempty"`
	// Volumes are those that its tasks have to find, with their nodes.
	Volumes []NodeVolume `json:"volumes,omitempty"`
	// Faults are the ways in which it differs from its backup. Earlier releases have stored only their text.
	Faults []Fault `json:"faults,omitempty"`
	// Fault has the texts of all faults. A fault of its definition, its image or its mounts lasts for as long as one of
	// FaultRuns does, which are the IDs of its tasks, or the start of a container.
	Fault     string   `json:"fault,omitempty"`
	FaultRuns []string `json:"fault_runs,omitempty"` // absent until they are known
	// IsFaultOfData reports that no new task ends the fault, but only another restore or an approval.
	IsFaultOfData bool `json:"is_fault_of_data,omitempty"`
	// MayBeUnhealthy reports that a container's health check did not pass before, either.
	MayBeUnhealthy bool `json:"may_be_unhealthy,omitempty"`
}

// The actions of a Debt.
const (
	DebtStopped   = "stopped"
	DebtRestarted = "restarted"
	DebtStarted   = "started"
	DebtRestored  = "restored"
)

// NodeVolume is a volume of one node.
type NodeVolume struct {
	Volume string `json:"volume"` // its name for the engine
	Node   string `json:"node"`   // the node's name in the configuration
}

// FaultSeparator stands between the faults of one debt.
const FaultSeparator = "\n\n"

// ID returns the name by which flags call the service or container.
func (d Debt) ID() string {
	switch {
	case d.Name == "":
		return "restore"
	case d.Node != "":
		return ContainerID(d.Name, d.Node)
	}
	return "service." + d.Name
}

// Label returns the JSON form, or "" if nothing is owed.
func (o Owed) Label() string {
	if len(o.Debts)+len(o.GivenUp)+len(o.Reverted) == 0 {
		return ""
	}
	text, _ := json.Marshal(o) // of texts, numbers and times: it never fails
	return string(text)
}
