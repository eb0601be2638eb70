package document

import "slices"

// Undo describes how the restore of a plan can be undone: by restoring a backup of what it replaces. That backup is read
// after the services have stopped, and stored before anything is replaced.
type Undo struct {
	// ID identifies the restore or rollback. The backup has it in undoes.
	ID string `json:"id"`
	// Parts are the -only and -exclude flags that select what the plan replaces.
	Parts []string `json:"parts"`
}

// IsForUndo reports whether the step makes the backup that undoes the plan's restore.
func (s Step) IsForUndo() bool { return s.Undoes != "" }

// RestoresNamedFiles reports whether the step restores the files that -files names.
func (s Step) RestoresNamedFiles() bool {
	return s.Kind == RestoreFiles && len(s.DataRestore.Routes) == 0
}

// MakesUndo reports whether the plan's own steps make the backup that undoes its restore.
func (p *Plan) MakesUndo() bool { return slices.ContainsFunc(p.Steps, Step.IsForUndo) }

// StopsOldSwarm reports whether s stops workloads in a swarm that the plan then replaces, so that the undo has their last
// writes. No step starts them again.
func (p *Plan) StopsOldSwarm(s Step) bool {
	holdsEngine := func(later Step) bool { return later.ID > s.ID && later.Kind.HoldsEngine() }
	return s.RestoresData() && p.Recovery != nil && p.Undo != nil && slices.ContainsFunc(p.Steps, holdsEngine)
}
