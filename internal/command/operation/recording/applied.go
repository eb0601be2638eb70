package recording

import (
	"fmt"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/review"
	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// IsSupersededByLaterApply reports whether another configuration has been applied since a plan was made.
func IsSupersededByLaterApply(p *document.Plan, applied state.Applied) bool {
	isLater := applied.At.After(p.PlannedAt)
	if p.Request != nil {
		isLater = applied.Generation > p.Request.Generation
	}
	return isLater && applied.ConfigSHA256 != p.ConfigSHA256
}

// CheckNotSuperseded returns an *apply.StaleError for a superseded plan. hasBegun reports that the plan's run has begun.
func CheckNotSuperseded(p *document.Plan, seen *state.State, hasBegun bool) error {
	if seen.Swarm == nil || !IsSupersededByLaterApply(p, seen.Swarm.Record.Applied) {
		return nil
	}
	applied := seen.Swarm.Record.Applied
	text := fmt.Sprintf("Another configuration (%.12s…) was applied at %s, after this plan was made. The plan could undo it.",
		applied.ConfigSHA256, words.Time(applied.At))
	change := stale.Change{Kind: stale.Superseded, Text: text, Remedy: diag.Remedy(diag.PlanStale)}
	return &apply.StaleError{Changes: []stale.Change{change}, Begun: hasBegun}
}

// UnusableRecordMayHideLaterApply reports whether an unusable state record could hide an apply that is later than the
// command's plan file. It is false for a recovery, which never waits for the record.
func (r Recorder) UnusableRecordMayHideLaterApply(p *document.Plan, seen *state.State) bool {
	if r.Approvals.PlanFileDigest == "" || r.Approvals.MayOverwriteUnusableStateRecord() || p.Recovery != nil {
		return false
	}
	return seen.Swarm != nil && seen.Swarm.Record.IsUnusable()
}

// MarkApplyBegunOrFinished changes the state record's entry on the last apply to say that a plan has begun or finished.
func (r Recorder) MarkApplyBegunOrFinished(applied *state.Applied, p *document.Plan, isFinished bool) {
	switch {
	case applied.ConfigSHA256 == p.ConfigSHA256, !review.AppliesConfiguration(p):
	case applied.ConfigSHA256 == "" && len(review.EffectsOf(p).Changes) == 0: // it was in force before it was first recorded
		applied.ConfigSHA256 = p.ConfigSHA256
	default:
		*applied = state.Applied{ConfigSHA256: p.ConfigSHA256, Generation: applied.Generation + 1, At: r.Workspace.Now().UTC(),
			CopiedWith: applied.CopiedWith, CopiedFrom: applied.CopiedFrom, MaskingProofs: applied.MaskingProofs}
	}
	if copyOf := r.Workspace.Config().Cluster.CopyOf; copyOf != nil && p.Rollback != nil {
		recordCopiedApplications(applied, p.Rollback, copyOf.Digest(), isFinished)
	}
	digest := r.Approvals.PlanFileDigest
	if digest == "" || review.HasOnlyScheduledBackupSteps(p) {
		return
	}
	if applied.Plan != digest {
		applied.DroppedSteps = nil
	}
	applied.Plan, applied.IsFinished = digest, isFinished
}
