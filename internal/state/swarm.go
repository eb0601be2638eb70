package state

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/sensitive"
	"github.com/requeen/requeen/internal/base/words"
)

// EpochLabel is the label on the swarm's spec that names its epoch: every
// forced or restored cluster opens a new one (safety rule 5). A swarm without
// the label is in the epoch "" (the first).
const EpochLabel = "io.requeen.epoch"

// ParentEpochLabel is the label beside it that names the epoch before, absent for
// the first.
const ParentEpochLabel = "io.requeen.parent-epoch"

// ReplacedEpochsLabel is the label that lists, separated by spaces, the epochs that restores have replaced, and from
// which the swarm does not descend. It is absent if there are none.
const ReplacedEpochsLabel = "io.requeen.replaced-epochs"

// ParseReplacedEpochs returns the epochs in a value of ReplacedEpochsLabel, or nil if there are none.
func ParseReplacedEpochs(label string) []string { return slices.Collect(strings.FieldsSeq(label)) }

// UnlockKeyLabel is the label beside them that names the recovery for which the
// unlock key was made anew, written in the very update that did it, and whether the
// key has reached its place since: "ID rotated", then "ID delivered".
const UnlockKeyLabel = "io.requeen.unlock-key"

// CreatedLabel is the label of a swarm that apply -create has made. Its value is the cluster's name.
const CreatedLabel = "io.requeen.created"

// MovesLabel is the label on an entry of the list of nodes that names the declared
// node which is to leave and to join again under a new ID: what the old entry has is
// the new one's then, and the old one is removed.
const MovesLabel = "io.requeen.moves"

// RebalanceLabel is the label on an entry of the list of nodes that says that the node
// has joined, and that the services which are to be spread over it are not yet.
const RebalanceLabel = "io.requeen.rebalance"

// The words behind the recovery's ID in UnlockKeyLabel.
const (
	KeyRotated   = " rotated"
	KeyDelivered = " delivered"
)

// Swarm is the swarm as one manager's API tells it.
type Swarm struct {
	ID        string    `json:"id"`
	CreatedAt time.Time `json:"created_at"`
	Epoch     string    `json:"epoch,omitempty"`
	// ParentEpoch is the epoch that Epoch was opened after, "" for the first.
	ParentEpoch string `json:"parent_epoch,omitempty"`
	// ReplacedEpochs are the epochs that restores have replaced, and from which Epoch does not descend.
	ReplacedEpochs []string `json:"replaced_epochs,omitempty"`
	SeenFrom       string   `json:"seen_from"` // the node's name in the configuration
	Autolock       bool     `json:"autolock"`
	// UnlockKeyKnown tells that a live manager gave the unlock key when asked;
	// the key itself is never kept in a State.
	UnlockKeyKnown bool `json:"unlock_key_known,omitempty"`
	// KeyUndelivered is the recovery that made the unlock key anew and was cut
	// before the key had reached its place, "" where none was.
	KeyUndelivered string `json:"key_undelivered,omitempty"`
	// CreatedAs is the name of the cluster for which apply -create has made the swarm, "" for any other swarm.
	CreatedAs string `json:"created_as,omitempty"`
	// Lock is the cluster's lock, nil where no run holds it. One whose holder has died
	// stays until the next run takes it over: the time in it tells.
	Lock *Lock `json:"lock,omitempty"`
	// Restores are the restores of data that are not at their end, sorted by ID.
	Restores []RestoreRecord `json:"restores,omitempty"`
	// Record describes the state record, from which Owed and Homes come.
	Record RecordInfo `json:"record,omitzero"`
	// RecordLabels are the labels that package statemgr reads.
	RecordLabels map[string]string `json:"-"`
	// Owed is what requeen still owes the applications, absent for nothing.
	Owed *Owed `json:"owed,omitempty"`
	// Homes are the recorded homes of the services' data, sorted by service and ID.
	Homes []DataHome `json:"homes,omitempty"`
	// Move is the record of the last cut-over, absent where there was none.
	Move *Move `json:"move,omitempty"`
	// VersionIndex is the highest object version seen: a lower bound of the
	// raft index at the time of the look.
	VersionIndex uint64 `json:"version_index"`
	// LastingIndex is that of the objects which only people remove: the swarm removes tasks by itself.
	LastingIndex uint64      `json:"lasting_index,omitempty"`
	Nodes        []SwarmNode `json:"nodes"` // sorted by ID
	Objects      Objects     `json:"objects"`

	// Services are the scales of all services, sorted by Name. An older observation has only those that data sources
	// name or a run has marked, and nil for none.
	Services []ServiceScale `json:"services,omitzero"`

	// Applications are all services, sorted by Name.
	Applications []Application `json:"applications,omitempty"`
	// Settings are the swarm's spec and what was fixed when it was made; nil
	// where a recorded state does not tell them.
	Settings *SwarmSettings `json:"settings,omitempty"`
	// RootCASHA256 is the digest of the root CA that the swarm's nodes trust, as
	// RootCADigest gives it; empty where it is not known.
	RootCASHA256 string `json:"root_ca_sha256,omitempty"`
	// RootRotating tells that a rotation of the swarm's CA is under way.
	RootRotating bool `json:"root_rotating,omitempty"`
}

