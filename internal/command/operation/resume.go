package operation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/asked"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/planfile"
)

// InterruptedRun is a run that was begun on this machine and is not finished.
type InterruptedRun struct {
	apply.Journal
	Plan   *plan.Plan
	Digest string
	Broken error // why its plan can't be read; it has none then
	// stands tells that it has begun to replace a swarm which answers still: whoever changed his
	// mind closes it, and the next plan lets that swarm have its managers back.
	stands bool
}

// replaced tells whether it has begun to replace or destroy something.
func (c InterruptedRun) replaced() bool { return c.Broken == nil && c.Plan.Replaced(c.Intended) }

func (c InterruptedRun) cut() asked.Cut { return asked.Cut{Journal: c.Journal, Plan: c.Plan} }

// InterruptedRuns are those of the cluster, the newest first.
func (s *Session) InterruptedRuns() ([]InterruptedRun, error) {
	journals, err := apply.Unfinished(s.journal, s.cfg.Cluster.Name)
	if err != nil {
		return nil, err
	}
	var list []InterruptedRun
	for _, j := range journals {
		if j.IsOfOtherSwarm(s.cfg.Cluster.ID) {
			continue
		}
		c := InterruptedRun{Journal: j}
		if c.Plan, c.Digest, err = planfile.Decode(j.PlanBytes); err != nil {
			c.Broken = fmt.Errorf("the journal of an unfinished run in %s: %w", j.Dir, err)
		}
		list = append(list, c)
	}
	return list, nil
}

