package cluster

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// NodeStateName is the state of one node, apart from the cluster's condition.
type NodeStateName string

// The states of a node.
const (
	NodeActive   NodeStateName = "active"   // its engine takes part in the swarm, or tries to
	NodeLocked   NodeStateName = "locked"   // its engine waits for the unlock key
	NodeInactive NodeStateName = "inactive" // its engine knows no swarm, and the disk could not be read
	NodeStopped  NodeStateName = "stopped"  // its engine is down, its state is on the disk
	NodeOrphaned NodeStateName = "orphaned" // its engine runs in no swarm, but the state is on the disk
	NodeDamaged  NodeStateName = "damaged"  // its swarm directory lacks a part, or its engine can't use its raft log
	NodeForeign  NodeStateName = "foreign"  // it belongs to another swarm
	NodeEmpty    NodeStateName = "empty"    // its disk was read and holds no state
	NodeUnknown  NodeStateName = "unknown"  // it could not be looked at
)

// NodeState is what a declared node is found to be, for people to read.
type NodeState struct {
	Name         string        `json:"name"` // in the configuration
	Role         string        `json:"role"` // declared
	Address      string        `json:"address"`
	State        NodeStateName `json:"state"`
	Reason       string        `json:"reason"`
	NodeID       string        `json:"node_id,omitempty"`    // the swarm's
	MatchedBy    string        `json:"matched_by,omitempty"` // node ID, address, hostname; empty without an entry
	Leader       bool          `json:"leader,omitempty"`
	Reachability string        `json:"reachability,omitempty"` // as the swarm's list has it; managers only
	Status       string        `json:"status,omitempty"`       // as the swarm's list has it
	RunningTasks int           `json:"running_tasks"`
	Because      Cause         `json:"-"` // what the reason repeats
}

// Ails reports whether the swarm lists the node and misses anything of it.
func (s NodeState) Ails() bool {
	entry := state.SwarmNode{Status: s.Status, Reachability: s.Reachability, Leader: s.Leader}
	return s.Status != "" && entry.Ails()
}

// Ready reports whether the swarm lists the node as one that it hears from.
func (s NodeState) Ready() bool {
	entry := state.SwarmNode{Status: s.Status}
	return entry.Ready()
}

// NodeStates gives the state of each declared node, sorted by name.
func (ms *Membership) NodeStates() []NodeState {
	list := make([]NodeState, 0, len(ms.Nodes))
	for _, n := range ms.Nodes {
		list = append(list, n.State)
	}
	return list
}

func (ms *Membership) nodeState(n *Node) NodeState {
	s := NodeState{Name: n.Declared.Name, Role: n.Declared.Role, Address: n.Declared.Address, NodeID: n.NodeID(), MatchedBy: n.MatchedBy}
	if m := n.Entry; m != nil {
		s.NodeID, s.Leader, s.Reachability, s.Status, s.RunningTasks = m.ID, m.Leader, m.Reachability, m.Status, m.RunningTasks
	}
	s.State, s.Reason = ms.classifyNode(n)
	s.Because = cmp.Or(n.State.Because, n.Cause(OwnState))
	return s
}

// classifyNode returns a node's state and the reason. It records in the node which observed problem the reason repeats.
func (ms *Membership) classifyNode(n *Node) (NodeStateName, string) {
	h := n.Host
	if h.Looked != state.Present {
		return NodeUnknown, describeUnobservedHost(n)
	}
	if other := ms.foreignSwarmID(n); ms.Identity.ID != "" && other != "" {
		return NodeForeign, "it belongs to the swarm " + other
	}
	if n.AwaitsRaftAdmission() {
		return NodeDamaged, describeUnfinishedPromotion(n)
	}
	if why, of := damage(n); why != "" && n.Elsewhere == nil && (n.Entry == nil || !n.Entry.Reachable()) {
		n.State.Because = n.Cause(of)
		return NodeDamaged, why
	}
	if h.Engine.Answered == state.Present {
		return classifyAnsweringEngine(ms.Observed, n)
	}
	if r := n.Elsewhere; r != nil { // what it holds may be the furthest, so it is not passed over as down
		n.State.Because = n.Cause(HeldElsewhere)
		return NodeUnknown, fmt.Sprintf("recovery %s of cluster %q keeps its engine from starting", r.ID, r.Cluster)
	}
	if h.Service.Stopped() || n.Diagnosis().Crashed { // also between two of systemd's attempts
		name, reason := byDisk(n, NodeStopped, NodeUnknown)
		return name, "Docker is not running; " + reason
	}
	switch h.Service.ActiveState {
	case "":
		return NodeUnknown, cmp.Or(n.repeats(EngineProblem, h.Engine.Problem), "its engine could not be queried")
	case "active":
		if n.unasked() {
			return NodeUnknown, "the engine runs, but requeen can't query it: " + n.repeats(EngineProblem, h.Engine.Problem)
		}
		if h.SwarmDir.Raft != nil && Missing(n) == "" {
			return NodeActive, "Docker runs but does not answer, as happens right after the quorum is lost; " +
				"its raft log was read"
		}
		return NodeUnknown, "Docker runs but does not answer"
	}
	return NodeUnknown, "the Docker service is " + h.Service.ActiveState
}

