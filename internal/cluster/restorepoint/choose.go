package restorepoint

import (
	"iter"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/walchain"
	"github.com/requeen/requeen/schema"
)

// Chooser holds what a choice is made from.
type Chooser struct {
	Declared *schema.Config
	Observed *state.State
	// Backups are those that may be chosen.
	Backups lineage.Selector
	// Archive returns the stored WAL of a database that a point_in_time block names.
	Archive func(database string) walchain.Archive
}

// Point is a chosen copy, and the time to which it can be restored.
type Point struct {
	// Backup is nil if no backup has the sources, or if the choice is ambiguous.
	Backup     *state.Backup
	Repository string
	// Copy is that of the query's first source.
	Copy *state.BackupData
	// Quality is that of the worst copy.
	Quality Quality
	// Databases has an entry for each database with stored WAL, if the query has Replays or At.
	Databases []Reach
	// Branches is the result on each branch of the swarm's history, if the query has ComparesBranches.
	Branches lineage.Choice

	candidate *lineage.Candidate
	search    *search
	// hasBestCopies is set if no other backup has a copy of higher quality of any of the sources.
	hasBestCopies bool
	// reachesTarget is set if all databases can start, and reach the query's At.
	reachesTarget bool
}

// Candidate returns the chosen backup with its repository, or nil.
func (p Point) Candidate() *lineage.Candidate { return p.candidate }

// Reaches returns the time as of which the copy is restored: where the WAL of its databases ends, or else the time of
// its backup.
func (p Point) Reaches() time.Time {
	if len(p.Databases) == 0 {
		return p.Backup.TakenAt
	}
	return slices.MinFunc(lists.Map(p.Databases, Reach.end), time.Time.Compare)
}

// Choose returns the best copy for a query.
func (c Chooser) Choose(q Query) Point {
	s := &search{Chooser: c, Query: q}
	if !q.ComparesBranches {
		return s.bestOf(c.Backups.OnLikeliestBranch())
	}
	points := map[*lineage.Candidate]Point{}
	choice := c.Backups.Select(func(backups iter.Seq[*lineage.Candidate]) *lineage.Candidate {
		best := s.bestOf(backups)
		points[best.candidate] = best
		return best.candidate
	})
	best := points[choice.Latest]
	best.Branches = choice
	return best
}

// BestGrade returns the best grade that any repository gives to a source of a backup. That one counts because a run reads
// a damaged part from another repository.
func (c Chooser) BestGrade(b *state.Backup, id string) state.Grade {
	grade := b.Grade(id)
	if !b.IsDamaged(id) {
		return grade
	}
	for _, r := range c.Observed.Repositories {
		if other := lists.FindPointer(r.Backups, func(o *state.Backup) bool { return o.ID == b.ID }); other != nil {
			grade = max(grade, other.Grade(id))
		}
	}
	return grade
}

// search is one call of Choose.
type search struct {
	Chooser
	Query
	archives map[string]walchain.Archive // caches the results of Archive
}

// surveyedSource is a source, with what its copies on one branch show.
type surveyedSource struct {
	Source
	// best is the highest quality of any copy.
	best Quality
	// lastBeforeLoss is the ID of the last backup that has the rows which a later one has lost, or "".
	lastBeforeLoss string
}

// bestOf returns the best point among the backups of one branch, which come newest first.
func (s *search) bestOf(backups iter.Seq[*lineage.Candidate]) (best Point) {
	candidates := s.candidatesAmong(backups)
	sources := lists.Map(s.Sources, func(source Source) surveyedSource { return s.survey(source, candidates) })
	for c := range candidates {
		if p, isAdmitted := s.pointIn(c, sources); isAdmitted && (best.Backup == nil || s.outranks(p, best)) {
			best = p
		}
		if best.hasBestCopies && !s.mayBeOutreached(best) {
			break
		}
	}
	return best
}

// candidatesAmong returns the backups that the query admits, with its default in its place among them.
func (s *search) candidatesAmong(backups iter.Seq[*lineage.Candidate]) iter.Seq[*lineage.Candidate] {
	return func(yield func(*lineage.Candidate) bool) {
		pending := s.Default
		for c := range backups {
			if pending != nil && !c.Backup.TakenAt.After(pending.Backup.TakenAt) {
				if !yield(pending) {
					return
				}
				pending = nil
			}
			isDefault := s.Default != nil && c.Backup.ID == s.Default.Backup.ID
			isAlternative := !isDefault && (s.Among == nil || s.Among(*c))
			if isAlternative && !yield(c) {
				return
			}
		}
		if pending != nil {
			yield(pending)
		}
	}
}

