package document

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// RestoreNotes returns the notes that keep a later recovery from undoing a plan's restores. reverted is the result of
// RevertedBy. A part that is put back to its newest backup needs a note only to replace an earlier one.
func RestoreNotes(p *Plan, seen *state.State, reverted []state.RevertedPart) []state.RestoreNote {
	if p.Move != nil || seen.Swarm == nil {
		return nil
	}
	p = p.WithInterruptedRestore()
	parts := slices.Clone(reverted)
	for _, part := range p.replacedParts() {
		earlier := seen.RestoresOf(part.ID)
		isListed := slices.ContainsFunc(parts, func(o state.RevertedPart) bool { return o.ID == part.ID })
		if len(earlier) > 0 && !isListed {
			part.OutdatedAt = earlier[len(earlier)-1].OutdatedAt
			parts = append(parts, part)
		}
	}
	return lists.Map(parts, func(part state.RevertedPart) state.RestoreNote {
		part.IsComplete = slices.ContainsFunc(p.replacedParts(), func(o state.RevertedPart) bool { return o.ID == part.ID })
		note := state.RestoreNote{RevertedPart: part, At: p.PlannedAt.UTC(), Epoch: seen.Swarm.Epoch}
		for _, s := range p.Steps {
			if replays := s.Replays(); len(replays) > 0 && s.DataRestore.Kind+"."+s.DataRestore.Name == part.ID {
				note.ReplayTarget, note.HasReplayedAll = replays[0].Target, replays[0].Target.IsZero()
			}
		}
		return note
	})
}

// replacedParts returns the applications and sources that the plan replaces completely by their own copies in a backup.
func (p *Plan) replacedParts() (parts []state.RevertedPart) {
	if r := p.Rollback; r != nil {
		for _, id := range state.ApplicationIDs(r.Applications) {
			if slices.Contains(p.CompletelyRestored(), id) {
				parts = append(parts, state.RevertedPart{ID: id, From: r.Backup})
			}
		}
	}
	for _, s := range p.Steps {
		if d := s.DataRestore; s.Kind == RestoreVolume && d.Inside == nil && (d.Replace || d.Gone) {
			parts = append(parts, state.RevertedPart{ID: d.Kind + "." + d.Name, From: d.Backup})
		}
	}
	return parts
}
