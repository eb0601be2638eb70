package stale

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// ChangeKind says what is not as it was when the plan was made.
type ChangeKind string

// The kinds of changes. All but AlreadyDone make a plan stale.
const (
	SwarmGone      ChangeKind = "swarm-gone"      // no manager answers any more
	SwarmChanged   ChangeKind = "swarm-changed"   // its ID, epoch or auto-lock
	HistoryBack    ChangeKind = "history-back"    // no longer reported: a removed object looked the same
	VotersChanged  ChangeKind = "voters-changed"  // a manager came or went
	ManagerLost    ChangeKind = "manager-lost"    // a manager that was reachable is not
	LeaderMoved    ChangeKind = "leader-moved"    // to a manager that a step stops as a follower
	HostChanged    ChangeKind = "host-changed"    // a node is another machine, or its state another's
	HostGone       ChangeKind = "host-gone"       // a step's host can't be looked at
	RunGone        ChangeKind = "run-gone"        // the interrupted run whose copy a step stores is gone
	RunBegun       ChangeKind = "run-begun"       // a run is in progress on another host
	RepositoryGone ChangeKind = "repository-gone" // a step's repository can't be looked at
	SwarmAnswers   ChangeKind = "swarm-answers"   // a leader is there, where there was none to recover from
	SurvivorMoved  ChangeKind = "survivor-moved"  // a survivor's log ends elsewhere, or can't be read any more
	Expired        ChangeKind = "expired"         // the plan destroys, and is too old to be begun
	EntryGone      ChangeKind = "entry-gone"      // the swarm does not list a node any more that a step is on
	EntryBack      ChangeKind = "entry-back"      // a node is seen again that a step removes as lost
	BackupNeeded   ChangeKind = "backup-needed"   // a backup that a step removes is the newest verified one now, or there is none
	HostBack       ChangeKind = "host-back"       // a host can be reached again whose node a step removes as dead
	ServicesMoved  ChangeKind = "services-moved"  // a service with mounts is not where the plan's forecast has it
	ServicesBack   ChangeKind = "services-back"   // services run again that a restore of data keeps from it
	// ConfigurationChanged: a command of the plan failed, and the configuration is
	// another one since.
	ConfigurationChanged ChangeKind = "configuration-changed"
	// EffectsChanged: a new plan of the same request does something that the saved one did not show.
	EffectsChanged ChangeKind = "effects-changed"
	// Superseded: another configuration has been applied since the plan was made.
	Superseded ChangeKind = "superseded"

	AlreadyDone ChangeKind = "already-done" // somebody else made the backup: its steps are skipped
)

// Change is one thing that is not as it was when the plan was made.
type Change struct {
	Kind   ChangeKind `json:"kind"`
	Node   string     `json:"node,omitempty"`
	Backup string     `json:"backup,omitempty"`
	// Steps are the IDs that AlreadyDone leaves nothing to do for. What starts
	// or unlocks a manager that a cut run left is never among them.
	Steps  []int  `json:"steps,omitempty"`
	Text   string `json:"text"`
	Remedy string `json:"remedy"`
}

// Done is how far a run of the plan has come, by its journal; the zero value is
// for a plan of which nothing ran.
type Done struct {
	Steps int // the ID of the last step whose outcome is known
	// Node is the node whose own stop and start are under way: that it can't
	// be reached, and that no manager answers where it is the only one, is the
	// plan's doing.
	Node string
	// Replaced tells that something was begun which the plan replaces or destroys
	// (Plan.Replaced), or that a try is at work which began it in time.
	Replaced bool
	// ReplacedAt is when the first of that was begun; zero where that is not known.
	ReplacedAt time.Time
}