// SwarmSettings are a swarm's settings as GET /swarm tells them, with the
// engine's defaults filled in. Durations are in nanoseconds in JSON.
type SwarmSettings struct {
	TaskHistoryLimit           int64         `json:"task_history_limit"`
	CertExpiry                 time.Duration `json:"cert_expiry"`
	SnapshotInterval           uint64        `json:"snapshot_interval"`
	LogEntriesForSlowFollowers uint64        `json:"log_entries_for_slow_followers"`
	HeartbeatTick              int           `json:"heartbeat_tick"`
	ElectionTick               int           `json:"election_tick"`
	DispatcherHeartbeat        time.Duration `json:"dispatcher_heartbeat"`
	// Fixed when the swarm was made.
	DataPathPort              uint32   `json:"data_path_port,omitempty"`
	DefaultAddrPool           []string `json:"default_addr_pool,omitempty"` // networks in CIDR form
	DefaultAddrPoolMaskLength uint32   `json:"default_addr_pool_mask_length,omitempty"`
}

// DefaultSwarmSettings returns those of a new swarm, which are the same on 20.10 and 28.x.
func DefaultSwarmSettings() *SwarmSettings {
	return &SwarmSettings{TaskHistoryLimit: 5, CertExpiry: 90 * 24 * time.Hour, SnapshotInterval: 10000, LogEntriesForSlowFollowers: 500,
		HeartbeatTick: 1, ElectionTick: 10, DispatcherHeartbeat: 5 * time.Second, DataPathPort: 4789}
}

// SwarmChange is what the swarm's spec is to have; nil stays as it is.
type SwarmChange struct {
	Autolock                   *bool          `json:"autolock,omitempty"`
	TaskHistoryLimit           *int64         `json:"task_history_limit,omitempty"`
	CertExpiry                 *time.Duration `json:"cert_expiry_ns,omitempty"`
	SnapshotInterval           *uint64        `json:"snapshot_interval,omitempty"`
	LogEntriesForSlowFollowers *uint64        `json:"log_entries_for_slow_followers,omitempty"`
	HeartbeatTick              *int           `json:"heartbeat_tick,omitempty"`
	ElectionTick               *int           `json:"election_tick,omitempty"`
	DispatcherHeartbeat        *time.Duration `json:"dispatcher_heartbeat_ns,omitempty"`
}

// The roles of a node, in the engine's words and in those of the configuration.
const (
	RoleManager = "manager"
	RoleWorker  = "worker"
)

// AvailabilityDrain is that of a node which gives up its tasks, in the engine's words and in those of the configuration.
const AvailabilityDrain = "drain"

// HiddenLabel stands for the value of a label that a file does not tell.
const HiddenLabel = sensitive.Mask

// SwarmNode is an entry in the swarm's list of nodes.
type SwarmNode struct {
	ID            string            `json:"id"`
	Hostname      string            `json:"hostname"`
	Role          string            `json:"role"`         // manager, worker (desired)
	Availability  string            `json:"availability"` // active, pause, drain
	Status        string            `json:"status"`       // ready, down, unknown, disconnected
	Addr          string            `json:"addr"`         // as the dispatcher sees it
	ManagerAddr   string            `json:"manager_addr,omitempty"`
	Reachability  string            `json:"reachability,omitempty"` // reachable, unreachable, unknown; managers only
	Leader        bool              `json:"leader,omitempty"`
	EngineVersion string            `json:"engine_version,omitempty"`
	Labels        map[string]string `json:"labels,omitempty"`
	// HiddenLabels are digests of the labels that hold a password or a key, whose values no file tells.
	HiddenLabels map[string]string `json:"hidden_labels,omitempty"`
	RunningTasks int               `json:"running_tasks"`
	// Description is absent in an observation by an older release.
	Description *NodeDescription `json:"description,omitempty"`
	// OldCertificate: the swarm's CA is being rotated, and the node's certificate is not from the new one yet.
	OldCertificate bool `json:"old_certificate,omitempty"`
	// ChangedAt is when the entry was last changed, by a manager's clock: a node that
	// is down has been so since then at the latest. Zero where it was not told.
	ChangedAt time.Time `json:"changed_at,omitzero"`
}

