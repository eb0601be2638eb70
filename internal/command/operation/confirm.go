package operation

import (
	"context"
	"slices"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/review"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/statemgr"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/stale"
)

// confirmation keeps the run of a saved plan within its approval.
type confirmation struct {
	session *Session
	saved   *plan.Plan
	digest  string

	dropped         []int // the steps that a new plan no longer has
	mayBeSuperseded bool
}

// addConfirmation makes a run confirm its plan, if that is the command's plan file or an interrupted plan.
func (s *Session) addConfirmation(request *apply.Request) {
	c := &confirmation{session: s, saved: request.Plan, digest: request.Digest}
	request.Omits = c.omits
	isMoveStage := c.saved.Move != nil && c.saved.Move.Stage != "" // it has the configuration of one side
	switch {
	case len(c.saved.Fingerprint.Managers) == 0:
	case c.digest == s.savedDigest:
		s.isUnconfirmed = true
		request.Confirm = func(ctx context.Context, seen *state.State, isResumed bool) error {
			err := c.begin(ctx, seen, isResumed)
			s.isUnconfirmed = err != nil
			return err
		}
	case c.digest == s.resumedDigest && !isMoveStage && !review.HasOnlyRoutineSteps(c.saved):
		request.Confirm = func(ctx context.Context, seen *state.State, isResumed bool) error {
			if isComparable := c.isRecorded(seen) && s.fits(c.saved) == nil; !isComparable { // only plan files are recorded
				return checkNotSuperseded(c.saved, seen, isResumed)
			}
			return c.compare(ctx, seen, isResumed)
		}
	}
}

func (c *confirmation) isRecorded(seen *state.State) bool {
	return seen.Swarm != nil && seen.Swarm.Record.Applied.Plan == c.digest
}

// begin confirms the plan under the locks, and records that it begins, so that another machine can continue it.
func (c *confirmation) begin(ctx context.Context, seen *state.State, isResumed bool) error {
	s := c.session
	c.mayBeSuperseded = s.mayBeSuperseded(c.saved, seen)
	err := c.compare(ctx, seen, isResumed)
	if err != nil || isResumed || c.mayBeSuperseded || seen.Swarm == nil || review.HasOnlyRoutineSteps(c.saved) {
		return err
	}
	err = s.updateRecord(ctx, seen, func(record *statemgr.Record) {
		s.markApplied(&record.Applied, c.saved, false)
		record.Applied.DroppedSteps = c.dropped
	})
	if err != nil && !IsInterruption(err) { // the end of the command writes it again, or fails
		s.warnOfRecord("The state record does not show that this plan has begun", err)
		return nil
	}
	return err
}

// compare plans the request again, and refuses the saved plan unless its approval covers the new one. Nothing can be
// deployed to a swarm that does not answer, so there the guards on hosts and raft logs decide. They also decide for
// the files of earlier releases, which have no request.
func (c *confirmation) compare(ctx context.Context, seen *state.State, isResumed bool) error {
	if err := checkNotSuperseded(c.saved, seen, isResumed); err != nil {
		return err
	}
	if seen.Swarm == nil || c.saved.Request == nil || review.HasOnlyRoutineSteps(c.saved) {
		return nil
	}
	reviewed := review.Of(c.saved)
	current, err := c.session.replan(ctx, c.saved, reviewed)
	if err != nil {
		return err
	}
	now, hasBegun := review.Of(current), isResumed || c.isRecorded(seen)
	now.Interruptions = review.FollowingInterruptions(c.saved, current)
	if mayHaveActed := isResumed || hasBegun && !now.Includes(reviewed); mayHaveActed {
		now = review.Continued(reviewed, now)
	}
	if differences := review.Compare(reviewed, now); len(differences) > 0 {
		differences = append(review.NewObstacles(reviewed, current), differences...)
		return &apply.StaleError{Begun: isResumed, Changes: lists.Map(differences, func(text string) plan.Change {
			return plan.Change{Kind: stale.EffectsChanged, Text: text, Remedy: diag.Remedy(diag.PlanStale)}
		})}
	}
	c.dropped = review.DroppedSteps(c.saved, current)
	if hasBegun { // a new plan may also lack a step that is half done
		c.dropped = lists.Filter(c.dropped, func(id int) bool {
			return c.isRecorded(seen) && slices.Contains(seen.Swarm.Record.Applied.DroppedSteps, id)
		})
		return nil
	}
	if c.saved.Fingerprint.Placed != nil && current.Fingerprint.Placed != nil {
		// The guard of the first step on a node compares from here.
		c.saved.Fingerprint.Placed = current.Fingerprint.Placed
	}
	return nil
}

// omits implements apply.Request.Omits.
func (c *confirmation) omits(step plan.Step) string {
	switch reviewed := c.session.promised().reviewed; {
	case slices.Contains(c.dropped, step.ID):
		return "a new plan no longer has this step"
	case reviewed != nil && !reviewed.CoversDeletions(step):
		return "the approved plan did not delete these backups, so they stay until the next prune"
	case c.mayBeSuperseded && (step.Schedules() || step.Prune != nil): // other changes refuse to start without the record
		return "the state record can't be read, so a later apply may have superseded this plan"
	}
	return ""
}
