package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// ConditionName is the state of the cluster as a whole.
type ConditionName string

// The conditions, in the order in which the first that fits is taken (safety rule 26).
const (
	Foreign    ConditionName = "foreign"
	Forked     ConditionName = "forked"
	Split      ConditionName = "split"
	Healthy    ConditionName = "healthy"
	Degraded   ConditionName = "degraded"
	Stalled    ConditionName = "stalled"
	Unknown    ConditionName = "unknown"
	Locked     ConditionName = "locked"
	Leaderless ConditionName = "leaderless"
	Stopped    ConditionName = "stopped"
	Orphaned   ConditionName = "orphaned"
	AbsentAll  ConditionName = "absent"
)

// Condition is the cluster's condition with the reason for the word.
type Condition struct {
	Name   ConditionName `json:"name"`
	Reason string        `json:"reason"`
}

// ConditionOf gives the condition of the cluster: the first that fits in the
// order of the constants. What was not looked at is unknown, never absent.
func ConditionOf(cfg *schema.Config, st *state.State) Condition { return Join(cfg, st).Condition }

func (c *Cluster) findCondition() Condition {
	for _, try := range []func() (ConditionName, string){
		c.foreign, c.forked, c.split, c.led, c.stalled, c.unsure, c.withoutLeader,
	} {
		if name, reason := try(); name != "" {
			return Condition{Name: name, Reason: words.Sentence(reason)}
		}
	}
	return Condition{Name: Unknown, Reason: words.Sentence(c.eachState())}
}

func (c *Cluster) foreign() (ConditionName, string) {
	if p := c.Identity.Problem; p != nil {
		return Foreign, p.Reason
	}
	if c.Identity.Replaces != "" {
		return Foreign, fmt.Sprintf("the hosts are in swarm %s%s, but the backups are from swarm %s", c.Identity.Replaces, BegunWords(c.Observed), c.Identity.ID)
	}
	if s := c.Observed.Swarm; s != nil && c.Identity.ID != "" && s.ID != c.Identity.ID {
		return Foreign, fmt.Sprintf("The running swarm (seen from %s) is %s, not %s", cmp.Or(s.SeenFrom, "a host"), s.ID, c.Identity.ID)
	}
	for _, n := range c.Managers() { // a worker elsewhere says nothing of the swarm
		if n.State.State == NodeForeign {
			return Foreign, fmt.Sprintf("%s belongs to the swarm %s, not to %s", n.Declared.Name, c.otherSwarm(n), c.Identity.ID)
		}
	}
	return "", ""
}

// forked finds a backup whose epoch descends from the epoch of the swarm that
// answers: then this is the old line, and a newer one exists or existed.
func (c *Cluster) forked() (ConditionName, string) {
	list := c.ofNewerLines()
	switch {
	case len(list) == 0:
		return "", ""
	case c.begunAfter(list):
		return Forked, fmt.Sprintf("The swarm has the same ID as in backup %s, but it is a new one%s. That happens when a manager starts without its raft log",
			list[0].Backup.ID, BegunWords(c.Observed))
	}
	return Forked, fmt.Sprintf("The swarm that answers is in %s, but a later recovery began %s (see backup %s)",
		EpochName(c.Observed.Swarm.Epoch), EpochName(list[0].Backup.Epoch), list[0].Backup.ID)
}

// begunAfter tells whether the swarm that answers was begun after backups of it were taken, and lists all
// managers: then it is no old line, and what was before is in the backups alone.
func (c *Cluster) begunAfter(backups []lineage.Candidate) bool {
	for _, one := range backups {
		if !c.Observed.Swarm.CreatedAt.After(one.Backup.TakenAt.Add(MaxSkew)) {
			return false
		}
	}
	return !slices.ContainsFunc(c.Managers(), func(n *Node) bool { return n.Entry == nil })
}