// resume finishes the runs of this cluster whose journals say that they were
// cut. One that can't be finished any more is closed: its manager is brought
// back, what it left is removed, and a new plan follows.
func (s *Session) resume(ctx context.Context, opts ApplyOptions) error {
	runs, err := s.InterruptedRuns()
	if err != nil {
		return err
	}
	if len(runs) > 0 {
		if err := s.checkExclusions(ctx, opts.Request); err != nil {
			return err
		}
	}
	for _, c := range runs {
		if err := s.MayBegin(); err != nil {
			return err
		}
		if c.Broken != nil {
			return c.Broken
		}
		open, err := c.IsOpen()
		if err != nil {
			return err
		}
		if !open {
			continue // the run before it has ended it, too
		}
		if StageOf(c) != "" {
			if isSettled, err := s.extensions().Moves.SettleStage(ctx, c); err != nil {
				return err
			} else if isSettled {
				continue
			}
		}
		if opts.meant().LeavesOut(c.cut()) {
			s.Sayf("The interrupted run does not continue, because -exclude leaves out what it restores: %s\n", c.Plan.Summary)
			if err := s.CloseRun(ctx, opts, c); err != nil {
				return err
			}
			continue
		}
		if s.isDumpOutdated(opts, c) {
			s.Sayf("The interrupted run does not continue, because its database block or your request has changed: %s\n", c.Plan.Summary)
			if err := s.CloseRun(ctx, opts, c); err != nil {
				return err
			}
			continue
		}
		goes, err := s.stillGood(ctx, opts, c)
		if err == nil && goes {
			err = s.goOn(ctx, opts, c)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// isDumpOutdated reports whether a run has stopped in the restore of a dump, and is not wanted as it was planned.
// The swarm's record keeps its clients waiting, and the next plan continues from there.
func (s *Session) isDumpOutdated(opts ApplyOptions, c InterruptedRun) bool {
	isOtherRequest := opts.Restore != "" && !opts.meant().Same(c.cut())
	return !c.Running && slices.ContainsFunc(c.Plan.Steps, func(step plan.Step) bool {
		isFeeding := step.DataRestore != nil && step.DataRestore.Dump != nil && slices.Index(c.Tried, step.ID) == max(len(c.Tried)-1, 0)
		return isFeeding && (isOtherRequest || !plan.DeclaresDump(s.cfg, step.DataRestore.Name, step.DataRestore.Dump))
	})
}

// goOn finishes a run, or closes one that can't be finished.
func (s *Session) goOn(ctx context.Context, opts ApplyOptions, c InterruptedRun) error {
	if opts.atWork = c.Running; !c.Running { // else it is not cut, and Start says so
		s.Sayf("Finishing the run that was cut: %s\n", c.Plan.Summary)
	}
	since, meant := s.Now(), opts.meant()
	s.applying, s.resumedDigest = c.Plan, c.Digest
	err := s.runPlan(ctx, opts, c.Plan, c.Digest, c.PlanBytes, true)
	opts.atWork = false
	if err == nil {
		s.hasContinued, s.hasRecovered = true, s.hasRecovered || c.Plan.Recovery != nil
		s.restored = s.restored || meant.RestoredBy(c.cut(), since)
		s.finished = append(s.finished, meant.BackedUpBy(c.cut(), s.made, since)...)
	}
	var stale *apply.StaleError
	var locked *apply.LockNeededError
	var ended *apply.NotApprovedError
	switch {
	case c.Running && errors.As(err, &ended): // it was interrupted since it was looked at
		return s.resume(ctx, opts)
	case errors.As(err, &locked):
		return s.CloseRun(ctx, opts, c)
	case !errors.As(err, &stale):
		return err
	}
	if err := s.closeOutdated(ctx, opts, c, stale); err != nil {
		return err
	}
	s.noteFinishedElsewhere(ctx, meant, c, since)
	return nil
}

// noteFinishedElsewhere keeps the command from repeating a restore that another run has finished for the ended one.
func (s *Session) noteFinishedElsewhere(ctx context.Context, meant asked.Wish, c InterruptedRun, now time.Time) {
	if meant.Restore == "" {
		return
	}
	if st, err := s.Observe(ctx); err == nil && meant.FinishedElsewhere(c.cut(), st, now) {
		s.Sayf("  This restore is already finished.\n")
		s.restored = true
	}
}

// stillGood tells whether a run is to be gone on with. One that destroys, and has not
// begun to, needs an approval as a new plan does; where its plan is too old or does not
// fit any more it is given up, and so it is if another restore is asked for.
func (s *Session) stillGood(ctx context.Context, opts ApplyOptions, c InterruptedRun) (bool, error) {
	defer s.readFor(c.Plan)()
	fate, err := opts.meant().Fate(c.cut(), func() (bool, error) {
		st, err := s.Observe(ctx)
		return err == nil && c.Plan.Stands(st), err
	})
	if err != nil {
		return false, err
	}
	switch fate {
	case asked.Closed:
		s.Sayf("The interrupted restore is not finished, since you ask for another one: %s\n", c.Plan.Summary)
		return false, s.CloseRun(ctx, opts, c)
	case asked.GivenUp:
		s.Sayf("requeen gives up the interrupted run, since you ask for a restore: %s\n", c.Plan.Summary)
		return false, s.GiveUpOrClose(ctx, opts, c)
	}
	if c.replaced() || c.Running {
		return true, nil
	}
	if len(apply.NeedsApproval(c.Plan)) == 0 {
		return true, nil
	}
	changes, err := apply.Outdated(ctx, s.ports(c.Plan), s.request(opts, c.Plan, c.Digest, c.PlanBytes, true, nil))
	if err != nil {
		return false, err
	}
	if len(changes) > 0 {
		s.Sayf("The interrupted run does not continue: %s\n  %s\n  It has replaced nothing, so requeen gives it up.\n", c.Plan.Summary, why(changes))
		s.noteFinishedElsewhere(ctx, opts.meant(), c, s.Now())
		return false, s.GiveUpOrClose(ctx, opts, c)
	}
	missing := apply.Check(c.Plan, c.Digest, apply.Approval{Digest: opts.Digest, Codes: opts.Approve})
	switch {
	case missing == nil:
		return true, nil
	case opts.unattended:
		d := s.lapsed(c, missing)
		d.Severity = diag.Warning
		terminal.ScreenOf(s.Err).Diagnostics(diag.Diagnostics{d})
		return false, nil
	case s.AutoApprove || opts.Digest != "" || s.CannotAsk() != "":
		return false, s.lapsed(c, missing)
	}
	s.Sayf("A run was interrupted before it replaced or destroyed anything. It needs your approval again. To give it up: requeen abandon\n\n")
	if err := s.PrintPlan(c.Plan, c.Digest); err != nil {
		return false, err
	}
	_, err = s.ask(opts, c.Plan)
	return err == nil, err
}

// GiveUpOrClose gives a run up. Where it has gone too far for that its journal is closed,
// and the next plan goes on from what the hosts show.
func (s *Session) GiveUpOrClose(ctx context.Context, opts ApplyOptions, c InterruptedRun) error {
	err := s.giveUp(ctx, opts, c)
	var further *apply.NotGivenUpError
	if errors.As(err, &further) {
		return s.CloseRun(ctx, opts, c)
	}
	return err
}

// why is what has changed since a plan was made, as a sentence or several.
func why(changes []plan.Change) string {
	var texts []string
	for _, c := range changes {
		texts = append(texts, words.Sentence(c.Text))
	}
	return strings.Join(texts, " ")
}

// finishOrGiveUp is what to do about a run that was cut.
const finishOrGiveUp = "Type requeen apply to finish it or clean it up, or requeen abandon to give it up."

// warnUnfinished says that an earlier run was cut.
func (s *Session) warnUnfinished() error {
	runs, err := s.InterruptedRuns()
	if err != nil {
		return err
	}
	for _, u := range runs {
		code, _ := diag.Lookup(diag.UnfinishedRun)
		switch {
		case StageOf(u) != "" && s.cfg.DeclaresMove():
			continue // the plan says how the move stands
		case !u.replaced():
			code.Remedy = finishOrGiveUp
		case u.Plan.KeepsSwarm(u.Intended):
			code.Remedy = "requeen apply may first restore the backup, whatever this plan says. To keep the swarm instead, as long as it has its quorum: requeen abandon"
		}
		terminal.ScreenOf(s.Err).Diagnostics(diag.Diagnostics{{Severity: diag.Warning, Code: diag.UnfinishedRun,
			Summary: code.Title, Detail: "its plan is " + u.Digest + ", its journal is in " + u.Dir + ".", Remedy: code.Remedy}})
	}
	return nil
}

// StageOf returns the stage of a move that a run is for, or "".
func StageOf(run InterruptedRun) plan.MoveStage {
	if run.Plan == nil || run.Plan.Move == nil {
		return ""
	}
	return run.Plan.Move.Stage
}
