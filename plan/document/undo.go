package document

import "slices"

// Undo describes how the restore of a plan can be undone: by restoring a backup of what it replaces. That backup is stored
// before anything is replaced. If it is read before the stop, later steps add the last changes.
type Undo struct {
	// ID identifies the restore or rollback. The backup has it in undoes.
	ID string `json:"id"`
	// Parts are the -only and -exclude flags that select what the plan replaces.
	Parts []string `json:"parts"`
}

// IsForUndo reports whether the step saves what the plan's restore replaces, and so must succeed before that.
func (s Step) IsForUndo() bool { return s.Undoes != "" && s.Kind != StoreChanges }

// StepOf returns the plan's first step of a kind, or the zero Step.
func (p *Plan) StepOf(kind Kind) Step {
	if at := slices.IndexFunc(p.Steps, func(s Step) bool { return s.Kind == kind }); at >= 0 {
		return p.Steps[at]
	}
	return Step{}
}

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
