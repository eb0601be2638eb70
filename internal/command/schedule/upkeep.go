package schedule

import (
	"os"
	"path/filepath"
	"time"

	"github.com/requeen/requeen/internal/repository"
)

// limitUpkeep gives the run of a schedule with several runs a day the directory of that day. Days are those of UTC, as the
// shares of the read-back are. So each day begins without local copies. Call finish after the backup.
func (s *Runner) limitUpkeep(opts BackupRunOptions, began time.Time) (finish func(hasMadeBackup bool)) {
	schedule := s.Config().Backup(opts.Name).Schedule
	if opts.Last == "" || schedule == nil || schedule.Period() >= 24*time.Hour {
		return func(bool) {}
	}
	today := filepath.Join(s.JournalRoot(), ".upkeep", opts.Name, began.UTC().Format(time.DateOnly))
	if _, err := os.Stat(today); err != nil {
		_ = os.RemoveAll(filepath.Dir(today)) // other days only take room
	}
	upkeep := repository.Upkeep(today)
	s.Upkeep = upkeep
	if err := os.MkdirAll(upkeep.Copies(), 0o700); err != nil {
		s.Warn("The next run will repeat today's read-back and pruning", err)
	}
	return func(hasMadeBackup bool) { // removes the copies that a whole run has not used
		copies, _ := os.ReadDir(upkeep.Copies())
		for _, c := range copies {
			if info, err := c.Info(); err == nil && info.ModTime().Before(began) && hasMadeBackup {
				_ = os.Remove(filepath.Join(upkeep.Copies(), c.Name()))
			}
		}
	}
}
