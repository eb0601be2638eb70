package verdict

import "github.com/requeen/requeen/internal/state"

// ConcernsUnreachableData reports whether the flaw concerns data that should be backed up but that no backup step can
// read: data on an undeclared node, or a database without a volume.
func (f Flaw) ConcernsUnreachableData() bool {
	return (f.Kind == UndeclaredNode || f.Kind == DatabaseWithoutVolume) && f.State == NotProtected
}

// IsRelevantToBackup reports whether the flaw is relevant to a backup of the given block. For a quick backup, only lists its
// applications, and those decide instead of the block.
func (f Flaw) IsRelevantToBackup(block string, only []string) bool {
	if len(only) > 0 {
		return state.IncludesApplication(only, f.Applications...)
	}
	return f.BackupBlockName == block
}
