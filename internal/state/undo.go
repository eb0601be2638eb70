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

// NodesWithUnknownUndoChanges returns the nodes of those of an undo's sources whose hosts neither keep their last changes
// nor say that there were none.
func (s *State) NodesWithUnknownUndoChanges(undoID string, sources []BackupData) (nodes []string) {
	for _, d := range sources {
		h := s.Host(d.Node)
		isKnown := h != nil && (slices.Contains(h.UndoChanges, undoID) || slices.Contains(h.UnchangedUndos, undoID))
		if d.MayLackLastWrites && !isKnown && !slices.Contains(nodes, d.Node) {
			nodes = append(nodes, d.Node)
		}
	}
	return nodes
}

// Completes reports whether b is the undo early together with the last changes, which were stored later.
func (b *Backup) Completes(early *Backup) bool {
	return b.Undoes != "" && b.Undoes == early.Undoes && b.TakenAt.Equal(early.TakenAt) && b.UploadedAt.After(early.UploadedAt)
}
