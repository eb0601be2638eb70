package observe

import (
	"context"
	"path"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/schema"
)

// withOneRetry calls probe, and calls it once more if it fails, as it may when a container exits during the call. Both
// attempts share the timeout.
func withOneRetry[T any](
	ctx context.Context, timeout time.Duration, probe func(context.Context) (T, error),
) (T, error) {
	call, cancel := bounded(ctx, timeout)
	defer cancel()
	result, err := probe(call)
	if err != nil && call.Err() == nil {
		return probe(call)
	}
	return result, err
}

// findDatabaseServers returns the host's running database servers. The list is for a plan to show; a backup detects the
// servers again.
func (l *look) findDatabaseServers(ctx context.Context, m machine) (host.DatabaseReport, error) {
	return withOneRetry(ctx, l.o.HostTimeout, func(ctx context.Context) (host.DatabaseReport, error) {
		return m.FindDatabases(ctx, "")
	})
}

// addSQLiteLogsLostOnStop records, for each task that a backup would stop, an SQLite write-ahead log that would be lost with the
// task's container. h.Storage.Paths must already be filled in.
func (l *look) addSQLiteLogsLostOnStop(ctx context.Context, e engineAPI, h *state.Host) {
	mayBeDatabase := func(m state.DataMount) bool {
		p := h.Storage.Path(m.Source)
		switch {
		case m.Type != state.MountBind || m.ReadOnly:
			return false
		case p != nil && p.Kind == state.PathFile:
			return true
		case p != nil && p.Kind == state.PathDirectory:
			return false
		}
		return applications.MayHoldApplicationData(m.Source, h.Engine.DataRoot)
	}
	isMounted := map[string]bool{}
	var tasks []*state.LocalContainer
	for i, c := range h.Storage.Containers {
		if c.Running && isStoppedByBackup(l.cfg.Backups, c.Service) {
			tasks = append(tasks, &h.Storage.Containers[i])
			for _, m := range lists.Filter(c.Mounts, func(m state.DataMount) bool { return m.Type == state.MountBind }) {
				isMounted[m.Source] = true
			}
		}
	}
	if len(isMounted) == 0 {
		return
	}
	logs, err := withOneRetry(ctx, l.o.HostTimeout, func(ctx context.Context) ([]engine.ContainerLayerDatabaseLog, error) {
		return e.FindContainerLayerLogs(ctx, func(source string) bool { return isMounted[path.Clean(source)] }, "-wal")
	})
	for _, task := range tasks {
		task.SQLiteLog = lists.Find(logs, func(log engine.ContainerLayerDatabaseLog) bool {
			return log.Container == task.ID
		}).Path
		task.IsSQLiteLogUnknown = err != nil && slices.ContainsFunc(task.Mounts, mayBeDatabase)
	}
}

// isStoppedByBackup reports whether any backup block lists the service in quiesce.
func isStoppedByBackup(backups []schema.Backup, service string) bool {
	stops := func(d schema.Data) bool { return slices.Contains(d.Quiesce, service) }
	return slices.ContainsFunc(backups, func(b schema.Backup) bool { return slices.ContainsFunc(b.Data, stops) })
}
