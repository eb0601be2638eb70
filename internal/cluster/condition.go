package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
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
func ConditionOf(cfg *schema.Config, st *state.State) Condition {
	return Join(cfg, st).Quorum.Condition
}

func (q *Quorum) findCondition() Condition {
	for _, try := range []func() (ConditionName, string){
		q.checkForeign, q.checkForked, q.checkSplit, q.checkHealthyOrDegraded, q.checkStalled, q.checkUnknown,
		q.checkWithoutQuorum,
	} {
		if name, reason := try(); name != "" {
			return Condition{Name: name, Reason: words.Sentence(reason)}
		}
	}
	return Condition{Name: Unknown, Reason: words.Sentence(q.describeManagerStates())}
}

func (q *Quorum) checkForeign() (ConditionName, string) {
	if p := q.membership.Identity.Problem; p != nil {
		return Foreign, p.Reason
	}
	if q.membership.Identity.Replaces != "" {
		return Foreign, fmt.Sprintf("the hosts are in swarm %s%s, but the backups are from swarm %s",
			q.membership.Identity.Replaces, BegunWords(q.Observed), q.membership.Identity.ID)
	}
	if s := q.Observed.Swarm; s != nil && q.membership.Identity.ID != "" && s.ID != q.membership.Identity.ID {
		return Foreign, fmt.Sprintf("The running swarm (seen from %s) is %s, not %s", cmp.Or(s.SeenFrom, "a host"), s.ID,
			q.membership.Identity.ID)
	}
	for _, n := range q.membership.Managers() { // a worker elsewhere says nothing of the swarm
		if n.State.State == NodeForeign {
			return Foreign, fmt.Sprintf("%s belongs to the swarm %s, not to %s", n.Declared.Name,
				q.membership.foreignSwarmID(n), q.membership.Identity.ID)
		}
	}
	return "", ""
}

// checkForked looks for a backup whose epoch descends from that of the running swarm. The running swarm is then the old
// branch, and a newer one exists or existed.
func (q *Quorum) checkForked() (ConditionName, string) {
	list := q.recoveries.backupsOfLaterEpochs()
	switch {
	case len(list) == 0:
		return "", ""
	case q.recoveries.wasSwarmCreatedAfter(list):
		return Forked, fmt.Sprintf("The swarm has the same ID as in backup %s, but it is a new one%s. That happens when a manager starts without its raft log",
			list[0].Backup.ID, BegunWords(q.Observed))
	}
	return Forked, fmt.Sprintf("The running swarm is in %s, but a later recovery began %s (see backup %s)",
		EpochName(q.Observed.Swarm.Epoch), EpochName(list[0].Backup.Epoch), list[0].Backup.ID)
}

func (q *Quorum) checkSplit() (ConditionName, string) {
	if q.Observed.Swarm == nil || Leaders(q.Voters) < 2 {
		return "", ""
	}
	var list []*Voter
	for _, v := range q.Voters {
		if v.Leader {
			list = append(list, v)
		}
	}
	text := "More than one manager is a leader: " + words.List(Labels(list))
	if sides := q.describeLeaderGroups(); sides != "" {
		text += ". " + sides
	}
	return Split, text
}

// checkHealthyOrDegraded returns the condition of a swarm with exactly one leader.
func (q *Quorum) checkHealthyOrDegraded() (ConditionName, string) {
	if q.Observed.Swarm == nil || Leaders(q.Voters) != 1 {
		return "", ""
	}
	var leader *Voter
	var gone []string
	for _, v := range q.Voters {
		if v.Leader {
			leader = v
		}
		if !v.Up {
			gone = append(gone, v.Label()+describeDownVoter(v))
		}
	}
	var none []string
	for _, n := range q.membership.Managers() {
		if q.VoterOf(n) == nil && len(n.Rivals) == 0 {
			none = append(none, n.Declared.Name)
		}
	}
	if len(none) > 0 {
		gone = append(gone, words.List(none)+words.Plural(len(none), " is not a manager", " are not managers")+" of the swarm")
	}
	gone = append(gone, q.describeImminentManagerFailures()...)
	tally := q.Tally()
	up := fmt.Sprintf("%s leads; %d of %s reachable, quorum %d", leader.Label(), tally.Up,
		words.Count(tally.Managers, "manager is", "managers are"), tally.Needed())
	if len(gone) == 0 {
		return Healthy, up
	}
	return Degraded, up + "; " + strings.Join(gone, "; ")
}

// checkStalled returns the condition of a swarm that has a leader and commits nothing.
func (q *Quorum) checkStalled() (ConditionName, string) {
	if q.Observed.Stall == nil {
		return "", ""
	}
	return Stalled, ProblemText(q.Observed.SwarmProblem)
}

func describeDownVoter(v *Voter) string {
	if v.Node == nil {
		return " is unreachable"
	}
	switch s := v.Node.State; s.State {
	case NodeActive:
		return " can't be reached by the leader, although Docker is running on it"
	case NodeUnknown:
		return " is unreachable"
	default:
		return " is " + string(s.State)
	}
}

