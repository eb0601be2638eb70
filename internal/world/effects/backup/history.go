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

// withRunRecorded has each host with data remember the backup, and returns the data with the hosts' records. It is called
// after the data was read, so that a snapshot which remembers the backup also has its data.
func (room *Effects) withRunRecorded(ctx context.Context, req ports.StoreRequest) []ports.StoredData {
	if req.Undoes != "" { // No backup continues it.
		return req.Data
	}
	isOnHost := func(d ports.StoredData) bool { return d.Data.IsOnHostDisk() }
	nodes := lists.SortedUnique(lists.Map(lists.Filter(req.Data, isOnHost), func(d ports.StoredData) string { return d.Data.Node }))
	problems := make([]error, len(nodes))
	runs := parallel.Map(nodes, reach.MaxConcurrentNodes, func(node string) *state.StoringRun {
		history, err := room.Reach.RecordRun(ctx, node, req.Run.Cluster, req.Run.ID)
		if err != nil {
			problems[slices.Index(nodes, node)] = err
			return nil
		}
		return history.LastRun(node)
	})
	for _, problem := range problems {
		if problem != nil && req.NoteUnrecorded != nil {
			req.NoteUnrecorded(problem)
		}
	}
	return lists.Map(req.Data, func(d ports.StoredData) ports.StoredData {
		if isOnHost(d) {
			d.Data.Run = runs[slices.Index(nodes, d.Data.Node)]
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
