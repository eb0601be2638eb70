package state

import "slices"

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
			if b.UndoneRestoreID() != id || b.Problem != nil {
				continue
			}
			if newest == nil || b.TakenAt.After(newest.TakenAt) || b.Completes(newest) {
				newest = b
			}
		}
	}
	return newest
}

// SwarmPart selects the swarm's own state in -only.
const SwarmPart = "swarm"

// IsOfSwarm reports whether the record is that of the stop before a restore of the whole swarm. No plan continues that
// restore from the record.
func (r RestoreRecord) IsOfSwarm() bool { return slices.Contains(r.Sources, SwarmPart) }

// ScopeOfSwarmUndo returns the value of Backup.Only for the backup that undoes a restore of the whole swarm.
func ScopeOfSwarmUndo() []string { return []string{SwarmPart, applicationPrefix + "*"} }

// IsUndoOfSwarm reports whether the backup undoes a restore of the whole swarm. It has only the data that was replaced,
// but is restored as a whole.
func (b *Backup) IsUndoOfSwarm() bool { return b.IsUndo() && slices.Contains(b.Only, SwarmPart) }
