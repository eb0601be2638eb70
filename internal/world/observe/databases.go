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

// withOneRetry repeats a probe that has failed, as one may when a container ends meanwhile. Both tries share the timeout.
func withOneRetry[T any](ctx context.Context, timeout time.Duration, probe func(context.Context) (T, error)) (T, error) {
	call, cancel := bounded(ctx, timeout)
	defer cancel()
	result, err := probe(call)
	if err != nil && call.Err() == nil {
		return probe(call)
	}
	return result, err
}

// addDatabases finds the database servers for a plan to show. A backup asks again.
func (l *look) addDatabases(ctx context.Context, m machine, storage *state.Storage) {
	found, err := withOneRetry(ctx, l.o.HostTimeout, func(ctx context.Context) (host.Databases, error) {
		return m.Databases(ctx, "")
	})
	storage.Databases, storage.AreDatabasesUnknown = found.Servers, err != nil
}

// addSQLiteLogs finds the logs that tasks would lose when a backup stops them. It needs the host's paths.
func (l *look) addSQLiteLogs(ctx context.Context, e engineAPI, h *state.Host) {
	mayBeDatabase := func(m state.DataMount) bool {
		p := h.Storage.Path(m.Source)
		isFile := p != nil && p.Kind == state.PathFile
		mayBeFile := (p == nil || p.Kind != state.PathDirectory) && applications.IsData(m.Source, h.Engine.DataRoot)
		return m.Type == state.MountBind && !m.ReadOnly && (isFile || mayBeFile)
	}
	isMounted := map[string]bool{}
	var tasks []*state.LocalContainer
	for i, c := range h.Storage.Containers {
		stops := func(d schema.Data) bool { return slices.Contains(d.Quiesce, c.Service) }
		if c.Running && slices.ContainsFunc(l.cfg.Backups, func(b schema.Backup) bool { return slices.ContainsFunc(b.Data, stops) }) {
			tasks = append(tasks, &h.Storage.Containers[i])
			for _, m := range lists.Filter(c.Mounts, func(m state.DataMount) bool { return m.Type == state.MountBind }) {
				isMounted[m.Source] = true
			}
		}
	}
	if len(isMounted) == 0 {
		return
	}
	logs, err := withOneRetry(ctx, l.o.HostTimeout, func(ctx context.Context) ([]engine.FileLog, error) {
		return e.FileLogs(ctx, func(source string) bool { return isMounted[path.Clean(source)] }, "-wal")
	})
	for _, task := range tasks {
		task.SQLiteLog = lists.Find(logs, func(log engine.FileLog) bool { return log.Container == task.ID }).Path
		task.IsSQLiteLogUnknown = err != nil && slices.ContainsFunc(task.Mounts, mayBeDatabase)
	}
}
