package backup

import (
	"context"
	"slices"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
)

// runRecords holds what each of the nodes has answered when it was to remember a backup.
type runRecords struct {
	nodes    []string
	runs     []*state.StoringRun
	problems []error
}

func isOnHost(d ports.StoredData) bool { return d.Data.IsOnHostDisk() }

// recordRun has each host with data remember the backup. It is called after the data was read, so that a snapshot which
// remembers the backup also has its data.
func (room *Effects) recordRun(ctx context.Context, req ports.StoreRequest) (r runRecords) {
	if req.Undoes != "" { // No backup continues it.
		return r
	}
	r.nodes = lists.SortedUnique(lists.Map(lists.Filter(req.Data, isOnHost), func(d ports.StoredData) string { return d.Data.Node }))
	r.runs, r.problems = parallel.MapWithErrors(r.nodes, reach.MaxConcurrentNodes, func(node string) (*state.StoringRun, error) {
		history, err := room.Reach.RecordRun(ctx, node, req.Run.Cluster, req.Run.ID)
		if err != nil {
			return nil, err
		}
		return history.LastRun(node), nil
	})
	return r
}

// applyTo returns a request's data with the hosts' records, and reports the hosts that have taken none.
func (r runRecords) applyTo(req ports.StoreRequest) []ports.StoredData {
	for _, problem := range r.problems {
		if problem != nil && req.NoteUnrecorded != nil {
			req.NoteUnrecorded(problem)
		}
	}
	return lists.Map(req.Data, func(d ports.StoredData) ports.StoredData {
		if at := slices.Index(r.nodes, d.Data.Node); at >= 0 && isOnHost(d) {
			d.Data.Run = r.runs[at]
		}
		return d
	})
}

// sinceAcceptedFork returns the backups with which a new backup's raft log is compared. Whoever accepts the state of a
// manager that went back to a snapshot gives up the logs from before that, too.
func sinceAcceptedFork(req ports.StoreRequest, earlier []state.Backup) []state.Backup {
	copies := lists.Map(req.Data, func(d ports.StoredData) state.BackupData { return d.Data })
	acceptsManager := func(b state.Backup) bool {
		return slices.ContainsFunc(b.Data, func(d state.BackupData) bool { return d.HasAcceptedFork && d.Node == b.Node })
	}
	if acceptsManager(state.Backup{Node: req.Run.Node, Data: copies}) {
		return nil
	}
	for _, accepted := range lists.Filter(earlier, acceptsManager) {
		earlier = lists.Filter(earlier, func(b state.Backup) bool { return !b.TakenAt.Before(accepted.TakenAt) })
	}
	return earlier
}
