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

// IsUndo reports whether the backup is pinned because it holds the state that a rollback replaced, and so can undo that
// rollback.
func (b *Backup) IsUndo() bool {
	return b.Pinned != nil && b.Pinned.Undoes != ""
}
