package cluster

import (
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster/restorepoint"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// Coverage is how backups hold a source: the swarm's backup may be
// made night after night without it.
type Coverage struct {
	*Source
	Newest *state.Backup // the newest that holds it, on the swarm's branch; nil where none does
	In     *state.Repository
	// Last is as Newest, but may hold it under an earlier name: see state.Backup.CopyOf.
	Last *state.Backup
	Late bool // none younger than max_age holds it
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

// coverageOf returns how the backups cover each source of a block.
func (due *DueBackups) coverageOf(n *Need, now time.Time) []Coverage {
	m, list := due.MeasureFor(n.Block.Name, now), make([]Coverage, 0, len(n.Sources))
	if len(n.Sources) == 0 {
		return list
	}
	chooser := NewChooser(due.history.Declared, due.Observed, due.history.LatestSelector(n.Places, now).ForSingleSources())
	choose := func(q restorepoint.Query) restorepoint.Point { return chooser.Choose(q.In(m.Sound)) }
	for _, d := range n.Sources {
		s, source := Coverage{Source: d}, restorepoint.ByID(d.ID())
		newest := choose(restorepoint.Of(source, restorepoint.Newest))
		s.Newest, s.In = newest.Backup, due.Observed.Repository(newest.Repository)
		if s.Last = s.Newest; s.Newest == nil || s.Newest != n.Newest {
			s.Last = choose(restorepoint.Of(restorepoint.Source{CopyIn: d.CopyInBackup}, restorepoint.Newest)).Backup
		}
		s.Elsewhere = due.sources.describeMisplacedService(d)
		s.Late = s.Newest == nil || now.Sub(s.Newest.TakenAt) >= n.Block.MaxAge || s.Elsewhere != ""
		if s.Newest != nil && !s.Newest.HoldsWhole(d.ID()) {
			if better := choose(restorepoint.Of(source, restorepoint.UndoLoss).WithFiles()); better.Backup != s.Newest {
				s.Emptied, s.EmptiedIn = better.Backup, due.Observed.Repository(better.Repository)
			}
		}
		list = append(list, s)
	}
	return list
}

// ChooseSoundCopy returns the best copy among the sound backups of a block.
func (due *DueBackups) ChooseSoundCopy(n *Need, now time.Time, q restorepoint.Query) restorepoint.Point {
	backups := due.history.LatestSelector(n.Places, now).AcceptingPartialBackups()
	return NewChooser(due.history.Declared, due.Observed, backups).Choose(q.In(due.MeasureFor(n.Block.Name, now).Sound))
}

// NewestSoundBackup returns the newest sound backup of a block that has something, or nil.
func (due *DueBackups) NewestSoundBackup(n *Need, now time.Time, has func(*state.Backup) bool) *state.Backup {
	return due.ChooseSoundCopy(n, now, restorepoint.Query{}.In(has)).Backup
}

// IsNewSince reports whether a found source has appeared since a backup, and the next one can take it.
func (ss *Sources) IsNewSince(d *Source, newest *state.Backup) bool {
	if !d.IsDiscovered || newest == nil || newest.Source(d.ID()) != nil {
		return false
	}
	wasOverlooked := newest.Omitted != nil && slices.Contains(newest.Omitted.NotChecked, d.Node)
	return !wasOverlooked && ss.ReadObstacle(d).Code == ""
}

// describeMisplacedService returns where a volume's services run if that is not on the volume's node, or "". A swarm
// moves tasks away from a node that is drained or gone, but not their data. Each node has its own volume of that name,
// and the one that is backed up no longer changes.
func (ss *Sources) describeMisplacedService(d *Source) string {
	n := ss.membership.Node(d.Node)
	if d.Kind != schema.DataVolume || n == nil || n.NodeID() == "" || ss.Observed.Swarm == nil {
		return ""
	}
	if d.DeclaredNode != "" { // the source follows its data home, whose verdict reports a misplaced service
		return ""
	}
	text := ""
	for _, name := range d.Quiesce {
		s := ss.Observed.Swarm.Service(name)
		switch {
		case s == nil || !state.AnyMountSourceMatches(s.Volumes, d.Volume) || len(s.RunsOn) == 0:
			continue
		case slices.Contains(s.RunsOn, n.NodeID()):
			return ""
		}
		text = fmt.Sprintf("Service %s runs on %s and uses that node's volume %s, not the one on %s", name,
			ss.membership.DescribeEntries(s.RunsOn), d.Volume, d.Node)
	}
	return text
}

// MarkDueForData makes a backup due although its copy of the swarm is recent, if it lacks data that can be read now.
// Optional data that can't be read make no backup due, so the swarm's backups keep their interval. Data whose read has
// failed are tried again with the next backup.
func (due *DueBackups) MarkDueForData(n *Need, now time.Time) {
	var lacks, back []string
	for _, s := range n.Coverage {
		d := n.Newest.Source(s.ID())
		switch {
		case (due.homes.HasLegitimateNewDirectory(s.Source, n.Newest) || due.homes.IsAcceptedSinceLastBackup(s.Source)) &&
			due.sources.ReadObstacle(s.Source).Code == "":
			lacks = append(lacks, s.ID())
		case d != nil && (!d.Missing || !d.Skipped || !s.Late && !d.Found):
		case s.IsOptional && due.sources.ReadObstacle(s.Source).Code != "":
		case d == nil || d.Found:
			lacks = append(lacks, s.ID())
		default:
			back = append(back, s.Copied(now))
		}
	}
	switch damaged := n.Newest.DamagedSources(); {
	case len(damaged) > 0:
		n.Due, n.Lacks = true, true
		n.Reason = fmt.Sprintf("the newest backup, %s, has a damaged copy of %s", n.Newest.ID, words.Few(damaged, 8))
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
	return slices.ContainsFunc(n.Sources, func(d *Source) bool { return d.Node == node })
}

// Copied says in a clause how old the newest copy of a source is.
func (s Coverage) Copied(now time.Time) string {
	if s.Last == nil {
		return "no backup contains " + s.ID()
	}
	return fmt.Sprintf("the newest backup that contains %s is %s old (%s)", s.ID(), words.Span(now.Sub(s.Last.TakenAt)), s.Last.ID)
}

// HeldBy are the data sources of which a backup holds anything, but for those that may be
// forgotten.
func HeldBy(b *state.Backup, forget []string) []string {
	var list []string
	for i := range b.Data {
		if id := b.Data[i].ID(); b.HoldsAny(id) && !slices.Contains(forget, id) {
			list = append(list, id)
		}
	}
	return list
}
