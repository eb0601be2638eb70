package document

import "slices"

// InterruptedRestore is what an interrupted run has restored. It counts as the work of the plan that ends the restore, so
// the same undo, notes and backup follow.
type InterruptedRestore struct {
	// Steps are the restore-volume steps that are done. They have no IDs, and are never run.
	Steps []Step `json:"steps,omitempty"`
	// Rollback is set if applications were rolled back.
	Rollback *Rollback `json:"rollback,omitempty"`
}

// StepsDoneEarlier returns the restore-volume steps of the interrupted restore that the plan finishes.
func (p *Plan) StepsDoneEarlier() []Step {
	if p.Finishes == nil {
		return nil
	}
	return p.Finishes.Steps
}

// WithInterruptedRestore returns the plan as if it had itself made the restore that it finishes.
func (p *Plan) WithInterruptedRestore() *Plan {
	if p.Finishes == nil {
		return p
	}
	whole := *p
	whole.Steps, whole.Finishes = slices.Concat(p.Finishes.Steps, p.Steps), nil
	if whole.Rollback == nil {
		whole.Rollback = p.Finishes.Rollback
	}
	return &whole
}
