package state

// StoppedConstraint keeps a global service from every node after a rollback has stopped it. It stays until somebody
// removes it.
const StoppedConstraint = "node.id==io.requeen.stopped"

// RollbackRecord is what the swarm knows of a rollback that is not at its end.
type RollbackRecord struct {
	ID    string   `json:"id"`    // of the rollback
	Parts []string `json:"parts"` // the -only and -exclude flags that ask for it
}

// IsUndo reports whether a backup is pinned because it holds what a rollback has replaced.
func (b *Backup) IsUndo() bool {
	return b.Pinned != nil && b.Pinned.UndoneRollback() != ""
}