// checkUnknown returns Unknown if the managers that were not observed, or whose engines don't say whether there is a
// leader, could be a quorum by themselves.
func (q *Quorum) checkUnknown() (ConditionName, string) {
	managers := q.membership.Managers()
	if len(managers) == 0 {
		return Unknown, "No manager is declared"
	}
	open := q.membership.ManagersInState(NodeInactive)
	for _, n := range managers {
		if n.State.State == NodeUnknown && !IsAssumedDead(q.Declared, n) {
			open = append(open, n.Declared.Name)
		}
		if n.State.State == NodeActive && !leaderless(n) && !n.onlyWorks() {
			open = append(open, n.Declared.Name)
		}
	}
	if len(open) >= state.Majority(len(managers)) {
		return Unknown, q.describeManagerStates() + ", so it is not known whether the swarm has a leader"
	}
	return "", ""
}

// onlyWorks tells whether a node that is declared a manager was not promoted yet, as its host
// shows: it knows nothing of a leader.
func (n *Node) onlyWorks() bool {
	d := n.Host.SwarmDir
	return d.Role == schema.RoleWorker && !d.HasRaft && !n.Host.Engine.ControlAvailable
}

// ManagersSeenAsWorkers returns the declared managers that are workers of a swarm, provided that no other manager could
// be observed. The swarm may then be alive, with managers that are declared wrongly or not at all.
func (ms *Membership) ManagersSeenAsWorkers() (list []*Node) {
	for _, n := range ms.Managers() {
		switch {
		case n.State.State == NodeActive && n.onlyWorks() && !leaderless(n):
			list = append(list, n)
		case n.State.State != NodeUnknown || IsAssumedDead(ms.Declared, n):
			return nil
		}
	}
	return list
}

// leaderless tells whether a manager's engine says that there is no leader.
func leaderless(n *Node) bool {
	return n.Host.Engine.Pending() || strings.Contains(n.Host.Engine.SwarmError, "does not have a leader")
}

// checkWithoutQuorum distinguishes the conditions in which there can be no quorum.
func (q *Quorum) checkWithoutQuorum() (ConditionName, string) {
	if q.Observed.Swarm != nil {
		return Unknown, "A manager answers, but it reports no leader"
	}
	rest := q.describeManagerStates()
	if len(q.membership.ManagersInState(NodeLocked)) > 0 {
		return Locked, rest
	}
	if len(q.membership.ManagersInState(NodeActive)) > 0 {
		return Leaderless, rest
	}
	if len(q.membership.ManagersInState(NodeStopped)) > 0 {
		return Stopped, rest
	}
	if len(q.membership.ManagersInState(NodeOrphaned)) > 0 {
		return Orphaned, rest
	}
	if q.logs.FurthestManager() != nil {
		return Leaderless, rest
	}
	empty, dead := len(q.membership.ManagersInState(NodeEmpty)), 0
	for _, n := range q.membership.Managers() {
		if IsAssumedDead(q.Declared, n) {
			dead++
		}
	}
	switch {
	case empty == len(q.membership.Managers()):
		return AbsentAll, "No declared manager has a swarm state on its disk"
	case empty > 0 && empty+dead == len(q.membership.Managers()):
		return AbsentAll, "No readable disk has a swarm state, and assume_dead names every other manager: " + rest
	case q.logs.AreAllLost() && !slices.ContainsFunc(q.membership.Managers(), HoldsUnread):
		return AbsentAll, "No manager has a swarm state that can be recovered: " + rest
	}
	return "", ""
}

// IsAssumedDead reports whether a manager can't be reached and assume_dead names it. A host that shows another host key
// than before is alive (safety rule 4). For a node without a connection, the configuration alone decides.
func IsAssumedDead(cfg *schema.Config, n *Node) bool {
	return (outOfReach(n) || n.Declared.Connection.None && n.Host.Looked == state.Unknown) &&
		slices.Contains(RecoveryRules(cfg).AssumeDead, n.Declared.Name)
}

// assumedDeadThatAnswer returns the names of the managers in assume_dead at whose addresses an SSH server answers.
func (ms *Membership) assumedDeadThatAnswer() (names []string) {
	for _, n := range ms.Managers() {
		if n.Host.Looked == state.Absent && n.Host.Answers &&
			slices.Contains(RecoveryRules(ms.Declared).AssumeDead, n.Declared.Name) {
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

// IsBlockedOnlyByUnreachableHosts reports whether the condition is unknown only because hosts can't be reached, while a
// log of the swarm was read. A new cluster can be forced from that log once somebody accepts that those hosts are dead.
// Without a log, the configuration has to name them (safety rule 4).
func (q *Quorum) IsBlockedOnlyByUnreachableHosts() bool {
	for _, n := range q.membership.Managers() {
		switch {
		case n.State.State == NodeUnknown && !outOfReach(n) && !IsAssumedDead(q.Declared, n), n.State.State == NodeInactive,
			n.State.State == NodeActive && !leaderless(n) && !n.onlyWorks():
			return false
		}
	}
	return q.logs.FurthestManager() != nil && q.Observed.Swarm == nil
}

// ManagersInState returns the names of the managers that are in one of the states.
func (ms *Membership) ManagersInState(states ...NodeStateName) []string {
	var names []string
	for _, n := range ms.Managers() {
		for _, s := range states {
			if n.State.State == s {
				names = append(names, n.Declared.Name)
			}
		}
	}
	return names
}

// describeManagerStates returns the state of every manager with its reason, and why no manager has described the swarm.
// Managers with the same text are named together.
func (q *Quorum) describeManagerStates() string {
	var all []string
	alike, looked := map[string][]*Node{}, false
	why := ProblemText(q.Observed.SwarmProblem)
	for _, n := range q.membership.Managers() {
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
