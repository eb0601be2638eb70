package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/schema"
)

// Source is how a volume or directory of a backup block stands: the swarm's backup may be
// made night after night without it.
type Source struct {
	Cfg    schema.Data
	Newest *state.Backup // the newest that holds it, on the swarm's branch; nil where none does
	In     *state.Repository
	Late   bool // none younger than max_age holds it
	// Elsewhere says that the data are not those with which the service works now, "" where they
	// are, or nobody can tell.
	Elsewhere string
	// Emptied is the newest that holds anything of it, where Newest holds it empty, and the newest
	// that was not disturbed, where Newest was. EmptiedIn has it.
	Emptied   *state.Backup
	EmptiedIn *state.Repository
}

// ofData measures what a backup holds beside the swarm: data is what it is, whatever epoch
// the swarm is in since.
func (m Measure) ofData() Measure {
	m.EpochKnown = false
	return m
}

// Sound tells whether what a backup holds beside the swarm can be relied on.
func (m Measure) Sound(b *state.Backup) bool {
	fault, _ := m.ofData().Fault(b)
	return fault == ""
}

// sources judges each volume and directory of a block by itself.
func (c *Cluster) sources(n *Need, now time.Time) []Source {
	m, list := c.Measure(n.Block.Name, now), make([]Source, 0, len(n.Block.Data))
	if len(n.Block.Data) == 0 {
		return list
	}
	selector := c.Selector(n.Places, now)
	newest := func(holds func(*state.Backup, string) bool, id string) (*state.Backup, *state.Repository) {
		best := selector.Likeliest(func(b *state.Backup) bool { return holds(b, id) && m.Sound(b) })
		if best == nil {
			return nil, nil
		}
		return best.Backup, c.Observed.Repository(best.Repository)
	}
	for _, d := range n.Block.Data {
		s := Source{Cfg: d}
		s.Newest, s.In = newest((*state.Backup).Holds, d.ID())
		s.Elsewhere = c.WorksElsewhere(d)
		s.Late = s.Newest == nil || now.Sub(s.Newest.TakenAt) >= n.Block.MaxAge || s.Elsewhere != ""
		if s.Newest != nil && !s.Newest.HoldsWhole(d.ID()) {
			s.Emptied, s.EmptiedIn = newest((*state.Backup).HoldsWhole, d.ID())
		}
		if s.Newest != nil && s.Emptied == nil && !s.Newest.HoldsAny(d.ID()) {
			s.Emptied, s.EmptiedIn = newest((*state.Backup).HoldsAny, d.ID())
		}
		list = append(list, s)
	}
	return list
}

// WorksElsewhere says where a volume's services run, if that is not on its node: a swarm moves tasks
// from a node that is drained or gone, and none of their data. Each node has a volume of its own by
// that name, and the one that is backed up changes no more.
func (c *Cluster) WorksElsewhere(d schema.Data) string {
	n := c.Node(d.Node)
	if d.Kind != schema.DataVolume || n == nil || n.NodeID() == "" || c.Observed.Swarm == nil {
		return ""
	}
	text := ""
	for _, name := range d.Quiesce {
		s := c.Observed.Swarm.Service(name)
		switch {
		case s == nil || !state.AnySourceMatches(s.Volumes, d.Volume) || len(s.RunsOn) == 0:
			continue
		case slices.Contains(s.RunsOn, n.NodeID()):
			return ""
		}
		text = fmt.Sprintf("Service %s runs on %s, with its own volume %s there, and not on %s", name, c.Names(s.RunsOn), d.Volume, d.Node)
	}
	return text
}

// Names are nodes in words, by their IDs.
func (c *Cluster) Names(ids []string) string {
	var list []string
	for _, id := range ids {
		if m := c.EntryOf(id); m != nil {
			list = append(list, c.Called(m, c.DeclaredAs(id)))
		}
	}
	return cmp.Or(words.Some(list), "another node")
}

// DataDue makes a backup due whose swarm is fresh, for data that it does not hold and that
// can be read now. What can't be read, and may be left out, stops nobody: the swarm's
// backups keep their own rhythm. What was tried in vain is tried again with the next one.
func (c *Cluster) DataDue(n *Need, now time.Time) {
	var lacks, back []string
	for _, s := range n.Sources {
		d := n.Newest.Source(s.Cfg.ID())
		switch {
		case d != nil && (!d.Missing || !d.Skipped || !s.Late && !d.Found):
		case s.Cfg.OnError == schema.OnErrorContinue && c.DataObstacle(s.Cfg).Code != "":
		case d == nil || d.Found:
			lacks = append(lacks, s.Cfg.ID())
		default:
			back = append(back, s.Copied(now))
		}
	}
	switch {
	case len(lacks) > 0:
		n.Due, n.Lacks = true, true
		n.Reason = fmt.Sprintf("the newest verified backup, %s (%s), does not hold %s", n.Newest.ID, words.Time(n.Newest.TakenAt), words.Few(lacks, 8))
	case len(back) > 0 && !n.Due:
		n.Due, n.Lacks = true, true
		n.Reason = fmt.Sprintf("%s, and the data can be read now (limit %s)", words.List(back), words.Span(n.Block.MaxAge))
	}
}

// HasDataOn tells whether a volume or directory of the block is on a node.
func (n *Need) HasDataOn(node string) bool {
	return slices.ContainsFunc(n.Block.Data, func(d schema.Data) bool { return d.Node == node })
}

