package cluster

import (
	"cmp"
	"time"

	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/cluster/restorepoint"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/walchain"
	"github.com/requeen/requeen/schema"
)

// NewChooser returns the chooser of copies among some backups, with the WAL that an observation has.
func NewChooser(cfg *schema.Config, st *state.State, backups lineage.Selector) restorepoint.Chooser {
	archive := func(database string) walchain.Archive { return WALArchive(cfg, st, database) }
	return restorepoint.Chooser{Declared: cfg, Observed: st, Backups: backups, Archive: archive}
}

// ChooserWithoutHosts returns the chooser for a command that only reads repositories. It chooses among the backups of the
// swarm that cluster.id names, or else of the one that has made the newest.
func ChooserWithoutHosts(cfg *schema.Config, listed []state.Repository, now time.Time) restorepoint.Chooser {
	var repositories []*state.Repository
	newest := &state.Backup{}
	for i := range listed {
		repositories = append(repositories, &listed[i])
		for j := range listed[i].Backups {
			if b := &listed[i].Backups[j]; b.Problem == nil && b.Kind == state.KindRegular && b.TakenAt.After(newest.TakenAt) {
				newest = b
			}
		}
	}
	in := LineageInput(cfg, cmp.Or(cfg.Cluster.ID, newest.SwarmID), repositories, now)
	in.Cluster = cfg.HistoryName()
	return NewChooser(cfg, &state.State{Repositories: listed}, lineage.NewSelector(in, nil))
}

// Choose returns the best copy among the swarm's backups, including partial ones, in the repositories that a block names.
func (bh *BackupHistory) Choose(q restorepoint.Query) restorepoint.Point {
	return NewChooser(bh.Declared, bh.Observed, bh.newestSelector()).Choose(q)
}

// ChooserAt returns the chooser among the swarm's backups, including partial ones, in all observed repositories.
func (bh *BackupHistory) ChooserAt(now time.Time) restorepoint.Chooser {
	return bh.choosers.get(now, func() restorepoint.Chooser {
		return NewChooser(bh.Declared, bh.Observed, bh.LatestSelector(bh.ObservedRepositories(), now).AcceptingPartialBackups())
	})
}
