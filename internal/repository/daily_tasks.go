package repository

import (
	"os"
	"path/filepath"
)

// DailyTaskDir is the path of a local directory that records which daily maintenance tasks, such as pruning, are done for
// today. Schedules with several runs a day use it. If it is "", every task is due in every run.
type DailyTaskDir string

// markAllTasksDue makes all daily tasks due again.
func (u DailyTaskDir) markAllTasksDue() {
	records, _ := os.ReadDir(string(u)) // the path "" yields no records
	for _, record := range records {
		_ = os.Remove(filepath.Join(string(u), record.Name()))
	}
}

// runOncePerDay calls do, unless the named task has already succeeded for this repository today. Without a directory
// for these records, it always calls do.
func (r *Repository) runOncePerDay(task string, do func() error) error {
	if r.opts.Upkeep == "" {
		return do()
	}
	file := filepath.Join(string(r.opts.Upkeep), shortFingerprint(r.opts.URL, task))
	if _, err := os.Stat(file); err == nil {
		return nil
	}
	err := do()
	if err == nil {
		_ = os.WriteFile(file, nil, 0o600) // without the file the next run repeats the task
	}
	return err
}
