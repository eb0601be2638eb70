package repository

import (
	"os"
	"path/filepath"
)

// Upkeep is the directory in which a schedule with several runs a day records the daily tasks that it has done today.
// With "" every task is due in every run.
type Upkeep string

// Copies returns the directory for store.Cached, or "".
func (u Upkeep) Copies() string {
	if u == "" {
		return ""
	}
	return filepath.Join(string(u), "copies")
}

// reset makes all tasks due again.
func (u Upkeep) reset() {
	records, _ := os.ReadDir(string(u)) // "" has none
	for _, record := range records {
		if !record.IsDir() {
			_ = os.Remove(filepath.Join(string(u), record.Name()))
		}
	}
}

// daily calls do, unless that task has succeeded in this repository today.
func (r *Repository) daily(task string, do func() error) error {
	if r.opts.Upkeep == "" {
		return do()
	}
	file := filepath.Join(string(r.opts.Upkeep), mark(r.opts.URL, task))
	if _, err := os.Stat(file); err == nil {
		return nil
	}
	err := do()
	if err == nil {
		_ = os.WriteFile(file, nil, 0o600) // without the file the next run repeats the task
	}
	return err
}