// ofNewerLines are the backups of epochs that descend from that of the swarm that answers, apart from trials.
func (c *Cluster) ofNewerLines() (list []lineage.Candidate) {
	if c.Observed.Swarm == nil {
		return nil
	}
	l, live := c.lineageWithTrials(), c.Observed.Swarm.Epoch
	for _, r := range c.Observed.Repositories {
		for i := range r.Backups {
			b := &r.Backups[i]
			isLater := b.Problem == nil && b.SwarmID == c.Identity.ID && b.Epoch != "" && b.Epoch != live
			if isLater && !c.ranElsewhere(l, b.Epoch) && (b.ParentEpoch == live || slices.Contains(l.Ancestors(b.ParentEpoch), live)) {
				list = append(list, lineage.Candidate{Backup: b, Repository: r.Name})
			}
		}
	}
	return list
}

func (c *Cluster) split() (ConditionName, string) {
	if c.Observed.Swarm == nil || Leaders(c.Voters) < 2 {
		return "", ""
	}
	var list []*Voter
	for _, v := range c.Voters {
		if v.Leader {
			list = append(list, v)
		}
	}
	text := "More than one manager leads: " + words.List(Labels(list))
	if sides := c.sidesWords(); sides != "" {
		text += ". " + sides
	}
	return Split, text
}

// led tells healthy from degraded where a leader was seen.
func (c *Cluster) led() (ConditionName, string) {
	if c.Observed.Swarm == nil || Leaders(c.Voters) != 1 {
		return "", ""
	}
	var leader *Voter
	var gone []string
	for _, v := range c.Voters {
		if v.Leader {
			leader = v
		}
		if !v.Up {
			gone = append(gone, v.Label()+c.whyDown(v))
		}
	}
	var none []string
	for _, n := range c.Managers() {
		if c.VoterOf(n) == nil && len(n.Rivals) == 0 {
			none = append(none, n.Declared.Name)
		}
	}
	if len(none) > 0 {
		gone = append(gone, words.List(none)+words.Plural(len(none), " is not a manager", " are not managers")+" of the swarm")
	}
	gone = append(gone, c.risks()...)
	tally := c.Tally()
	up := fmt.Sprintf("%s leads; %d of %s reachable, quorum %d", leader.Label(), tally.Up,
		words.Count(tally.Managers, "manager is", "managers are"), tally.Needed())
	if len(gone) == 0 {
		return Healthy, up
	}
	return Degraded, up + "; " + strings.Join(gone, "; ")
}

// stalled is for a swarm that has a leader and commits nothing.
func (c *Cluster) stalled() (ConditionName, string) {
	if c.Observed.Stall == nil {
		return "", ""
	}
	return Stalled, ProblemText(c.Observed.SwarmProblem)
}

func (c *Cluster) whyDown(v *Voter) string {
	if v.Node == nil {
		return " is unreachable"
	}
	switch s := v.Node.State; s.State {
	case NodeActive:
		return " can't be reached by the leader, though its engine runs"
	case NodeUnknown:
		return " is unreachable"
	default:
		return " is " + string(s.State)
	}
}

// unsure is for when those managers that could not be looked at could be a
// quorum by themselves, or when an engine that answers leaves it open.
func (c *Cluster) unsure() (ConditionName, string) {
	managers := c.Managers()
	if len(managers) == 0 {
		return Unknown, "No manager is declared"
	}
	open := c.InState(NodeInactive)
	for _, n := range managers {
		if n.State.State == NodeUnknown && !c.SaidDead(n) {
			open = append(open, n.Declared.Name)
		}
		if n.State.State == NodeActive && !leaderless(n) && !n.onlyWorks() {
			open = append(open, n.Declared.Name)
		}
	}
	if len(open) >= state.Majority(len(managers)) {
		return Unknown, c.eachState() + ", so it is not known whether the swarm has a leader"
	}
	return "", ""
}

