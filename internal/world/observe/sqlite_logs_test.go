package observe

import (
	"context"
	"errors"
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/schema"
)

func TestSQLiteLogsAreFoundInServicesThatABackupStops(t *testing.T) {
	for stopped, want := range map[string]string{"notes": "/app/app.db-wal", "other": ""} {
		l := &look{cfg: &schema.Config{Backups: []schema.Backup{{Data: []schema.Data{{Quiesce: []string{stopped}}}}}}, o: Options{}.withDefaults()}
		tasks := []state.LocalContainer{{ID: "task", Service: "notes", Running: true, Mounts: []state.DataMount{{Type: state.MountBind, Source: "/srv/app.db"}}}}
		if l.addSQLiteLogsLostOnStop(t.Context(), &fakeClient{}, &state.Host{Storage: &state.Storage{Containers: tasks}}); tasks[0].SQLiteLog != want {
			t.Errorf("%s is stopped: the log is %q, want %q", stopped, tasks[0].SQLiteLog, want)
		}
	}
}

// failingLogs is an engine whose first searches for logs fail.
type failingLogs struct {
	engineAPI
	failures int
}

func (e *failingLogs) FindContainerLayerLogs(context.Context, func(string) bool, ...string) ([]engine.ContainerLayerDatabaseLog, error) {
	if e.failures--; e.failures >= 0 {
		return nil, errors.New("the container is being removed")
	}
	return nil, nil
}

func TestALogIsUnknownOnlyIfTheSearchBesideAFileKeepsFailing(t *testing.T) {
	cfg := &schema.Config{Backups: []schema.Backup{{Data: []schema.Data{{Quiesce: []string{"notes"}}}}}}
	for _, c := range []struct {
		kind      string
		failures  int
		isUnknown bool
	}{{state.PathFile, 1, false}, {state.PathFile, 2, true}, {state.PathDirectory, 2, false}} {
		task := state.LocalContainer{Service: "notes", Running: true, Mounts: []state.DataMount{{Type: state.MountBind, Source: "/srv/db"}}}
		storage := &state.Storage{Containers: []state.LocalContainer{task}, Paths: []state.LocalPath{{Path: "/srv/db", Kind: c.kind}}}
		l := &look{cfg: cfg, o: Options{}.withDefaults()}
		l.addSQLiteLogsLostOnStop(t.Context(), &failingLogs{failures: c.failures}, &state.Host{Storage: storage})
		if storage.Containers[0].IsSQLiteLogUnknown != c.isUnknown {
			t.Errorf("%+v: the task is %+v", c, storage.Containers[0])
		}
	}
}