// unasked tells of an engine that runs where requeen can't ask it, which says nothing of the swarm.
func (n *Node) unasked() bool {
	h := n.Host
	return h.Looked == state.Present && h.Service.Runs() && h.Engine.Answered == state.Unknown && h.Engine.Problem != nil
}

// describeUnobservedHost returns why a host was not observed, and what the swarm reports about its node.
func describeUnobservedHost(n *Node) string {
	reason := "it was not checked"
	if n.Host.Looked == state.Absent {
		reason = cmp.Or(n.repeats(HostProblem, n.Host.Problem), "its host can't be reached")
	} else if n.Declared.Connection.None {
		reason = "no connection is configured"
	}
	if n.Entry != nil {
		reason += "; the swarm reports it as " + cmp.Or(n.Entry.Status, "unknown")
		if n.Entry.Votes() {
			reason += " and " + n.Entry.Reachability
		}
	}
	return reason
}

// ofRPC is what the engine's own parts put before what they tell each other.
var ofRPC = regexp.MustCompile(`rpc error: code = \w+ desc = `)

// inPlain is an engine's message without that.
func inPlain(message string) string { return ofRPC.ReplaceAllString(message, "") }

func classifyAnsweringEngine(st *state.State, n *Node) (NodeStateName, string) {
	e := n.Host.Engine
	switch e.LocalNodeState {
	case "locked":
		return NodeLocked, "Docker waits for the unlock key"
	case "inactive":
		name, reason := byDisk(n, NodeOrphaned, NodeInactive)
		return name, "the engine is in no swarm; " + reason
	case "active", "pending":
		if part := Missing(n); part != "" {
			return NodeDamaged, "Docker runs, but its swarm directory lacks " + part
		}
		if e.Pending() {
			return NodeActive, cmp.Or(inPlain(e.SwarmError), "Docker has not found the swarm yet")
		}
		in := "Docker is in the swarm"
		if n.IsManager() && n.onlyWorks() {
			in += ", as a worker"
		}
		return NodeActive, cmp.Or(inPlain(e.SwarmError), in)
	case "error":
		if IsCertificateInvalid(st, n, 0) && (n.Entry == nil || !n.Entry.Reachable() && (n.IsManager() || !n.Entry.Ready())) {
			name, reason := byDisk(n, NodeOrphaned, NodeUnknown)
			return name, fmt.Sprintf("Docker reports an error: its node certificate %s; %s", DescribeCertificateFault(st, n),
				reason)
		}
		// An engine can be stuck at this word while its manager works.
		if m := n.Entry; m != nil && (m.Reachable() || !m.Votes() && m.Ready()) {
			return NodeActive, "it is working in the swarm, although Docker reports an error"
		}
		reason := "Docker reports an error: " + cmp.Or(inPlain(e.SwarmError), "no reason given")
		if part := Missing(n); part != "" && n.Host.SwarmDir.Presence == state.Present && !n.Host.SwarmDir.Bare() {
			return NodeDamaged, strings.TrimSuffix(reason, ".") + "; its swarm directory lacks " + part
		}
		switch d := n.Diagnosis(); {
		case d.Repair == StartAgain && !IsCertificateInvalid(st, n, 0):
			name, disk := byDisk(n, NodeOrphaned, NodeUnknown)
			return name, strings.TrimSuffix(reason, ".") + ". The cause is gone, but Docker does not retry by itself; " + disk
		case d.Repair == SetAsideFile:
			name, disk := byDisk(n, NodeOrphaned, NodeUnknown)
			return name, strings.TrimSuffix(reason, ".") + ". " + d.DamagedFilePath + " is damaged; " + disk
		}
		switch skew := n.Host.ClockSkew; {
		case skew > MaxSkew:
			reason += "; its clock runs " + words.Span(skew) + " ahead, so a valid certificate can seem to have expired: set the clock first"
		case skew < -MaxSkew:
			reason += "; its clock is " + words.Span(skew) + " behind, so a valid certificate can seem not to be valid yet: set the clock first"
		default:
			reason = strings.TrimSuffix(reason, ".") + ". Fix that, then restart Docker on that host (systemctl restart " +
				n.Unit() + "), because it may not retry by itself"
		}
		return NodeUnknown, reason
	}
	return NodeUnknown, fmt.Sprintf("Docker reports the swarm state %q", e.LocalNodeState)
}

