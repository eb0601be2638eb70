package state

// UnsatisfiableStopConstraint is a placement constraint that no node satisfies. A rollback adds it to stop a global service, and
// it stays until a person removes it.
const UnsatisfiableStopConstraint = "node.id==io.requeen.stopped"

// RollbackRecord is the swarm's record of an unfinished rollback, which restores applications' definitions together
// with their data.
type RollbackRecord struct {
	ID    string   `json:"id"`    // the rollback's ID
	Parts []string `json:"parts"` // the -only and -exclude flags that requested the rollback
}

// IsUndo reports whether the backup holds the state that a restore or rollback has replaced, and so can undo it.
func (b *Backup) IsUndo() bool { return b.UndoneRestoreID() != "" }

// UndoneRestoreID returns the ID of the restore or rollback that the backup undoes, or "". Earlier releases wrote it
// into the backup's pin.
func (b *Backup) UndoneRestoreID() string {
	if b.Undoes == "" && b.Pinned != nil {
		return b.Pinned.Undoes
	}
	return b.Undoes
}

// NewestUndo returns the newest intact backup that undoes the restore or rollback with the given ID, or nil.
func NewestUndo(repositories []Repository, id string) (newest *Backup) {
	for _, r := range repositories {
		for i := range r.Backups {
			b := &r.Backups[i]
			if b.UndoneRestoreID() == id && b.Problem == nil && (newest == nil || b.TakenAt.After(newest.TakenAt)) {
				newest = b
			}
		}
	}
	return newest
}
