package verdict

import "github.com/requeen/requeen/internal/state"

// IsBackupGap reports whether the flaw is of data that a backup should hold, and that no step can read.
func (f Flaw) IsBackupGap() bool {
	return (f.Kind == Undeclared || f.Kind == Homeless) && f.State == NotProtected
}

// Concerns reports whether the flaw is of a backup's block. For a quick backup, only has its applications, which count instead.
func (f Flaw) Concerns(block string, only []string) bool {
	if len(only) > 0 {
		return state.Includes(only, f.Applications...)
	}
	return f.Block == block
}