// IsCertificateInvalid reports whether a host's node certificate is invalid now, or expires within the given time. An
// engine that starts with an expired certificate takes part in no swarm, and a join with it fails and erases the swarm
// directory (safety rule 2). It must be expired by both the host's clock and the operator's, because a clock that runs
// ahead should be corrected and cost no certificate. A certificate that is not valid yet by both clocks is invalid too.
func IsCertificateInvalid(st *state.State, n *Node, while time.Duration) bool {
	e := n.Host.SwarmDir.CertificateExpiry
	return !e.IsZero() && e.Before(st.ObservedAt.Add(min(n.Host.ClockSkew, 0)+while)) || isCertificateNotValidYet(st, n)
}

func isCertificateNotValidYet(st *state.State, n *Node) bool {
	return n.Host.SwarmDir.CertificateStart.After(st.ObservedAt.Add(max(n.Host.ClockSkew, 0)))
}

// DescribeCertificateFault returns what is wrong with an invalid certificate, such as "expired at …".
func DescribeCertificateFault(st *state.State, n *Node) string {
	if isCertificateNotValidYet(st, n) {
		return "is not valid before " + words.Time(n.Host.SwarmDir.CertificateStart)
	}
	return "expired at " + words.Time(n.Host.SwarmDir.CertificateExpiry)
}

// byDisk tells by the swarm directory what a node is whose engine says nothing
// of a swarm: whole if all is there, unread if it could not be looked at.
func byDisk(n *Node, whole, unread NodeStateName) (NodeStateName, string) {
	switch n.Host.SwarmDir.Presence {
	case state.Absent:
		return NodeEmpty, "its disk has no swarm directory"
	case state.Present:
		if n.Host.SwarmDir.Bare() {
			return NodeEmpty, "its swarm directory has no swarm state"
		}
		if part := Missing(n); part != "" {
			return NodeDamaged, "its swarm directory lacks " + part
		}
		return whole, "its swarm state is still on the disk"
	}
	return unread, cmp.Or(n.repeats(DiskProblem, n.Host.SwarmDir.Problem), "its disk could not be read")
}

// Missing names what a swarm directory that was read lacks to start from (safety rule
// 28); it is empty where the directory is whole or was not read. Workers have no raft log.
func Missing(n *Node) string {
	d := n.Host.SwarmDir
	if d.Presence != state.Present {
		return ""
	}
	var parts []string
	if d.NodeID == "" {
		parts = append(parts, "the node certificate")
	}
	if !d.HasKey {
		parts = append(parts, "the node key")
	}
	if !d.HasRootCA {
		parts = append(parts, "the root CA")
	}
	if !d.HasRaft && (d.Role == schema.RoleManager || d.Role == "" && n.IsManager()) {
		parts = append(parts, "the raft log")
	}
	return words.List(parts)
}

// ProblemText is what a problem says, "" where there is none.
func ProblemText(p *state.Problem) string {
	if p == nil {
		return ""
	}
	return p.Text
}

