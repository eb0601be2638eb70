package cluster

import (
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// Quorum describes the managers that vote, and the condition of the swarm that follows from their states.
type Quorum struct {
	Declared *schema.Config
	Observed *state.State
	// Voters are sorted by ID. They come from the swarm's node list if a manager answers, or else from the raft logs
	// and the declared managers.
	Voters    []*Voter
	Condition Condition

	membership *Membership
	recoveries *Recoveries
	logs       *RaftLogs
}

// Tally counts the managers that vote, and those of them that are up.
type Tally struct{ Managers, Up int }

// Needed is the quorum: how many of the managers have to be up.
func (t Tally) Needed() int { return state.Majority(t.Managers) }

// Spare is how many more managers may fail. Below zero there is no quorum.
func (t Tally) Spare() int { return t.Up - t.Needed() }

// Without is the tally after a manager was demoted that was up, or was not.
func (t Tally) Without(up bool) Tally {
	t.Managers--
	if up {
		t.Up--
	}
	return t
}

// Tally counts the voters of the cluster as it was observed.
func (q *Quorum) Tally() Tally { return Tally{len(q.Voters), upCount(q.Voters)} }

// Counted is the tally of a swarm's own list.
func Counted(nodes []state.SwarmNode) Tally {
	up, managers := state.CountManagers(nodes)
	return Tally{managers, up}
}

// Answers tells whether a swarm's own list shows a leader and a quorum.
func Answers(s *state.Swarm) bool {
	t, leads := Tally{}, false
	for i := range s.Nodes {
		n := &s.Nodes[i]
		if !IsVoter(n) {
			continue
		}
		t.Managers++
		leads = leads || n.Leader
		if n.Reachable() {
			t.Up++
		}
	}
	return leads && t.Spare() >= 0
}

// IsCertainlyLost reports whether so many managers are seen to be down or without state that the others are no quorum,
// or a recovery was interrupted before it created its cluster.
func (q *Quorum) IsCertainlyLost() bool {
	certain, voters := 0, 0
	for _, n := range q.membership.Managers() {
		switch s := n.State.State; {
		case s == NodeEmpty, s == NodeDamaged, s == NodeStopped, s == NodeOrphaned,
			s == NodeLocked && IsCertificateInvalid(q.Observed, n, 0):
			certain++
			if q.logs.IsMember(n) {
				voters++
			}
		}
	}
	return q.logs.MemberCount()-voters < q.logs.QuorumSize() || certain == len(q.membership.Managers()) ||
		q.recoveries.NewestInterrupted() != ""
}

// IsSwarmUsable reports whether a manager of this cluster answers, the swarm has one leader, and no backup shows a
// later epoch. Only then may a manager be stopped.
func (q *Quorum) IsSwarmUsable() bool {
	if q.Observed.Swarm == nil || q.membership.Identity.Problem != nil || q.membership.Identity.ID == "" ||
		q.Observed.Swarm.ID != q.membership.Identity.ID {
		return false
	}
	switch q.Condition.Name {
	case Healthy, Degraded:
		return true
	case Foreign: // a host is; the swarm that answers is the right one
		forked, _ := q.checkForked()
		return Leaders(q.Voters) == 1 && forked == ""
	}
	return false
}