// onlyWorks tells whether a node that is declared a manager was not promoted yet, as its host
// shows: it knows nothing of a leader.
func (n *Node) onlyWorks() bool {
	d := n.Host.SwarmDir
	return d.Role == schema.RoleWorker && !d.HasRaft && !n.Host.Engine.ControlAvailable
}

// WorkersAlone are the declared managers that are workers of a swarm, where no other one can be looked
// at: the swarm may live on, with managers that are declared wrongly, or not at all.
func (c *Cluster) WorkersAlone() (list []*Node) {
	for _, n := range c.Managers() {
		switch {
		case n.State.State == NodeActive && n.onlyWorks() && !leaderless(n):
			list = append(list, n)
		case n.State.State != NodeUnknown || c.SaidDead(n):
			return nil
		}
	}
	return list
}

// leaderless tells whether a manager's engine says that there is no leader.
func leaderless(n *Node) bool {
	return n.Host.Engine.Pending() || strings.Contains(n.Host.Engine.SwarmError, "does not have a leader")
}

// withoutLeader tells apart the conditions in which no quorum can be there.
func (c *Cluster) withoutLeader() (ConditionName, string) {
	if c.Observed.Swarm != nil {
		return Unknown, "A manager answers, but it knows no leader"
	}
	rest := c.eachState()
	if len(c.InState(NodeLocked)) > 0 {
		return Locked, rest
	}
	if len(c.InState(NodeActive)) > 0 {
		return Leaderless, rest
	}
	if len(c.InState(NodeStopped)) > 0 {
		return Stopped, rest
	}
	if len(c.InState(NodeOrphaned)) > 0 {
		return Orphaned, rest
	}
	if c.Furthest() != nil {
		return Leaderless, rest
	}
	empty, dead := len(c.InState(NodeEmpty)), 0
	for _, n := range c.Managers() {
		if c.SaidDead(n) {
			dead++
		}
	}
	switch {
	case empty == len(c.Managers()):
		return AbsentAll, "No declared manager has a swarm state on its disk"
	case empty > 0 && empty+dead == len(c.Managers()):
		return AbsentAll, "No readable disk has a swarm state, and assume_dead names every other manager: " + rest
	case c.LogsLost() && !slices.ContainsFunc(c.Managers(), HoldsUnread):
		return AbsentAll, "No manager has a state from which a swarm can be made: " + rest
	}
	return "", ""
}

// LogsLost tells whether no manager is left that could be well, and none has a log out of which the
// swarm could be made, as far as they could be read: to wait or to look again brings nothing back.
func (c *Cluster) LogsLost() bool {
	for _, n := range c.Managers() {
		running := n.Host.Engine.InSwarm() // on files that are gone
		if gone := n.State.State == NodeEmpty || n.State.State == NodeDamaged && !running; !gone && !c.SaidDead(n) {
			return false
		}
	}
	return c.Furthest() == nil
}

// SaidDead tells whether a manager can't be reached and the configuration says
// that it is gone for good. A host that shows another key than before is alive
// (safety rule 4). Of one without a connection nobody but the configuration can say it.
func (c *Cluster) SaidDead(n *Node) bool {
	return (outOfReach(n) || n.Declared.Connection.None && n.Host.Looked == state.Unknown) && slices.Contains(c.Rules().AssumeDead, n.Declared.Name)
}

// namedAlive are the managers that the configuration says are gone for good, and that answer.
func (c *Cluster) namedAlive() (names []string) {
	for _, n := range c.Managers() {
		if n.Host.Looked == state.Absent && n.Host.Answers && slices.Contains(c.Rules().AssumeDead, n.Declared.Name) {
			names = append(names, n.Declared.Name)
		}
	}
	return names
}

// outOfReach tells whether nothing answers at a host. One that is slow, or refuses the login,
// is alive.
func outOfReach(n *Node) bool {
	if n.Host.Looked != state.Absent || n.Host.Answers || n.jumpHostFails() {
		return false
	}
	return n.Host.Problem == nil || n.Host.Problem.Code != diag.HostKeyChanged && n.Host.Problem.Code != diag.HostKeyUnknown
}