// Room for the copy: what the directory takes, two log segments that the
// engine preallocates, a snapshot and some to spare; and the inodes of a few
// hundred files (safety rule 25). Negative numbers say that the file system
// does not count.
const (
	ExtraRoom  = 160 * 1000 * 1000
	freeInodes = 1024
)

// Obstacle is why a manager can't be the one to stop.
type Obstacle struct {
	Code, Text string
	Because    Cause // what of the observation the text repeats
}

// LacksRoom is what the disk of a host lacks for a copy of its swarm directory.
func (n *Node) LacksRoom() Obstacle {
	d := n.Host.SwarmDir
	switch need := d.Bytes + ExtraRoom; {
	case d.FreeBytes >= 0 && d.FreeBytes < need:
		return Obstacle{Code: diag.NoRoom, Text: fmt.Sprintf("has only %s free, but the copy needs %s", words.DecimalSize(d.FreeBytes), words.DecimalSize(need))}
	case d.FreeInode >= 0 && d.FreeInode < freeInodes:
		return Obstacle{Code: diag.NoRoom, Text: fmt.Sprintf("has only %d free inodes, but the copy needs %d", d.FreeInode, freeInodes)}
	}
	return Obstacle{}
}

// LacksRootRoom is what the engine's disk lacks for another swarm directory beside the one that is there.
func (n *Node) LacksRootRoom() Obstacle {
	d := n.Host.SwarmDir
	if free, _ := d.RootRoom(); free >= 0 && free < d.Bytes+ExtraRoom {
		return Obstacle{Code: diag.NoRoom, Text: fmt.Sprintf("has only %s free on Docker's disk, "+
			"but the new state needs %s", words.DecimalSize(free), words.DecimalSize(d.Bytes+ExtraRoom))}
	}
	return Obstacle{}
}

// Unit is what systemd calls the node's engine.
func (n *Node) Unit() string { return n.Host.Service.Name() }

// IsReady tells whether the swarm sees a node's entry as ready, or will by this plan's own
// steps before anything rests on it.
func (n *Node) IsReady() bool { return n.Entry.Ready() || n.Back }

// Fenceable reports whether the host can be kept from taking part in the old swarm.
func (n *Node) Fenceable() bool {
	return n.Doubt == nil && n.Host.Looked == state.Present && n.Host.Service.Unit != ""
}

// Damage says why a manager's state, which is there and has all its parts, is of no use to
// its engine: after a power cut, or where a virtual machine was rolled back. It is empty where
// nothing of the kind is known.
func Damage(n *Node) string {
	why, _ := damage(n)
	return why
}

// damage also tells what the text repeats.
func damage(n *Node) (string, CauseOf) {
	h := n.Host
	if h.Looked != state.Present || !h.SwarmDir.HasRaft || Missing(n) != "" {
		return "", NoCause
	}
	if r := h.SwarmDir.Raft; r != nil && r.Damage != nil && !n.UsesLog() {
		return fmt.Sprintf("its raft log is damaged, and is readable only up to entry %d: %s", r.Index, r.Damage.Problem),
			OwnState
	}
	switch d := n.Diagnosis(); {
	case d.Repair != ReplaceLog:
		return "", NoCause
	case d.Crashed:
		return fmt.Sprintf("the engine can't use its raft log and stops at each start, with the message %q", d.EngineError), LastWords
	default:
		return fmt.Sprintf("Docker can't use its raft log: %q", d.EngineError), OwnState
	}
}

// UsesLog tells whether an engine takes part in the swarm: it has read its log when it started,
// and works on whatever became of the file since.
func (n *Node) UsesLog() bool {
	if e := n.Host.Engine; e.Answered == state.Present {
		return e.InSwarm()
	}
	return n.Host.Service.Runs()
}

// MayStillRun reports whether a node that could not be observed may be alive although its tasks are replaced. A worker
// without a connection comes back by itself, unless it is assumed to be dead.
func MayStillRun(cfg *schema.Config, n *Node) bool {
	return n.Host.Looked == state.Absent ||
		n.Host.Looked == state.Unknown && n.Declared.Connection.None && (n.IsManager() || IsAssumedDead(cfg, n))
}

// InTouch tells whether a living swarm sees a node that can't be reached from here.
func (n *Node) InTouch() bool { return n.Entry != nil && n.Entry.Ready() }
