package verdict

import (
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/walchain"
)

// checkStoredWAL adds a flaw for each running database of a point_in_time block whose newest commits can't be restored.
// A database that is stopped writes no WAL.
func (j *judge) checkStoredWAL(n *cluster.Need) {
	for _, database := range n.Block.WALDatabases() {
		j.noteDamagedWAL(n, database)
		j.noteUncopiedWAL(n, database)
		server := j.Cluster.Observed.WALServer(database)
		isRefused := server != nil && server.Problem != nil && server.Problem.Code != "" // every plan reports that
		if server == nil || isRefused || n.Repo == nil {
			continue
		}
		f := j.walFlaw(n, database, server)
		if f.Kind == "" {
			continue
		}
		f.State, f.BackupBlockName, f.Sources = AtRisk, n.Block.Name, []string{database}
		for _, source := range n.Sources {
			if lists.Find(source.Databases, func(db state.Database) bool { return db.Name == database }).Name != "" {
				f.Applications = lists.SortedUnique(append(f.Applications, source.Applications...))
			}
		}
		if len(f.Applications) == 0 {
			f.State = ""
		}
		j.flaws = append(j.flaws, f)
	}
}

// noteDamagedWAL adds a notice for each repository with damaged WAL of a database. The alarm is that of a gap, and ends
// with the next backup.
func (j *judge) noteDamagedWAL(n *cluster.Need, database string) {
	for _, r := range n.Places {
		if slices.ContainsFunc(r.WAL, func(s state.WALStream) bool { return s.Database == database && s.HasDamage() }) {
			j.flaws = append(j.flaws, Flaw{
				Kind: OldDamage, BackupBlockName: n.Block.Name, Code: diag.SourcesDamaged, RaisesNoAlarm: true,
				Sources:       []string{database},
				causeTemplate: fmt.Sprintf("repository %q has damaged WAL of %s", r.Name, sourcesPlaceholder),
				remedy:        "Check the storage's disk. If you repair the files, then run: requeen backup verify latest",
			})
		}
	}
}

// noteUncopiedWAL adds a notice for each repository that has none of a database's stored WAL. A repository that was just
// added gets it with the next run, and a run that can't copy it raises an alarm of its own.
func (j *judge) noteUncopiedWAL(n *cluster.Need, database string) {
	isStored := cluster.WALArchive(j.Cluster.Declared, j.Cluster.Observed, database).Newest() != nil
	for _, r := range n.Places {
		if own := walchain.Of(database, *r); isStored && own.Newest() == nil && len(own.Unlisted) == 0 {
			j.flaws = append(j.flaws, Flaw{
				Kind: WALBehind, BackupBlockName: n.Block.Name, Code: diag.WALNotStored, RaisesNoAlarm: true,
				Sources:       []string{database},
				causeTemplate: fmt.Sprintf("repository %q has no WAL of %s yet", r.Name, sourcesPlaceholder),
				remedy:        "To copy it now: requeen backup wal " + n.Block.Name,
			})
		}
	}
}

func (j *judge) walFlaw(n *cluster.Need, database string, server *state.WALServer) Flaw {
	st, maxLag := j.Cluster.Observed, n.Block.PointInTime.MaxLag()
	archive := cluster.WALArchive(j.Cluster.Declared, st, database)
	lag := st.ObservedAt.Sub(archive.StoredUntil())
	isLate := lag > maxLag && st.ObservedAt.Sub(server.StartedAt) > maxLag && !awaitsFirstTimer(archive, st.ObservedAt)
	storeNow := "To store it now, or to see why that fails: requeen backup wal " + n.Block.Name
	isNew := func(b walchain.Base) bool { return b.EndedAt.After(st.ObservedAt) }
	switch {
	case !archive.IsContinuedBy(server) && slices.ContainsFunc(archive.Bases, isNew):
		// The run that has made this backup has begun a stream since the observation, or has reported why it could not.
	case len(archive.Unlisted) == len(n.Block.Places()):
		return Flaw{Kind: WALBehind, Code: diag.WALNotStored, remedy: storeNow,
			causeTemplate: "the stored WAL of " + sourcesPlaceholder + " can't be listed"}
	case archive.Newest() == nil:
		return Flaw{Kind: WALBehind, Code: diag.WALNotStored, remedy: "To begin storing it: requeen apply",
			causeTemplate: "no WAL of " + sourcesPlaceholder + " is stored yet"}
	case isLate:
		return Flaw{Kind: WALBehind, Code: diag.WALNotStored, remedy: storeNow,
			causeTemplate: fmt.Sprintf("the WAL of %s was last stored %s ago, and is due every %s",
				sourcesPlaceholder, words.Span(lag), words.Span(n.Block.PointInTime.Every))}
	case cluster.ForkOfDatabase(j.forks, database) != nil: // That is the cause of its gap, and a new backup is no remedy.
	case archive.HasGap() && cluster.ActiveLock(st) == nil: // An active run may be making the base backup.
		fault := "has a gap"
		if archive.IsDamagedAtGap() {
			fault = "is damaged"
		}
		return Flaw{Kind: WALGap, Code: diag.WALGap, remedy: diag.Remedy(diag.WALGap),
			causeTemplate: "the stored WAL of " + sourcesPlaceholder + " " + fault + ", so its newest commits can't be restored"}
	}
	for _, r := range n.Places {
		own := walchain.Of(database, *r).StoredUntil()
		if behind := archive.StoredUntil().Sub(own); !own.IsZero() && behind > maxLag {
			return Flaw{Kind: WALBehind, Code: diag.WALNotStored, remedy: storeNow,
				causeTemplate: fmt.Sprintf("repository %q lacks the last %s of the WAL of %s", r.Name, words.Span(behind), sourcesPlaceholder)}
		}
	}
	return Flaw{}
}

// awaitsFirstTimer reports whether a stream has just got its first base backup. The run that makes that backup installs
// the timer only afterwards.
func awaitsFirstTimer(archive walchain.Archive, now time.Time) bool {
	const restOfRun = time.Hour
	storedUntil := archive.StoredUntil()
	hasWindow := slices.ContainsFunc(archive.Windows(), func(w walchain.Window) bool { return w.Contains(storedUntil) })
	later := lists.Filter(archive.Bases, func(b walchain.Base) bool { return b.EndedAt.After(storedUntil) })
	return !hasWindow && len(later) == 1 && now.Sub(later[0].EndedAt) < restOfRun
}
