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
		s.limitMaintenanceToDaily(BackupRunOptions{Name: "state", Last: last}, time.Now())
		if upkeep := s.EffectsOptions().Repositories["nas"].Upkeep; upkeep != "" {
			t.Errorf("%+v: %s", schedule, upkeep)
		}
	}
}

func TestUpkeepBeginsAnewEachDay(t *testing.T) {
	journal := t.TempDir()
	for run := range 49 {
		s, began := scheduledRunner(t, journal, schema.Schedule{Every: time.Hour}), time.Date(2026, 3, 1, run, 59, 59, 0, time.UTC).In(time.FixedZone("", 5*3600))
		s.limitMaintenanceToDaily(BackupRunOptions{Name: "state", Last: "last"}, began)
		if records, _ := filepath.Glob(filepath.Join(journal, ".upkeep", "state", "*", "*")); len(records) != min(run%24, 1) {
			t.Fatalf("run %d begins with %q", run, records)
		}
		if err := os.WriteFile(filepath.Join(string(s.EffectsOptions().Repositories["nas"].Upkeep), "task"), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}
