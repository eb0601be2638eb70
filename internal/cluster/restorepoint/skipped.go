package restorepoint

import (
	"path"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// Cause is why a newer backup is passed over.
type Cause int

const (
	// NotRequested means that nothing is wrong with the newer copy, and the query has ruled it out.
	NotRequested Cause = iota
	// Undone means that a restore has discarded the newer copy, and the chosen one leads to the state since then.
	Undone
	// Discarded means that a restore has put the chosen copy back in place of the newer one.
	Discarded
	// Replayed means that the WAL brings the chosen copy past the newer backup, so nothing is lost.
	Replayed
	// Untrusted means that the newer backup has no trusted copy, or none at all.
	Untrusted
	// Empty means that the newer copy has no files.
	Empty
	// Unusable means that the newer backup can't be chosen as a whole.
	Unusable
)

// Skip is a backup that is newer than the chosen one.
type Skip struct {
	Backup *state.Backup
	// Copy is nil if that backup lacks the source, or could not read it.
	Copy  *state.BackupData
	Cause Cause
	// Detail is a clause that explains the causes Untrusted and Unusable.
	Detail string
	// Until is where the stored WAL after an undone copy ends, or zero if there is none.
	Until time.Time
}

// LosesNothing reports whether the chosen copy has all that still counts of the newer one.
func (s Skip) LosesNothing() bool {
	return s.Cause == Undone || s.Cause == Discarded || s.Cause == Replayed
}

// PointOf returns the point of a copy that has already been chosen, for example by its backup's ID.
func (c Chooser) PointOf(b *state.Backup, d state.BackupData, replays bool) Point {
	s := &search{Chooser: c, Query: Query{Sources: []Source{Like(d)}, Replays: replays}}
	return Point{Backup: b, Copy: &d, Databases: s.reachesOf(b, &d), search: s}
}

// PassedOver returns the newer backups, newest first, with the reason why the first source does not come from each.
func (p Point) PassedOver() []Skip { return lists.Map(p.search.NewerThan(p.Backup), p.skipOf) }

func (p Point) skipOf(newer *state.Backup) Skip {
	skip, id := Skip{Backup: newer}, p.Copy.ID()
	if d := p.search.Sources[0].CopyIn(newer); d != nil && !d.Missing {
		skip.Copy, id = d, d.ID()
	}
	switch fault := p.search.Backups.ReasonUnusable(newer); {
	case p.replaysPast(&skip):
	case p.repeatsRestoreSince(newer):
		skip.Cause = Discarded
	case !newer.Grade(id).IsTrusted():
		skip.Cause, skip.Detail = Untrusted, newer.Doubt(id)
	case !newer.HoldsAny(id):
		skip.Cause = Empty
	case fault != "":
		skip.Cause, skip.Detail = Unusable, fault
	}
	return skip
}

func (p Point) repeatsRestoreSince(newer *state.Backup) bool {
	n := p.search.RestoreSince(p.Backup, p.Copy.ID())
	return n != nil && n.From == p.Backup.ID && n.Doubt == "" && !newer.TakenAt.After(n.OutdatedAt)
}

// replaysPast reports whether the point's WAL covers a newer backup. If so, it sets the cause of the skip.
func (p Point) replaysPast(skip *Skip) bool {
	if len(p.Databases) != 1 || !HasOnlyDatabase(p.Copy) {
		return false
	}
	own := p.Databases[0]
	newer := Reach{Database: own.Database, copiedAt: skip.Backup.TakenAt}
	if skip.Copy != nil {
		reaches := p.search.reachesOf(skip.Backup, skip.Copy)
		if len(reaches) != 1 || reaches[0].Database != own.Database || !HasOnlyDatabase(skip.Copy) {
			return false
		}
		newer = reaches[0]
	}
	if !own.covers(newer) {
		return false
	}
	fillsSource := func(db state.Database) bool { return path.Clean(db.Directory) == "." }
	switch {
	case skip.Copy != nil && own.route.IsRestoredAfter(newer.copiedAt) && own.Until.After(newer.end()):
		skip.Cause, skip.Until = Undone, newer.Until
	case slices.ContainsFunc(p.Copy.PostgreSQLPrimaries(), fillsSource): // Other files are not replayed.
		skip.Cause = Replayed
	default:
		return false
	}
	return true
}

// NewerThan returns the backups that were made after one, newest first, each from a repository in which it is usable if
// there is one. It omits unsigned backups, and those that only appear later because of a wrong clock.
func (c Chooser) NewerThan(than *state.Backup) (newer []*state.Backup) {
	indexByID := map[string]int{}
	for _, o := range c.Backups.NewerBackupsOnBranch(than) {
		switch at, isListed := indexByID[o.Backup.ID]; {
		case !isListed:
			indexByID[o.Backup.ID], newer = len(newer), append(newer, o.Backup)
		case c.Backups.ReasonUnusable(newer[at]) != "" && c.Backups.ReasonUnusable(o.Backup) == "":
			newer[at] = o.Backup
		}
	}
	if len(newer) == 0 {
		return nil
	}
	wasMadeEarlier := c.Backups.MisdatedBackups()
	return slices.DeleteFunc(newer, func(b *state.Backup) bool {
		return wasMadeEarlier[b.ID] || b.Problem != nil && b.Problem.Code == diag.BackupNotSigned
	})
}
