package schedule

import (
	"os"
	"path/filepath"
	"time"

	"github.com/requeen/requeen/internal/repository"
)

// limitMaintenanceToDaily makes the runs of a schedule that runs several times a day share one directory per day, so
// that the repository's read-back and pruning happen only once a day. It uses UTC days, as the read-back does. Each day
// starts without cached copies. The caller must call finish after the backup.
func (s *Runner) limitMaintenanceToDaily(opts BackupRunOptions, began time.Time) (finish func(hasMadeBackup bool)) {
	schedule := s.Config().Backup(opts.Name).Schedule
	if opts.Last == "" || schedule == nil || schedule.Period() >= 24*time.Hour {
		return func(bool) {}
	}
	today := filepath.Join(s.JournalRoot(), ".upkeep", opts.Name, began.UTC().Format(time.DateOnly))
	if _, err := os.Stat(today); err != nil {
		_ = os.RemoveAll(filepath.Dir(today)) // the directories of earlier days only use up space
	}
	upkeep := repository.DailyTaskDir(today)
	s.DailyMaintenanceDir = upkeep
	if err := os.MkdirAll(upkeep.ObjectCacheDir(), 0o700); err != nil {
		s.Warn("The next run will repeat today's read-back and pruning", err)
	}
	return func(hasMadeBackup bool) { // deletes the cached copies that a complete run has not used
		copies, _ := os.ReadDir(upkeep.ObjectCacheDir())
		for _, c := range copies {
			if info, err := c.Info(); err == nil && info.ModTime().Before(began) && hasMadeBackup {
				_ = os.Remove(filepath.Join(upkeep.ObjectCacheDir(), c.Name()))
			}
		}
	}
}