// Copied says in a clause how old the newest copy of a source is.
func (s Source) Copied(now time.Time) string {
	if s.Newest == nil {
		return "no backup contains " + s.Cfg.ID()
	}
	return fmt.Sprintf("the newest backup that contains %s is %s old (%s)", s.Cfg.ID(), words.Span(now.Sub(s.Newest.TakenAt)), s.Newest.ID)
}

// DataObstacle is why a data source can't be read as it is declared, the zero value
// where nothing that was observed is in the way.
func (c *Cluster) DataObstacle(d schema.Data) Obstacle {
	if d.Dump != nil {
		if o := c.dumpObstacle(d); o.Code != "" {
			return o
		}
	}
	n := c.Node(d.Node)
	switch {
	case n == nil && !d.Found:
		return Obstacle{Code: diag.DataUnusable, Text: fmt.Sprintf("the configuration has no node %q", d.Node)}
	case n == nil:
	case n.Host.Looked != state.Present && n.Host.Problem != nil:
		return Obstacle{Code: diag.DataUnusable, Text: n.Briefly(), Because: n.BrieflyBecause()}
	case n.Host.Looked != state.Present:
		return Obstacle{Code: diag.DataUnusable, Text: d.Node + " was not checked"}
	case n.Doubt != nil:
		return Obstacle{Code: n.Doubt.Code, Text: fmt.Sprintf("%s can't be identified for sure (%s)", d.Node, n.Doubt.Code)}
	}
	if lack := c.ResticLack(d); lack.Exists() {
		return Obstacle{Code: diag.ResticMissing, Text: lack.Words()}
	}
	if s, found := c.Found(d); found {
		return c.foundObstacle(s)
	}
	if c.Observed.Swarm != nil && d.UsesServices() && (n.Entry == nil || !n.Entry.Ready()) && !c.backByPlan(n) {
		// A task on a node that is gone never says that it has ended, so a service would
		// be waited for in vain.
		return Obstacle{Code: diag.DataUnusable, Text: fmt.Sprintf("the swarm does not see %s as ready, so it is not known whether its services have stopped; the next plan makes the backup once it is ready", d.Node)}
	}
	if o := c.serviceObstacle(d); o.Code != "" {
		return o
	}
	return volumeObstacle(n, d)
}

// ResticLack is why restic can't store an incremental source whose host has answered.
func (c *Cluster) ResticLack(d schema.Data) state.ResticLack {
	if n := c.Node(d.Node); d.Incremental && n != nil && n.Host.Looked == state.Present {
		return c.Observed.Restic.LackOn(&n.Host)
	}
	return state.ResticLack{}
}

// backByPlan tells whether steps of this plan bring the node back before any data is
// read: they wait until the swarm sees it.
func (c *Cluster) backByPlan(n *Node) bool {
	v := c.VoterOf(n)
	return n.Back || v != nil && v.Restored
}

func (c *Cluster) serviceObstacle(d schema.Data) Obstacle {
	sw := c.Observed.Swarm
	if sw == nil || sw.Services == nil {
		return Obstacle{}
	}
	for _, name := range d.Quiesce {
		if db := c.AnonymousDatabaseOf(name); db != nil {
			return Obstacle{Code: diag.DataUnusable, Text: db.Reason() + ". " + db.Remedy()}
		}
		switch s := sw.Service(name); {
		case s == nil:
			return Obstacle{Code: diag.NoSuchService, Text: fmt.Sprintf("the swarm has no service %q, which quiesce lists", name)}
		case s.Waits != "":
			return Obstacle{Code: diag.DataUnusable, Text: name + " still waits for data that an interrupted restore is to bring back; a backup now would hold the wrong data"}
		case s.Job():
			return Obstacle{Code: diag.NoSuchService, Text: fmt.Sprintf("%s is a job, which can't be stopped and started again", name)}
		case len(s.RunsOn) == 1 && slices.Contains(c.AloneOn(s.RunsOn[0]), s):
			if n := c.EntryOf(s.RunsOn[0]); !n.TakesTasks() && !n.Down() {
				return Obstacle{Code: diag.DataUnusable, Text: fmt.Sprintf("%s could not start again on %s, which has its volume and takes no new tasks. The next plan backs it up once %[2]s takes tasks again. To see to that now, type on a manager: docker node update --availability active %[2]s", name, n.Hostname)}
			}
		}
	}
	for _, command := range []*schema.Command{d.Before, d.After} {
		if command != nil && command.Service != "" && sw.Service(command.Service) == nil {
			return Obstacle{Code: diag.NoSuchService, Text: fmt.Sprintf("the swarm has no service %q, in which a command should run", command.Service)}
		}
	}
	return Obstacle{}
}

func volumeObstacle(n *Node, d schema.Data) Obstacle {
	v := n.Host.Volume(d.Volume)
	if d.Kind != schema.DataVolume || v == nil {
		return Obstacle{}
	}
	switch {
	case v.Looked == state.Absent:
		return Obstacle{Code: diag.DataUnusable, Text: fmt.Sprintf("%s has no volume %q", d.Node, d.Volume)}
	case v.Problem != nil:
		return Obstacle{Code: diag.DataUnusable, Text: fmt.Sprintf("the engine of %s does not show the volume %s: %s", d.Node, d.Volume, words.Clause(v.Problem.Text))}
	}
	return Obstacle{}
}

// HeldBy are the data sources of which a backup holds anything, but for those that may be
// forgotten.
func HeldBy(b *state.Backup, forget []string) []string {
	var list []string
	for _, d := range b.Data {
		if id := d.ID(); b.HoldsAny(id) && !slices.Contains(forget, id) {
			list = append(list, id)
		}
	}
	return list
}