// Votes reports whether the node counts for the quorum, whatever role it is to have.
func (n *SwarmNode) Votes() bool { return n.Leader || n.Reachability != "" || n.ManagerAddr != "" }

// Reachable reports whether the other managers reach the node's manager. Until another one is
// elected they list a leader that died as one that leads and can't be reached.
func (n *SwarmNode) Reachable() bool { return n.Reachability == "reachable" }

// Ready reports whether the managers hear from the node.
func (n *SwarmNode) Ready() bool { return n.Status == "ready" }

// Down reports whether the managers have given the node up. One that is neither ready nor down
// is not judged yet.
func (n *SwarmNode) Down() bool { return n.Status == "down" }

// Unheard reports whether the managers have not heard from the node yet, and have not given it up.
func (n *SwarmNode) Unheard() bool { return n.Status == "" || n.Status == "unknown" }

// Drained reports whether the node is to give up its tasks.
func (n *SwarmNode) Drained() bool { return n.Availability == AvailabilityDrain }

// TakesTasks reports whether the swarm starts tasks on the node.
func (n *SwarmNode) TakesTasks() bool {
	return !n.Down() && (n.Availability == "" || n.Availability == "active")
}

// Manages reports whether the node works as a manager: the others reach it, and it gets tasks.
func (n *SwarmNode) Manages() bool { return n.Leader || n.Reachable() && n.Ready() }

// SameMachine reports whether two entries are of one machine by their addresses. The leader sees itself at
// 0.0.0.0, which tells nothing.
func (n *SwarmNode) SameMachine(o *SwarmNode) bool {
	return n.ManagerAddr != "" && n.ManagerAddr == o.ManagerAddr || n.Addr != "" && n.Addr != "0.0.0.0" && n.Addr == o.Addr
}

// Lost reports whether the swarm sees nothing of the node.
func (n *SwarmNode) Lost() bool { return !n.Ready() && !n.Leader && !n.Reachable() }

// Ails reports whether the swarm misses anything of the node: its tasks, or its vote.
func (n *SwarmNode) Ails() bool { return !n.Ready() || n.Votes() && !n.Reachable() }

// FindSwarmNode returns the swarm's entry for a node ID, or nil if there is none.
func (s *State) FindSwarmNode(nodeID string) *SwarmNode {
	if s.Swarm == nil || nodeID == "" {
		return nil
	}
	return lists.FindPointer(s.Swarm.Nodes, func(n *SwarmNode) bool { return n.ID == nodeID })
}

// Leader is the node that leads, nil where none does.
func Leader(nodes []SwarmNode) *SwarmNode {
	return lists.FindPointer(nodes, func(n *SwarmNode) bool { return n.Leader })
}

// CountManagers counts the nodes that vote, and those of them that the others reach.
func CountManagers(nodes []SwarmNode) (reachable, managers int) {
	for i := range nodes {
		if nodes[i].Votes() {
			managers++
		}
		if nodes[i].Reachable() {
			reachable++
		}
	}
	return reachable, managers
}

// Objects counts what a swarm holds.
type Objects struct {
	Nodes    int `json:"nodes"`
	Services int `json:"services"`
	Networks int `json:"networks"`
	Secrets  int `json:"secrets"`
	Configs  int `json:"configs"`
	Tasks    int `json:"tasks"`
}

// Held says what was put into the swarm: "2 services, 1 secret, 0 configs".
func (o Objects) Held() string {
	return fmt.Sprintf("%s, %s, %s", words.Count(o.Services, "service", "services"), words.Count(o.Secrets, "secret", "secrets"), words.Count(o.Configs, "config", "configs"))
}

// All is Held with the nodes and networks.
func (o Objects) All() string {
	return fmt.Sprintf("%s, %s, %s", words.Count(o.Nodes, "node", "nodes"), o.Held(), words.Count(o.Networks, "network", "networks"))
}

// Account is what one manager says of the swarm that it is in: whom it follows, and
// in which epoch.
type Account struct {
	Leader      string `json:"leader"` // the swarm's ID of the node that leads
	Epoch       string `json:"epoch,omitempty"`
	ParentEpoch string `json:"parent_epoch,omitempty"`
	// ReplacedEpochs are the epochs that restores have replaced, and from which Epoch does not descend.
	ReplacedEpochs []string `json:"replaced_epochs,omitempty"`
}

// Majority of so many managers is the quorum.
func Majority(managers int) int { return managers/2 + 1 }
