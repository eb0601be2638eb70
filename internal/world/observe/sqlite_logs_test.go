package observe

import (
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

func TestSQLiteLogsAreFoundInServicesThatABackupStops(t *testing.T) {
	for stopped, want := range map[string]string{"notes": "/app/app.db-wal", "other": ""} {
		l := &look{cfg: &schema.Config{Backups: []schema.Backup{{Data: []schema.Data{{Quiesce: []string{stopped}}}}}}, o: Options{}.withDefaults()}
		tasks := []state.LocalContainer{{ID: "task", Service: "notes", Running: true, Mounts: []state.DataMount{{Type: state.MountBind, Source: "/srv/app.db"}}}}
		if l.addSQLiteLogs(t.Context(), &fakeClient{}, tasks); tasks[0].SQLiteLog != want {
			t.Errorf("%s is stopped: the log is %q, want %q", stopped, tasks[0].SQLiteLog, want)
		}
	}
}
