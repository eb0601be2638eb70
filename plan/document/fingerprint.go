package document

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/state"
)

// Fingerprint is what the plan's decisions rest on, and no more: a task that
// moved makes no plan stale, a follower that became the leader does when it is
// the one to stop.
type Fingerprint struct {
	SwarmID          string         `json:"swarm_id,omitempty"`
	Epoch            string         `json:"epoch,omitempty"`
	Autolock         bool           `json:"autolock"`
	RaftIndexAtLeast uint64         `json:"raft_index_at_least,omitempty"`
	Managers         []ManagerPrint `json:"managers"` // sorted by NodeID
	Hosts            []HostPrint    `json:"hosts"`    // of the hosts that steps touch, sorted by Name
	// Entries are those of the swarm's list that steps on the shape change, sorted by
	// NodeID.
	Entries []EntryPrint `json:"entries,omitempty"`
	// Placed are the tasks with mounts on those entries or on no node, as SERVICE@NODE-ID, sorted. It is absent in a plan
	// that changes no node.
	Placed        []string      `json:"placed,omitzero"`
	NewestBackups []BackupPrint `json:"newest_backups"`
	// Managers that a recovery starts from, and those that it fences.
	Survivors []SurvivorPrint `json:"survivors,omitempty"`
}

// ManagerPrint is a voter as it was observed.
type ManagerPrint struct {
	NodeID    string `json:"node_id"`
	Name      string `json:"name,omitempty"` // in the configuration, where it is declared
	Reachable bool   `json:"reachable"`
	// MustNotLead is set for a manager that a step stops as a follower.
	MustNotLead bool `json:"must_not_lead,omitempty"`
}

// HostPrint binds a node to a machine (safety rule 17).
type HostPrint struct {
	Name      string `json:"name"`
	MachineID string `json:"machine_id"`
	HostKey   string `json:"host_key,omitempty"`
	NodeID    string `json:"node_id,omitempty"`
	ClusterID string `json:"cluster_id,omitempty"`
	// Absent is set where a step rests on that the host could not be reached.
	Absent bool `json:"absent,omitempty"`
}

// SameMachine tells whether the host that was looked at is the machine of the plan. A host
// has several keys, and shows each client the one that the client knows; it shows none to a
// requeen that runs on it.
func (f HostPrint) SameMachine(h *state.Host) bool {
	return f.MachineID == h.MachineID && f.SameKey(h)
}

// SameKey tells whether the host shows the key of the plan, or one that it can't be told by.
func (f HostPrint) SameKey(h *state.Host) bool {
	return f.HostKey == h.HostKey || f.HostKey == "" || h.HostKey == "" || slices.Contains(h.HostKeys, f.HostKey)
}

// EntryPrint is an entry of the swarm's list as it was observed.
type EntryPrint struct {
	NodeID string `json:"node_id"`
	Name   string `json:"name,omitempty"` // to call it by
	// Down is set where a step rests on that the swarm saw it down.
	Down bool `json:"down,omitempty"`
}

// BackupPrint is the newest backup that counted for a backup block.
type BackupPrint struct {
	Backup     string    `json:"backup"`
	Repository string    `json:"repository"`
	ID         string    `json:"id,omitempty"` // empty when there was none
	TakenAt    time.Time `json:"taken_at,omitzero"`
	// MaxAgeSeconds and Asked are what a backup that somebody else makes
	// meanwhile is measured by: younger than max_age, or where the backup was
	// asked for, taken after the plan was made.
	MaxAgeSeconds int64 `json:"max_age_seconds"`
	Asked         bool  `json:"asked,omitempty"`
}

// SurvivorPrint is how far a log reached when the plan was made.
type SurvivorPrint struct {
	Name  string `json:"name"`
	Term  uint64 `json:"term"`
	Index uint64 `json:"index"`
}

// PlacedIn returns Placed as it is in a swarm.
func (f *Fingerprint) PlacedIn(swarm *state.Swarm) []string {
	placed, isChanged := []string{}, map[string]bool{"": true}
	for _, e := range f.Entries {
		isChanged[e.NodeID] = true
	}
	for _, a := range swarm.Applications {
		for _, t := range a.Tasks {
			if len(a.Mounts) > 0 && a.Mode == state.ModeReplicated && isChanged[t.NodeID] {
				placed = append(placed, a.Name+"@"+t.NodeID)
			}
		}
	}
	slices.Sort(placed)
	return slices.Compact(placed)
}