// Changes tells what has changed since a plan was made, of what its decisions
// rest on. Changes of the kind AlreadyDone make no plan stale.
func Changes(p *document.Plan, st *state.State, done Done) []Change {
	c := &comparison{plan: p, st: st, done: done, steps: map[string][]document.Step{}}
	for _, s := range p.Steps {
		c.steps[s.Node] = append(c.steps[s.Node], s)
	}
	if p.Recovery != nil {
		c.recovery()
		return c.changes
	}
	c.expired()
	c.creation()
	c.swarm()
	c.voters()
	c.entries()
	c.hosts()
	c.runs()
	c.backups()
	c.prunes()
	return c.changes
}

// Is tells whether any of the changes makes a plan stale.
func Is(changes []Change) bool {
	return slices.ContainsFunc(changes, func(c Change) bool { return c.Kind != AlreadyDone })
}

// comparison is one run of Changes.
type comparison struct {
	plan    *document.Plan
	st      *state.State
	done    Done
	changes []Change
	steps   map[string][]document.Step // by node
}

func (c *comparison) add(kind ChangeKind, node, format string, args ...any) {
	c.changes = append(c.changes, Change{Kind: kind, Node: node, Text: words.Sentence(fmt.Sprintf(format, args...)), Remedy: diag.Remedy(diag.PlanStale)})
}

// replaced tells whether the plan has begun to replace or destroy something: that is
// finished whatever the hour.
func (c *comparison) replaced() bool {
	return c.done.Replaced || slices.ContainsFunc(c.plan.Steps, func(s document.Step) bool { return s.ID <= c.done.Steps && s.Replaces() })
}

// expired tells of a plan that is too old to be begun.
func (c *comparison) expired() {
	until := c.plan.BegunUntil()
	if until.IsZero() || !c.st.ObservedAt.After(until) || c.replaced() {
		return
	}
	c.changes = append(c.changes, Change{Kind: Expired, Remedy: diag.Remedy(diag.PlanExpired),
		Text: "The plan replaces, deletes or restores something, so it expired at " + words.Time(until) + "."})
}

// swarm compares the swarm as a whole.
func (c *comparison) swarm() {
	f, s := c.plan.Fingerprint, c.st.Swarm
	if len(f.Managers) == 0 {
		if s != nil && f.SwarmID != "" && s.ID != f.SwarmID {
			c.add(SwarmChanged, "", "The swarm's ID is now %s; it was %s", s.ID, f.SwarmID)
		}
		return // the plan was made without a swarm that answers
	}
	if s == nil {
		if len(f.Managers) > 1 || c.done.Node == "" || f.Managers[0].Name != c.done.Node {
			c.add(SwarmGone, "", "No manager of the swarm answers any more")
		}
		return
	}
	if s.ID != f.SwarmID {
		c.add(SwarmChanged, "", "The swarm's ID is now %s; it was %s", s.ID, f.SwarmID)
	}
	if s.Epoch != f.Epoch {
		c.add(SwarmChanged, "", "The swarm was recovered after the plan was made: it is in %s, and was in %s", cluster.EpochName(s.Epoch), cluster.EpochName(f.Epoch))
	}
	if !c.autolock(s.Autolock) {
		c.add(SwarmChanged, "", "Auto-lock is %s; it was %s", words.OnOff(s.Autolock), words.OnOff(f.Autolock))
	}
}

