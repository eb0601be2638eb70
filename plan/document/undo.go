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

// MakesUndo reports whether the plan's own steps make the backup that undoes its restore.
func (p *Plan) MakesUndo() bool { return slices.ContainsFunc(p.Steps, Step.IsForUndo) }
