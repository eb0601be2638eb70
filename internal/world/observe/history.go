package observe

import (
	"context"
	"slices"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host"
)

// confirmHistories reads a host's history again if a repository is ahead of it. A run may have stored its data between the
// probe and the listing. A history that can't be confirmed is unknown.
func (l *look) confirmHistories(ctx context.Context, rows []row, repositories []state.Repository) {
	for i := range rows {
		h := &rows[i].host
		if h.History == nil || !slices.ContainsFunc(repositories, func(r state.Repository) bool { return isAhead(r, h.History) }) {
			continue
		}
		if m, isConnected := l.ports.machine(h.Name); isConnected {
			again, _ := l.probe(host.WithoutCachedProbes(ctx), *l.cfg.Node(h.Name), m, rows[i].root) // empty after an error
			h.History = again.host.History
		}
	}
}

// isAhead reports whether a repository has a run that would follow the last one in a host's history.
func isAhead(r state.Repository, history *state.HostHistory) bool {
	last := history.Runs[len(history.Runs)-1].Serial
	isNext := func(run *state.StoringRun) bool {
		return run != nil && run.Lineage == history.Lineage && run.Serial > last
	}
	return slices.ContainsFunc(r.WAL, func(s state.WALStream) bool { return isNext(s.Run) }) ||
		slices.ContainsFunc(r.Backups, func(b state.Backup) bool {
			return slices.ContainsFunc(b.Data, func(d state.BackupData) bool { return isNext(d.Run) })
		})
}
