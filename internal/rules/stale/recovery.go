package stale

import (
	"cmp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// recovery compares what a recovery rests on. Once it has begun to replace something, the
// swarm and the disks are as the plan itself made them, and only the machines are
// compared. One that replaces nothing has its effect with its first step: engines that a
// cut step has started may lead already, which is what it is for.
func (c *comparison) recovery() {
	c.machines()
	c.lostBeforeSaved()
	r, f, s := c.plan.Recovery, c.plan.Fingerprint, c.st.Swarm
	mends := r.Rung == document.RungStart || r.Rung == document.RungGrow
	if c.replaced() || mends && (c.done.Steps > 0 || r.Rung == document.RungStart && c.done.Node != "") {
		c.stands()
		return
	}
	c.expired()
	if s != nil && f.SwarmID != "" && s.ID != f.SwarmID {
		c.add(SwarmChanged, "", "The swarm's ID is now %s; it was %s", s.ID, f.SwarmID)
	}
	if r.Rung == document.RungGrow {
		c.swarm()
		return
	}
	if s != nil && len(f.Managers) > 0 && s.Epoch != f.Epoch {
		c.add(SwarmChanged, "", "The swarm was recovered after the plan was made: it is in %s, and was in %s", cluster.EpochName(s.Epoch), cluster.EpochName(f.Epoch))
	}
	if s != nil && !r.Asked {
		if n := state.Leader(s.Nodes); n != nil {
			c.add(SwarmAnswers, "", "%s is the leader now, but there was no leader when the plan was made",
				cmp.Or(n.Hostname, n.ID))
			return
		}
	}
	c.survivors()
	c.rolledBack()
	c.found()
}

// stands tells of a swarm that lives on though the recovery has begun to replace it. To go on
// would take back what people have done there since, so that it may be gone on with for an hour:
// from when it began to replace, for to read the data before that can take longer.
func (c *comparison) stands() {
	until := c.plan.BegunUntil()
	if at := c.done.ReplacedAt; at.Add(document.Expiry).After(until) {
		until = at.Add(document.Expiry)
	}
	switch {
	case c.clusterMade() || !c.plan.Stands(c.st):
	case !c.plan.Recovery.Asked:
		c.add(SwarmAnswers, "", "The swarm that this recovery would replace is up again, with a leader and a quorum")
	case c.st.ObservedAt.After(until):
		c.changes = append(c.changes, Change{Kind: Expired, Remedy: diag.Remedy(diag.PlanExpired),
			Text: "The swarm that this restore would replace is still up, and the restore could be continued only until " + words.Time(until) + "."})
	}
}

// Recovered tells whether what a plan's recovery is for is there: its swarm answers
// under a leader, in the epoch that the recovery opens where it opens one.
func Recovered(p *document.Plan, st *state.State) bool {
	r, s := p.Recovery, st.Swarm
	if r == nil || s == nil || p.SwarmID != "" && s.ID != p.SwarmID {
		return false
	}
	if r.MakesCluster() && s.Epoch != r.ID {
		return false
	}
	return state.Leader(s.Nodes) != nil
}

// survivors compares how far the logs reach. That of the chosen one may have grown in
// its term: until its engine is held, one that still takes itself for the leader writes
// on, and it is the furthest all the more.
func (c *comparison) survivors() {
	for _, was := range c.plan.Fingerprint.Survivors {
		h := c.st.Host(was.Name)
		switch {
		case h == nil || h.SwarmDir.Raft == nil:
			c.add(SurvivorMoved, was.Name, "%s's Raft log can't be read any more", was.Name)
		case was.Name == c.plan.Recovery.Node && h.SwarmDir.Raft.Term == was.Term && h.SwarmDir.Raft.Index > was.Index:
		case h.SwarmDir.Raft.Term != was.Term || h.SwarmDir.Raft.Index != was.Index:
			c.add(SurvivorMoved, was.Name, "%s's Raft log ends in term %d at index %d; it ended in term %d at index %d",
				was.Name, h.SwarmDir.Raft.Term, h.SwarmDir.Raft.Index, was.Term, was.Index)
		}
	}
}

// rolledBack tells of disks that were put back to an older state since a plan was made that starts
// engines: with those that run they would be a quorum without the furthest log. Where those that run
// are one already, the plan starts none of them, and to start the others can only help.
func (c *comparison) rolledBack() {
	if c.plan.Recovery.Rung != document.RungStart {
		return
	}
	runs, quorum := map[string]bool{}, 0
	for _, s := range c.plan.Steps {
		if s.OfRecovery() {
			quorum = s.Margin.Quorum
			for _, name := range append([]string{s.Node}, s.With...) {
				runs[name] = true
			}
		}
	}
	logs := lists.Map(c.st.Hosts, func(h state.Host) *state.RaftReport { return h.SwarmDir.Raft })
	back := cluster.RolledBack(logs)
	var names []string
	starts := false
	for _, h := range c.st.Hosts {
		n := &cluster.Node{Host: h}
		if slices.Contains(back, h.SwarmDir.Raft) && (runs[h.Name] || n.UsesLog() && cluster.Missing(n) == "") {
			names = append(names, h.Name)
			starts = starts || runs[h.Name]
		}
	}
	if starts && len(names) >= quorum {
		c.add(SurvivorMoved, names[0], "The disks of %s now hold an older swarm state. "+
			"If they were started as planned, they could elect a leader without the newer changes", words.List(names))
	}
}

// found tells of a disk that held no swarm's state for the plan, and holds one now: it was
// mounted meanwhile, or was looked for in another place.
func (c *comparison) found() {
	for _, f := range c.plan.Fingerprint.Hosts {
		h := c.st.Host(f.Name)
		if f.MachineID == "" || f.NodeID != "" || f.ClusterID != "" || h == nil || !h.SwarmDir.HasRaft || h.SwarmDir.NodeID == "" {
			continue
		}
		c.add(HostChanged, f.Name, "%s has swarm state in %s, where there was none when the plan was made", f.Name,
			h.SwarmDir.Path)
	}
}

// lostBeforeSaved reports a host that has lost the swarm state of which the plan is still to store a safety copy.
func (c *comparison) lostBeforeSaved() {
	for _, s := range c.plan.Steps {
		h := c.st.Host(s.Node)
		isSeen := h != nil && h.Looked == state.Present && h.SwarmDir.Presence != state.Unknown
		if s.Kind == document.Save && !c.ran(s) && isSeen && !h.SwarmDir.HasRaft {
			c.add(SwarmGone, s.Node, "%s no longer has the swarm state that the plan would save as a safety copy", s.Node)
		}
	}
}

// machines compares the hosts that are still to be touched, by what no step of a
// recovery changes.
func (c *comparison) machines() {
	for _, f := range c.plan.Fingerprint.Hosts {
		touched := false
		for _, s := range c.plan.Steps {
			// Nothing is done on hosts that are only awaited: one that is away then keeps no swarm down.
			touched = touched || s.Kind != document.Await && s.ID > c.done.Steps && (s.Node == f.Name || slices.Contains(s.With, f.Name))
		}
		h := c.st.Host(f.Name)
		switch {
		case f.Absent && h != nil && h.Looked == state.Present && !c.clusterMade():
			c.add(HostBack, f.Name, "%s can be reached again, but the plan treats it as lost", f.Name)
		case !touched:
		case (h == nil || h.Looked != state.Present) && (f.Absent || c.goesWithout(f.Name)):
		case h == nil || h.Looked != state.Present:
			c.add(HostGone, f.Name, "%s can't be checked any more", f.Name)
		case !f.SameMachine(h):
			c.add(HostChanged, f.Name, "%s is the machine %s with the host key %s; it was %s with %s", f.Name,
				strings.TrimSpace(h.MachineID), h.HostKey, f.MachineID, f.HostKey)
		}
	}
}

// clusterMade tells whether the swarm is there that the recovery is for: its new cluster, or the one
// that nodes come back into.
func (c *comparison) clusterMade() bool {
	return c.plan.Recovery.Rung == document.RungGrow || slices.ContainsFunc(c.plan.Steps, func(s document.Step) bool { return s.Kind == document.Init && c.ran(s) })
}

// goesWithout tells whether a recovery can be brought to its end without a host: it only starts engines or has begun
// to replace something, and the host is only to be let back, or to be backed up then. Once
// the swarm was made it has to answer: without it the host may have been its quorum.
func (c *comparison) goesWithout(name string) bool {
	onlyStarts := c.plan.Recovery.Rung == document.RungStart
	return (onlyStarts || c.replaced()) && (c.st.Swarm != nil || !c.clusterMade()) && !slices.ContainsFunc(c.plan.Steps, func(s document.Step) bool {
		onlyWaits := s.Kind == document.Await || onlyStarts && s.Kind == document.AwaitServices && c.st.Swarm != nil
		return !c.ran(s) && (s.Node == name || slices.Contains(s.With, name)) && (s.OfRecovery() || s.RestoresData()) && !onlyWaits && !c.plan.LetsBack(s)
	})
}
