package state

import "slices"

// UnstoredUndoChanges returns the newest undo of a restore, and the names of the hosts that still keep the last changes
// before that restore's stop. Until those are stored, the undo lacks them.
func (s *State) UnstoredUndoChanges(restoreID string) (undo *Backup, hosts []string) {
	undo = NewestUndo(s.Repositories, restoreID)
	for i := range s.Hosts {
		if h := &s.Hosts[i]; undo != nil && slices.Contains(h.UndoChanges, undo.ID) {
			hosts = append(hosts, h.Name)
		}
	}
	return undo, hosts
}

// Completes reports whether b is the undo early together with the last changes, which were stored later.
func (b *Backup) Completes(early *Backup) bool {
	return b.Undoes != "" && b.Undoes == early.Undoes && b.TakenAt.Equal(early.TakenAt) && b.UploadedAt.After(early.UploadedAt)
}