// voters compares who counts for the quorum, who is reachable and who leads. A
// manager that came back makes nothing stale.
func (c *comparison) voters() {
	f, s := c.plan.Fingerprint, c.st.Swarm
	if s == nil || len(f.Managers) == 0 {
		return
	}
	now := map[string]*state.SwarmNode{}
	for i := range s.Nodes {
		if m := &s.Nodes[i]; cluster.IsVoter(m) {
			now[m.ID] = m
		}
	}
	was := map[string]bool{}
	for _, m := range f.Managers {
		was[m.NodeID] = true
		name, own := cmp.Or(m.Name, m.NodeID), m.Name != "" && m.Name == c.done.Node
		v := now[m.NodeID]
		switch {
		case c.demoted(m.NodeID):
		case v == nil:
			c.add(VotersChanged, m.Name, "%s is no longer a manager", name)
		case own:
		case m.Reachable && !v.Reachable():
			c.add(ManagerLost, m.Name, "Manager %s can't be reached any more", name)
		}
		if v != nil && v.Leader && m.MustNotLead && len(f.Managers) > 1 && c.willStop(m.NodeID) {
			c.add(LeaderMoved, m.Name, "%s is the leader now, but the plan stops it as a follower", name)
		}
	}
	for i := range s.Nodes {
		if m := &s.Nodes[i]; now[m.ID] != nil && !was[m.ID] && !c.made(m) {
			c.add(VotersChanged, "", "%s (%s) is a manager now", cmp.Or(m.Hostname, m.ID), m.ID)
		}
	}
}

// willStop tells whether a step that stops the node is still to run.
func (c *comparison) willStop(nodeID string) bool {
	for _, s := range c.plan.Steps {
		if s.Kind == document.Stop && s.NodeID == nodeID && s.ID > c.done.Steps {
			return true
		}
	}
	return false
}

// hosts compares the machines of the steps that are still to run.
func (c *comparison) hosts() {
	for _, f := range c.plan.Fingerprint.Hosts {
		if !c.willTouch(f.Name) {
			continue
		}
		h := c.st.Host(f.Name)
		switch gone := h == nil || h.Looked != state.Present; {
		case f.Absent && !gone:
			c.add(HostBack, f.Name, "%s can be reached again, but the plan removes it as dead", f.Name)
			continue
		case gone && c.needsHost(f.Name):
			c.add(HostGone, f.Name, "%s can't be checked any more", f.Name)
			continue
		case gone:
			continue
		}
		n := cluster.Node{Host: *h}
		may := c.identities(f)
		if !f.SameKey(h) {
			c.add(HostChanged, f.Name, "%s has the host key %s; it had %s", f.Name, h.HostKey, f.HostKey)
		}
		for _, pair := range []struct {
			what, is, was string
			inSwarm       bool // which it may be in under other IDs
		}{
			{"machine", h.MachineID, f.MachineID, false},
			{"node ID", n.NodeID(), f.NodeID, true},
			{"swarm", n.ClusterID(), f.ClusterID, true},
		} {
			unread := pair.is == "" && pair.inSwarm && f.Name == c.done.Node
			if pair.inSwarm && slices.ContainsFunc(may, func(i hostIdentity) bool { return i.fits(n) }) {
				continue
			}
			if pair.is != pair.was && !unread {
				c.add(HostChanged, f.Name, "%s has the %s %s; it had %s", f.Name, pair.what, cmp.Or(pair.is, "(none)"), cmp.Or(pair.was, "(none)"))
			}
		}
	}
}

func (c *comparison) willTouch(name string) bool {
	return slices.ContainsFunc(c.steps[name], func(s document.Step) bool { return s.ID > c.done.Steps })
}

// runs looks for the interrupted runs whose copies the plan stores, and for a run that has begun. The other steps for an
// interrupted run have nothing left to do once it is gone, as after the backup that precedes a rollback.
func (c *comparison) runs() {
	for _, s := range c.plan.Steps {
		needsCopy := s.Run != "" && s.Kind == document.Verify && s.ID > c.done.Steps
		if needsCopy && s.Node != c.done.Node && !c.hasRun(s.Node, s.Run) {
			c.add(RunGone, s.Node, "The interrupted run %s is no longer on %s", s.Run, s.Node)
		}
	}
	if len(c.plan.Steps) == 0 {
		return
	}
	for _, h := range c.st.Hosts {
		for _, r := range h.Runs {
			if r.Cluster == c.plan.Cluster && r.UnitActive && h.Name != c.done.Node {
				c.add(RunBegun, h.Name, "Run %s is in progress on %s", r.ID, h.Name)
			}
		}
	}
}