// jumpHostFails reports whether the way to a host fails, which says nothing of the host.
func (n *Node) jumpHostFails() bool {
	return n.Host.Problem != nil && n.Host.Problem.Code == diag.JumpHostFails
}

// OnlyOutOfReach tells whether the condition is unknown for no other reason than
// that hosts can't be reached, while a log of the swarm could be read: a cluster
// can be forced out of that once somebody takes those hosts for dead. Without a
// log they have to be named in the configuration (safety rule 4).
func (c *Cluster) OnlyOutOfReach() bool {
	for _, n := range c.Managers() {
		switch {
		case n.State.State == NodeUnknown && !outOfReach(n) && !c.SaidDead(n), n.State.State == NodeInactive,
			n.State.State == NodeActive && !leaderless(n) && !n.onlyWorks():
			return false
		}
	}
	return c.Furthest() != nil && c.Observed.Swarm == nil
}

// InState names the declared managers that are in one of the states.
func (c *Cluster) InState(states ...NodeStateName) []string {
	var names []string
	for _, n := range c.Managers() {
		for _, s := range states {
			if n.State.State == s {
				names = append(names, n.Declared.Name)
			}
		}
	}
	return names
}

// eachState says the state of every declared manager with its reason, once for all of which the
// same holds, and why no manager gave an account of the swarm.
func (c *Cluster) eachState() string {
	var all []string
	alike, looked := map[string][]*Node{}, false
	why := ProblemText(c.Observed.SwarmProblem)
	for _, n := range c.Managers() {
		says := n.Says(1)
		if alike[says] == nil {
			all = append(all, says)
		}
		alike[says] = append(alike[says], n)
		looked = looked || n.Host.Looked == state.Present
		if n.Host.Engine.SwarmError == why { // which the node's state says
			why = ""
		}
	}
	for i, says := range all {
		same := alike[says]
		all[i] = Names(same) + " " + same[0].Says(len(same))
	}
	text := strings.Join(all, "; ")
	if looked && why != "" {
		text += "; " + words.Clause(why)
	}
	return text
}

// Briefly is what a node is, in a sentence about more than it. Why a host, its engine or its
// disk can't be looked at stands once beside its remedy: among the hazards or the unmet goals of
// a plan, or the findings of status.
func (n *Node) Briefly() string { return n.Declared.Name + " " + n.Says(1) }

// Says is what Briefly says of a node, in the words for as many as it holds for.
func (n *Node) Says(count int) string {
	h := n.Host
	switch {
	case n.unasked():
		return words.Plural(count, "has an engine that can't be queried", "have engines that can't be queried")
	case n.State.State != NodeUnknown || h.Looked != state.Absent || h.Problem == nil:
		reason := n.State.Reason // which ends with the problem that it repeats
		switch n.State.Because.Of {
		case DiskProblem:
			reason = strings.TrimSuffix(reason, h.SwarmDir.Problem.Text) + "its state could not be read"
		case EngineProblem:
			reason = strings.TrimSuffix(reason, h.Engine.Problem.Text) + "its engine could not be queried"
		}
		return fmt.Sprintf("%s %s (%s)", words.Plural(count, "is", "are"), n.State.State, words.Clause(reason))
	case h.Problem.Code == diag.HostKeyChanged || h.Problem.Code == diag.HostKeyUnknown:
		return words.Plural(count, "has an unknown ssh host key", "have unknown ssh host keys")
	case n.jumpHostFails():
		return words.Plural(count, "is", "are") + " behind a jump host that fails"
	case h.Problem.Code == diag.HostIncomplete:
		return words.Plural(count, "answers, but runs no commands", "answer, but run no commands")
	case h.Answers:
		return words.Plural(count, "answers, but refuses the login", "answer, but refuse the login")
	}
	return "can't be reached"
}
