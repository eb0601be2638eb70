package state

import "time"

// These constants are the values of Absence.Cause.
const (
	AbsencePruned  = "pruned"  // the retention rules deleted the backup
	AbsenceRemoved = "removed" // a person removed the backup with requeen, or accepted its loss
	AbsenceLost    = "lost"    // the backup is gone or destroyed, and requeen did not remove it
)

// Absence records why a repository no longer has a backup.
type Absence struct {
	ID     string    // the backup's ID
	Cause  string    // AbsencePruned, AbsenceRemoved or AbsenceLost
	SeenAt time.Time // when the backup was last seen in the repository
}
