package operation

import (
	"os"
	"path/filepath"
	"time"

	"github.com/requeen/requeen/internal/repository"
)

// limitUpkeep gives the run of a schedule with several runs a day the directory of that day. Days are those of UTC, as the
// shares of the read-back are. So each day begins without local copies. Call finish after the backup.
func (s *Session) limitUpkeep(opts BackupRunOptions, began time.Time) (finish func()) {
	schedule := s.cfg.Backup(opts.Name).Schedule
	if opts.Last == "" || schedule == nil || schedule.Period() >= 24*time.Hour {
		return func() {}
	}
	today := filepath.Join(s.journal, ".upkeep", opts.Name, began.UTC().Format(time.DateOnly))
	if _, err := os.Stat(today); err != nil {
		_ = os.RemoveAll(filepath.Dir(today)) // other days only take room
	}
	s.upkeep = repository.Upkeep(today)
	if err := os.MkdirAll(s.upkeep.Copies(), 0o700); err != nil {
		s.warnOf("The next run will repeat today's read-back and pruning", err)
	}
	return func() { // removes the copies that a whole run has not used
		copies, _ := os.ReadDir(s.upkeep.Copies())
		for _, c := range copies {
			if info, err := c.Info(); err == nil && info.ModTime().Before(began) && s.hasMade(opts.Name) {
				_ = os.Remove(filepath.Join(s.upkeep.Copies(), c.Name()))
			}
		}
	}
}
