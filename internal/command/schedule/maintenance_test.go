package schedule

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/requeen/requeen/schema"
)

func scheduledRunner(t *testing.T, journal string, schedule schema.Schedule) *Runner {
	s := newRunner(t, &schema.Config{Repositories: []schema.Repository{{Name: "nas"}}, Backups: []schema.Backup{{Name: "state", Schedule: &schedule}}})
	s.JournalDir = journal
	return s
}

func TestRunsByHandAndNightlyRunsDoAllUpkeep(t *testing.T) {
	for last, schedule := range map[string]schema.Schedule{"": {Every: time.Hour}, "last": {At: "03:10"}} {
		s := scheduledRunner(t, t.TempDir(), schedule)
		s.limitMaintenanceToDaily(BackupRunOptions{Name: "state", Last: last}, time.Now())(false)
		if upkeep := s.EffectsOptions().Repositories["nas"].Upkeep; upkeep != "" {
			t.Errorf("%+v: %s", schedule, upkeep)
		}
	}
}

func TestUpkeepBeginsAnewEachDay(t *testing.T) {
	journal := t.TempDir()
	for run := range 49 {
		s, began := scheduledRunner(t, journal, schema.Schedule{Every: time.Hour}), time.Date(2026, 3, 1, run, 59, 59, 0, time.UTC).In(time.FixedZone("", 5*3600))
		finish := s.limitMaintenanceToDaily(BackupRunOptions{Name: "state", Last: "last"}, began)
		if copies, _ := filepath.Glob(filepath.Join(journal, ".upkeep", "state", "*", "copies", "*")); len(copies) != min(run%24, 1) {
			t.Fatalf("run %d begins with %q", run, copies)
		}
		hasFailed := run == 5
		if !hasFailed {
			file := filepath.Join(s.EffectsOptions().Repositories["nas"].Upkeep.ObjectCacheDir(), began.Format("15"))
			if os.WriteFile(file, nil, 0o600) != nil || os.Chtimes(file, began, began) != nil {
				t.Fatal("can't write", file)
			}
		}
		finish(!hasFailed)
	}
}
