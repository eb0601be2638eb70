package operation

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/journal"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/review"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/stale"
)

// isSuperseded reports whether another configuration has been applied since a plan was made.
func isSuperseded(p *plan.Plan, applied state.Applied) bool {
	isLater := applied.At.After(p.PlannedAt)
	if p.Request != nil {
		isLater = applied.Generation > p.Request.Generation
	}
	return isLater && applied.ConfigSHA256 != p.ConfigSHA256
}

// checkNotSuperseded refuses a superseded plan.
func checkNotSuperseded(p *plan.Plan, seen *state.State, hasBegun bool) error {
	if seen.Swarm == nil || !isSuperseded(p, seen.Swarm.Record.Applied) {
		return nil
	}
	applied := seen.Swarm.Record.Applied
	text := fmt.Sprintf("Another configuration (%.12s…) was applied at %s, after this plan was made. The plan could undo it.",
		applied.ConfigSHA256, words.Time(applied.At))
	change := plan.Change{Kind: stale.Superseded, Text: text, Remedy: diag.Remedy(diag.PlanStale)}
	return &apply.StaleError{Changes: []plan.Change{change}, Begun: hasBegun}
}

// admitSaved checks a saved plan against the state record before anything is locked or backed up. It reports whether
// another machine has already applied the plan. An interrupted run is checked under its locks.
func (s *Session) admitSaved(ctx context.Context, p *plan.Plan, digest string) (isApplied bool, err error) {
	runs, err := s.InterruptedRuns()
	isInterrupted := slices.ContainsFunc(runs, func(run InterruptedRun) bool { return run.Digest == digest })
	if hadNoSwarm := len(p.Fingerprint.Managers) == 0 && !p.Move.IsCutOver(); err != nil || isInterrupted || hadNoSwarm {
		return false, err
	}
	seen, err := s.Side(s.cfg).Observe(ctx)
	if err != nil || seen.Swarm == nil || seen.Swarm.Move.IsOpen() {
		return false, err
	}
	if p.Move.IsCutOver() { // it takes a lock of its own, and its stages are planned under that
		return false, (&confirmation{session: s, saved: p, digest: digest}).compare(ctx, seen, false)
	}
	applied := seen.Swarm.Record.Applied
	isApplied = applied.Plan == digest && applied.IsFinished && !journal.HasFinished(s.journal, p.Cluster, digest)
	return isApplied, checkNotSuperseded(p, seen, false)
}

// nextApplied returns how the state record changes once a plan has ended with a result, or nil if the plan has not begun.
func (s *Session) nextApplied(p *plan.Plan, result error) func(*state.Applied) {
	refusal, isRefused := errors.AsType[*apply.StaleError](result)
	if s.isUnconfirmed || isRefused && !refusal.Begun || inTheWay(result) || result != nil && !s.promised().hasRun {
		return nil
	}
	return func(applied *state.Applied) {
		if !isRefused || !isSuperseded(p, *applied) {
			s.markApplied(applied, p, result == nil)
		}
	}
}

// markApplied records that a plan has begun or finished.
func (s *Session) markApplied(applied *state.Applied, p *plan.Plan, isFinished bool) {
	switch {
	case applied.ConfigSHA256 == p.ConfigSHA256, !review.AppliesConfiguration(p):
	case applied.ConfigSHA256 == "" && len(review.Of(p).Changes) == 0: // it was in force before it was first recorded
		applied.ConfigSHA256 = p.ConfigSHA256
	default:
		*applied = state.Applied{ConfigSHA256: p.ConfigSHA256, Generation: applied.Generation + 1, At: s.Now().UTC()}
	}
	if s.savedDigest != "" && !review.HasOnlyRoutineSteps(p) {
		if applied.Plan != s.savedDigest {
			applied.DroppedSteps = nil
		}
		applied.Plan, applied.IsFinished = s.savedDigest, isFinished
	}
}

// mayBeSuperseded reports whether an unusable state record could hide an apply that is later than a saved plan.
// No recovery waits for the record.
func (s *Session) mayBeSuperseded(p *plan.Plan, seen *state.State) bool {
	isUnusable := seen.Swarm != nil && seen.Swarm.Record.IsUnusable() && !s.promised().mayReplaceRecord
	return isUnusable && s.savedDigest != "" && p.Recovery == nil
}
