package operation

import (
	"os"
	"path/filepath"
	"time"

	"github.com/requeen/requeen/internal/atomicfile"
)

// limitUpkeep lets a schedule with several runs a day read old data back, and run restic's prune, only until it has
// made the day's first backup. Days are those of UTC, as the shares of the read-back are. Call finish after the backup.
func (s *Session) limitUpkeep(opts BackupRunOptions, began time.Time) (finish func()) {
	schedule := s.cfg.Backup(opts.Name).Schedule
	if opts.Last == "" || schedule == nil || schedule.Period() >= 24*time.Hour {
		return func() {}
	}
	file, today := filepath.Join(s.journal, "upkeep:"+opts.Name), began.UTC().Format(time.DateOnly)
	lastDay, _ := os.ReadFile(file) // without the file the upkeep is due
	s.skipsUpkeep = string(lastDay) == today
	return func() {
		if s.skipsUpkeep || !s.hasMade(opts.Name) {
			return
		}
		if err := atomicfile.Write(file, []byte(today)); err != nil {
			s.warnOf("The next run will repeat today's read-back and pruning", err)
		}
	}
}
