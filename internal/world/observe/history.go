package observe

import (
	"context"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host"
)

// confirmHistories reads a host's history again if a repository is ahead of it. A run may have stored its data between the
// probe and the listing. A history that can't be confirmed is unknown.
func (l *look) confirmHistories(ctx context.Context, rows []row, repositories []state.Repository) {
	lastStored := lastStoredSerials(repositories)
	for i := range rows {
		h := &rows[i].host
		if h.History == nil || lastStored[h.History.Lineage] <= h.History.LastRun(h.Name).Serial {
			continue
		}
		if m, isConnected := l.ports.machine(h.Name); isConnected {
			again, _ := l.probe(host.WithoutCachedProbes(ctx), *l.cfg.Node(h.Name), m, rows[i].root) // empty after an error
			h.History = again.host.History
		}
	}
}

// lastStoredSerials returns the highest serial of a run that the repositories have of each lineage.
func lastStoredSerials(repositories []state.Repository) map[string]uint64 {
	lastByLineage := map[string]uint64{}
	note := func(run *state.StoringRun) {
		if run != nil && run.Serial > lastByLineage[run.Lineage] {
			lastByLineage[run.Lineage] = run.Serial
		}
	}
	for _, r := range repositories {
		for i := range r.WAL {
			note(r.WAL[i].Run)
		}
		for i := range r.Backups {
			for j := range r.Backups[i].Data {
				note(r.Backups[i].Data[j].Run)
			}
		}
	}
	return lastByLineage
}