func (c *comparison) hasRun(name, id string) bool {
	h := c.st.Host(name)
	if h == nil || h.Looked != state.Present {
		return true // hosts() tells of that
	}
	return slices.ContainsFunc(h.Runs, func(r state.HostRun) bool { return r.ID == id })
}

// backups finds what somebody else made meanwhile, of the backups of which no
// step has run.
func (c *comparison) backups() {
	var seen []string
	for _, s := range c.plan.Steps {
		if s.Backup == "" || !leadsTo(s, s.Backup) || slices.Contains(seen, s.Backup) {
			continue
		}
		seen = append(seen, s.Backup)
		r := c.st.Repository(s.Repository)
		switch {
		case s.ID <= c.done.Steps || s.Node == c.done.Node:
		case Satisfied(c.plan, c.st, s.Backup):
			c.changes = append(c.changes, Change{Kind: AlreadyDone, Backup: s.Backup, Steps: c.stepsTo(s.Backup),
				Text:   fmt.Sprintf("Someone else has made backup %q in the meantime. Its steps are skipped.", s.Backup),
				Remedy: "There is nothing to do."})
		case s.Repository != "" && (r == nil || r.Looked != state.Present):
			c.changes = append(c.changes, Change{Kind: RepositoryGone, Backup: s.Backup, Remedy: diag.Remedy(diag.PlanStale),
				Text: fmt.Sprintf("Repository %q can't be read any more.", s.Repository)})
		}
	}
}

// leadsTo tells whether a step is for nothing but a backup.
func leadsTo(s document.Step, backup string) bool {
	return s.Backup == backup && s.Kind != document.CleanUp && !s.OnRepository() && !s.Schedules() && (s.Run == "" || s.Kind == document.Verify)
}

func (c *comparison) stepsTo(backup string) []int {
	var ids []int
	for _, s := range c.plan.Steps {
		if leadsTo(s, backup) {
			ids = append(ids, s.ID)
		}
	}
	return ids
}

// Satisfied tells whether a due backup has been made since the plan was: one
// that counts and was not there then is in its repository, younger than
// max_age, or where the backup was asked for, taken after the plan was made. For the
// data that the plan would read, see readsAll.
func Satisfied(p *document.Plan, st *state.State, backup string) bool {
	for _, f := range p.Fingerprint.NewestBackups {
		if f.Backup != backup {
			continue
		}
		r := st.Repository(f.Repository)
		if r == nil || r.Looked != state.Present {
			return false
		}
		m := cluster.Measure{Cluster: p.Cluster, Block: backup, SwarmID: p.SwarmID, Epoch: p.Epoch, EpochKnown: len(p.Fingerprint.Managers) > 0, Now: st.ObservedAt}
		if rec := p.Recovery; rec.MakesCluster() {
			m.Epoch, m.EpochKnown = rec.ID, true // none of the cluster that was
		}
		best, _, _ := m.Newest(r.Backups)
		if best == nil || best.ID == f.ID || !best.TakenAt.After(f.TakenAt) || !readsAll(best, p, backup) {
			return false
		}
		if f.Asked {
			return !best.TakenAt.Before(p.PlannedAt)
		}
		return st.ObservedAt.Sub(best.TakenAt) < time.Duration(f.MaxAgeSeconds)*time.Second
	}
	return false
}

// readsAll tells whether whoever made a backup read, or tried to, all the data that a plan
// reads for it: one that ends a recovery is of the swarm alone.
func readsAll(b *state.Backup, p *document.Plan, backup string) bool {
	for _, s := range p.Steps {
		if s.Kind != document.ArchiveData || s.Backup != backup {
			continue
		}
		for _, source := range s.Data.Sources {
			if d := b.Source(source.ID()); source.LeftOut == "" && (d == nil || d.Skipped) {
				return false
			}
		}
	}
	return true
}
