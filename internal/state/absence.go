package state

import "time"

// The causes of an Absence.
const (
	AbsencePruned  = "pruned"  // retention deleted the backup
	AbsenceRemoved = "removed" // a person removed it with requeen, or accepted its loss
	AbsenceLost    = "lost"    // it is gone or destroyed, and requeen did not remove it
)

// Absence says why a repository no longer has a backup.
type Absence struct {
	ID, Cause string
	SeenAt    time.Time // when the backup was last seen
}