// survey reads a source's copies up to the newest fit one.
func (s *search) survey(source Source, candidates iter.Seq[*lineage.Candidate]) surveyedSource {
	found := surveyedSource{Source: source}
	for c := range candidates {
		d, quality := s.copyIn(c, found)
		if found.best = max(found.best, quality); quality == Fit {
			break
		}
		hasEarlierLoss := d != nil && d.HasLostRows() && (found.lastBeforeLoss == "" || d.LostSince < found.lastBeforeLoss)
		if s.Purpose == UndoLoss && hasEarlierLoss {
			found.lastBeforeLoss = d.LostSince
		}
	}
	return found
}

// copyIn returns a backup's copy of a source, and its quality.
func (s *search) copyIn(c *lineage.Candidate, source surveyedSource) (*state.BackupData, Quality) {
	d := source.CopyIn(c.Backup)
	if d == nil || d.Missing {
		return nil, absent
	}
	grade := c.Backup.Grade(d.ID())
	if c == s.Default { // Each other backup is a candidate once for each of its repositories.
		grade = s.BestGrade(c.Backup, d.ID())
	}
	isFit := s.Purpose.Accepts(d, grade) || source.HasFitPart != nil && source.HasFitPart(c.Backup)
	hasLossBegun := source.lastBeforeLoss != "" && c.Backup.ID > source.lastBeforeLoss
	lacksFiles := s.NeedsFiles && d.Empty()
	switch {
	case isFit && !hasLossBegun && !lacksFiles:
		return d, Fit
	case d.Empty():
		return d, Unfit
	}
	return d, UnfitWithFiles
}

// pointIn returns the point that a backup offers, and whether the query admits it. With several sources, none may be
// empty in it while another backup has files of that source.
func (s *search) pointIn(c *lineage.Candidate, sources []surveyedSource) (_ Point, isAdmitted bool) {
	p := Point{Backup: c.Backup, Repository: c.Repository, Quality: Fit, candidate: c, search: s, hasBestCopies: true}
	canStart := true
	for i, source := range sources {
		d, quality := s.copyIn(c, source)
		lacksFiles := c != s.Default && quality < min(source.best, UnfitWithFiles)
		if quality == absent || lacksFiles {
			return Point{}, false
		}
		if i == 0 {
			p.Copy = d
		}
		p.Quality, p.hasBestCopies = min(p.Quality, quality), p.hasBestCopies && quality >= source.best
		if databases := s.reachesOf(c.Backup, d); len(databases) > 0 {
			p.Databases = append(p.Databases, databases...)
			canStart = canStart && (quality == Fit || c.Backup.Grade(d.ID()).CanStart())
		}
	}
	endsElsewhere := func(r Reach) bool { return !r.Until.Equal(s.At) }
	p.reachesTarget = !s.At.IsZero() && canStart && len(p.Databases) > 0 && !slices.ContainsFunc(p.Databases, endsElsewhere)
	replacesDefault := s.Default != nil && c != s.Default && s.hasSourcesIn(s.Default.Backup)
	isNeedlessChange := replacesDefault && p.Quality < Fit && !p.reachesTarget
	return p, p.Quality >= s.AtLeast && !isNeedlessChange
}

// outranks reports whether a point is better than one from a newer backup.
func (s *search) outranks(older, newer Point) bool {
	switch {
	case newer.reachesTarget && !older.reachesTarget:
		return false
	case older.reachesTarget && !newer.reachesTarget && len(older.Databases) >= len(newer.Databases):
		return true
	case older.hasBestCopies != newer.hasBestCopies:
		return older.hasBestCopies
	}
	return s.Replays && outreaches(older.Databases, newer.Databases)
}

// mayBeOutreached reports whether an older backup with its WAL could lead further than a point.
func (s *search) mayBeOutreached(p Point) bool {
	if !s.At.IsZero() {
		return len(p.Databases) > 0 && !p.reachesTarget
	}
	return slices.ContainsFunc(p.Databases, func(r Reach) bool { return s.archiveOf(r.Database).StoredUntil().After(r.end()) })
}
