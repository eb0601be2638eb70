package cluster

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// LeftRecovery is a recovery that the hosts say was begun and is not at its end.
type LeftRecovery struct {
	ID     string
	Nodes  []string // on which it has begun, by their names in the configuration
	Held   []string // of these, those whose engines it keeps from starting
	Staged []string // and those on which a prepared directory lies beside the swarm directory
	// Stuck says why it can't be given up, "" where its hosts are as they were before, but
	// for what it holds and laid beside.
	Stuck string
	// Unseen says why that can't be told from the hosts alone; the journal of the run
	// tells it.
	Unseen string
}

// Ends tells whether the hosts alone show that it can be given up.
func (l LeftRecovery) Ends() bool { return l.Stuck == "" && l.Unseen == "" }

// Idle tells whether nothing waits for it, and nothing is kept from anything.
func (l LeftRecovery) Idle() bool { return len(l.Held) == 0 && l.Stuck == "" }

// LeftRecoveries are those of the declared hosts, the oldest first.
func LeftRecoveries(cfg *schema.Config, st *state.State) []LeftRecovery { return Join(cfg, st).Left() }

// Left are the recoveries that were cut and have left something on hosts.
func (c *Cluster) Left() []LeftRecovery {
	byID := map[string]*LeftRecovery{}
	var ids []string
	for _, n := range c.Nodes {
		for _, r := range n.Host.Recoveries {
			if r.Phase == state.RecoveryLifted {
				continue
			}
			l := byID[r.ID]
			if l == nil {
				l = &LeftRecovery{ID: r.ID}
				byID[r.ID] = l
				ids = append(ids, r.ID)
			}
			l.Nodes = append(l.Nodes, n.Declared.Name)
			if r.Held {
				l.Held = append(l.Held, n.Declared.Name)
			}
			if r.Staged != "" {
				l.Staged = append(l.Staged, n.Declared.Name)
			}
		}
	}
	slices.Sort(ids)
	var list []LeftRecovery
	for _, id := range ids {
		l := byID[id]
		if l.Stuck = c.stuck(*l); l.Stuck == "" {
			l.Unseen = c.unseen(*l)
		}
		list = append(list, *l)
	}
	return list
}

// stuck says why a recovery can't be given up. An engine that it holds may start again
// only while no other cluster was made: of the recovery itself, where it is seen to have
// gone no further, or of one that came after it.
func (c *Cluster) stuck(l LeftRecovery) string {
	for _, n := range c.Nodes {
		for _, r := range n.Host.Recoveries {
			switch {
			case r.Idle():
			case r.ID == l.ID && r.Phase == state.RecoveryLifted:
				return fmt.Sprintf("It has already started the engine of %s again", n.Declared.Name)
			case r.ID == l.ID && !r.Untouched():
				return fmt.Sprintf("It has already moved the swarm state of %s aside", n.Declared.Name)
			case r.ID != l.ID && c.outlived(l, r.ID) && (r.Aside != "" || r.Phase == state.RecoverySwapped || r.Phase == state.RecoveryLifted):
				return fmt.Sprintf("Recovery %s may have come after it, and %s may have the state from before", r.ID, words.List(l.Held))
			}
		}
	}
	if s := c.Observed.Swarm; s != nil && s.Epoch != "" && c.outlived(l, s.Epoch) {
		return fmt.Sprintf("The swarm may have been recovered since (epoch %s), and %s may have the state from before", s.Epoch, words.List(l.Held))
	}
	return ""
}

// outlived tells whether a recovery may have made its cluster after another one stopped the
// engines that it holds. It came before where it has let one of them go, where the log of
// one is of its cluster, or where the swarm has one among its managers. Else only the IDs
// tell, which are made of the operators' clocks.
func (c *Cluster) outlived(l LeftRecovery, by string) bool {
	return len(l.Held) > 0 && !LongBefore(by, l.ID) && !slices.ContainsFunc(c.Nodes, func(n *Node) bool {
		dir, v := n.Host.SwarmDir, c.VoterOf(n)
		member := v != nil && v.Entry != nil && v.Entry.Votes() && v.ID == dir.NodeID
		return slices.Contains(l.Held, n.Declared.Name) && (member || n.Phase(by) == state.RecoveryLifted || dir.Raft != nil && dir.Raft.Epoch == by)
	})
}

// LongBefore tells whether a recovery came before another one by their IDs, whatever the
// clocks of those who planned them.
func LongBefore(id, other string) bool {
	return lineage.BegunAt(other).Sub(lineage.BegunAt(id)) > lineage.ClocksApart
}

// unseen names a manager that may have become a new cluster by a recovery that holds
// others. It would be the one on which a directory was prepared.
func (c *Cluster) unseen(l LeftRecovery) string {
	if len(l.Held) == 0 || len(l.Staged) > 0 || c.Observed.Swarm != nil {
		return ""
	}
	for _, n := range c.Managers() {
		if n.Host.Looked != state.Present && !c.SaidDead(n) {
			return fmt.Sprintf("%s can't be checked, and may be running as a new cluster because of it", n.Declared.Name)
		}
	}
	return ""
}

// RecoveredWithout tells whether the swarm was recovered since a manager was in it. Started as
// it lies it could be a second swarm with one ID; it joins the new one instead.
func (c *Cluster) RecoveredWithout(n *Node) bool {
	s := c.Observed.Swarm
	if s == nil {
		return c.LeftBehind()(n)
	}
	epoch, known := n.Epoch()
	return s.Epoch != "" && n.Host.SwarmDir.HasRaft && c.VoterOf(n) == nil && (!known || epoch != s.Epoch)
}

// Swapped tells whether a cut recovery has put its prepared directory in place on
// a host: the state that was there is set aside, so going on asks for no
// permission that the cut plan did not have.
func (c *Cluster) Swapped(n *Node) bool {
	phase := n.Phase(c.Unfinished())
	return phase == state.RecoverySwapped || phase == state.RecoveryLifted
}

// CutInSwap tells whether the recovery that holds a host was cut while it put its prepared directory in
// place: what lies there then may be the old directory, the new one, a part of either or nothing. Where neither
// the prepared directory nor a whole one is left, as on a disk that was replaced, there is nothing to end.
func (n *Node) CutInSwap() bool {
	whole := n.Host.SwarmDir.Presence == state.Present && Missing(n) == ""
	return slices.ContainsFunc(n.Host.Recoveries, func(r state.HostRecovery) bool {
		return r.ID == n.FencedBy() && r.Phase == state.RecoverySwapping && (r.Staged != "" || whole)
	})
}

// FencedBy is the recovery that holds the host's engine, "" if none does.
func (n *Node) FencedBy() string {
	for _, r := range n.Host.Recoveries {
		if r.Held {
			return r.ID
		}
	}
	return ""
}

// Unlifted is a recovery that is not at its end on a host, with the host's name.
// One that is idle there has none to come to.
func (c *Cluster) Unlifted() (id, name string) {
	for _, n := range c.Nodes {
		if id := n.Unlifted(); id != "" {
			return id, n.Declared.Name
		}
	}
	return "", ""
}

// Unlifted is a recovery that is not at its end on the node's host, "" where there is none.
func (n *Node) Unlifted() string {
	for _, r := range n.Host.Recoveries {
		if r.Phase != state.RecoveryLifted && !r.Idle() {
			return r.ID
		}
	}
	return ""
}

// HeldWorker tells whether a cut recovery holds a worker that is not in the swarm.
func (c *Cluster) HeldWorker(n *Node) bool {
	return n.FencedBy() != "" && n.Fenceable() && (n.Entry == nil || !n.Entry.Ready())
}
