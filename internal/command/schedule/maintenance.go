package schedule

import (
	"os"
	"path/filepath"
	"time"

	"github.com/requeen/requeen/internal/repository"
)

// limitMaintenanceToDaily makes the runs of a schedule that runs several times a day share one directory per day, so
// that the repository's read-back and pruning happen only once a day. It uses UTC days, as the read-back does.
func (s *Runner) limitMaintenanceToDaily(opts BackupRunOptions, began time.Time) {
	schedule := s.Config().Backup(opts.Name).Schedule
	if opts.Last == "" || schedule == nil || schedule.Period() >= 24*time.Hour {
		return
	}
	today := filepath.Join(s.JournalRoot(), ".upkeep", opts.Name, began.UTC().Format(time.DateOnly))
	if _, err := os.Stat(today); err != nil {
		_ = os.RemoveAll(filepath.Dir(today)) // the directories of earlier days only use up space
	}
	s.DailyMaintenanceDir = repository.DailyTaskDir(today)
	if err := os.MkdirAll(today, 0o700); err != nil {
		s.Warn("The next run will repeat today's read-back and pruning", err)
	}
}
