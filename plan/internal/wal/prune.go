package wal

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/walchain"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/draft"
)

// retention returns what a repository needs of a database. isKnown is false if some of its WAL or backups can't be read.
func (p Planner) retention(n *cluster.Need, r *state.Repository, database string) (_ walchain.Retention, isKnown bool) {
	isUnread := func(b state.Backup) bool { return b.Problem != nil && b.Problem.Code == diag.BackupUnread }
	archive := walchain.Of(database, *r)
	return archive.Retain(p.In.Now.Add(-n.Block.PointInTime.Keep)),
		len(archive.Unlisted) == 0 && !slices.ContainsFunc(r.Backups, isUnread)
}

// BaseBackups returns the IDs of the backups in a repository on which a block's windows depend. While its WAL is unknown,
// these are all that hold one of the databases.
func (p Planner) BaseBackups(n *cluster.Need, r *state.Repository) (ids []string) {
	for _, database := range n.Block.WALDatabases() {
		needed, isKnown := p.retention(n, r, database)
		if ids = append(ids, needed.Backups...); isKnown {
			continue
		}
		for _, base := range walchain.Of(database, *r).Bases {
			ids = append(ids, base.Backup)
		}
	}
	return ids
}

// PlanPrune adds the steps that delete a block's expired WAL.
func (p Planner) PlanPrune(n *cluster.Need) {
	for _, database := range n.Block.WALDatabases() {
		for _, r := range n.Places {
			needed, isKnown := p.retention(n, r, database)
			if !isKnown || len(needed.Expired) == 0 {
				continue
			}
			newest := slices.MaxFunc(needed.Expired, func(a, b walchain.Expired) int { return a.Until.Compare(b.Until) })
			notice := fmt.Sprintf("Permanently deletes WAL up to %s. No restore to the last %s needs it.",
				words.Time(newest.Until), words.Span(n.Block.PointInTime.Keep))
			p.AppendStep(document.Step{
				Kind: document.PruneWAL, Backup: n.Block.Name, Repository: r.Name, Risk: document.Deletes,
				WAL:            &document.WALWork{Database: database, Expired: needed.Expired},
				TimeoutSeconds: draft.Seconds(stepTimeout), Reason: "Prunes the WAL of " + database + ". " + notice, Notice: notice,
			})
		}
	}
}
