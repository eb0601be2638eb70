package stale

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// ran tells whether a step has come to its end, by the run's journal.
func (c *comparison) ran(s document.Step) bool { return s.ID <= c.done.Steps }

// begun tells whether a step has run or is the one in hand, which may have had its
// effect before it was cut: its outcome is not known yet.
func (c *comparison) begun(s document.Step) bool {
	return c.ran(s) || s.ID == c.done.Steps+1 && (c.done.Steps > 0 || c.done.Node != "") && (s.Node == "" || s.Node == c.done.Node)
}

// any tells whether a step on the shape that was begun fits.
func (c *comparison) any(fits func(document.Step) bool) bool {
	return slices.ContainsFunc(c.plan.Steps, func(s document.Step) bool { return s.Shapes() && c.begun(s) && fits(s) })
}

// demoted tells whether the plan itself took a manager out of the quorum.
func (c *comparison) demoted(id string) bool {
	return c.any(func(s document.Step) bool {
		return s.Kind.Effect() == document.RoleChanges && s.Role() == schema.RoleWorker && s.Entry == id
	})
}

// made tells whether the plan itself made a node a manager: it was promoted, or it is
// what a host has become that joined.
func (c *comparison) made(m *state.SwarmNode) bool {
	return c.any(func(s document.Step) bool {
		if isManager := s.Role() == schema.RoleManager; !isManager || s.Kind.Effect() == document.RoleChanges {
			return isManager && s.Entry == m.ID
		}
		h := c.st.Host(s.Node)
		if h == nil {
			return false
		}
		n := cluster.Node{Host: *h}
		return n.NodeID() == m.ID || h.Looked != state.Present && cluster.SameAddress(h.Address, m)
	})
}

// autolock is what the swarm's auto-lock may be, by the steps that were begun.
func (c *comparison) autolock(is bool) bool {
	want := c.plan.Fingerprint.Autolock
	for _, s := range c.plan.Steps {
		switch {
		case !s.Shapes() || s.Settings == nil || s.Settings.Autolock == nil:
		case c.ran(s):
			want = *s.Settings.Autolock
		case c.begun(s) && is == *s.Settings.Autolock:
			return true
		}
	}
	return is == want
}

// identity of a host in a swarm. A host that has joined has a node ID that no plan
// can know before.
type hostIdentity struct {
	nodeID, clusterID string
	new               bool
}

func (i hostIdentity) fits(n cluster.Node) bool {
	if i.new {
		return n.NodeID() != "" && n.ClusterID() == i.clusterID
	}
	return n.NodeID() == i.nodeID && n.ClusterID() == i.clusterID
}

// identities are what a host may be after the steps that were begun; nil where no
// step on the shape changes it.
func (c *comparison) identities(f document.HostPrint) []hostIdentity {
	is := []hostIdentity{{nodeID: f.NodeID, clusterID: f.ClusterID}}
	changed := false
	for _, s := range c.steps[f.Name] {
		if !s.Shapes() || !c.begun(s) {
			continue
		}
		var next hostIdentity
		switch s.Kind.Effect() {
		case document.NodeLeaves:
		case document.NodeJoins, document.SwarmMade:
			next = hostIdentity{clusterID: c.plan.SwarmID, new: true}
		default:
			continue
		}
		if changed = true; c.ran(s) {
			is = nil
		}
		is = append(is, next)
	}
	if !changed {
		return nil
	}
	return is
}

// needsHost tells whether a step that is still to run does something on a host. What
// changes an entry of the swarm's list does not.
func (c *comparison) needsHost(name string) bool {
	return slices.ContainsFunc(c.steps[name], func(s document.Step) bool {
		isOnHost := !s.Shapes() || s.Kind.Effect() == document.SwarmMade || s.Kind.IsOnHost() || s.BringsBack()
		return isOnHost && !c.ran(s)
	})
}

// entries compares the entries of the steps on the shape that are still to run.
func (c *comparison) entries() {
	if c.st.Swarm == nil {
		return
	}
	now := map[string]*state.SwarmNode{}
	for i := range c.st.Swarm.Nodes {
		now[c.st.Swarm.Nodes[i].ID] = &c.st.Swarm.Nodes[i]
	}
	waiting := map[string]bool{}
	for _, s := range c.plan.Steps {
		if s.Shapes() && s.Entry != "" && !c.ran(s) && (s.Kind.Effect() != document.EntryRemoved || !c.begun(s)) {
			waiting[s.Entry] = true
		}
	}
	for _, f := range c.plan.Fingerprint.Entries {
		name, m := cmp.Or(f.Name, f.NodeID), now[f.NodeID]
		switch {
		case !waiting[f.NodeID]:
		case m == nil:
			c.add(EntryGone, f.Name, "The swarm does not list %s (node %s) any more", name, f.NodeID)
		case f.Down && !m.Lost():
			c.add(EntryBack, f.Name, "%s (node %s) was down and is %s now, but the plan removes it as gone", name, f.NodeID, m.Status)
		}
	}
}

// creation compares what a plan that makes a new swarm rests on: at first that no backup is there, then that swarm.
func (c *comparison) creation() {
	switch {
	case !c.plan.Creates() || c.st.Swarm != nil:
	case c.ran(c.plan.Steps[0]):
		c.add(SwarmGone, "", "No manager of the new swarm answers any more")
	default:
		for _, r := range c.st.Repositories {
			if why := r.WhyNotEmpty(); why != "" && !r.IsReadOnly { // A copy only reads its original's backups.
				c.add(RepositoryGone, "", "%s", why)
			}
		}
	}
}
