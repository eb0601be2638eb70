package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/asked"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/planfile"
)

// cutRun is a run that was begun on this machine and is not finished.
type cutRun struct {
	apply.Journal
	plan   *plan.Plan
	digest string
	broken error // why its plan can't be read; it has none then
	// stands tells that it has begun to replace a swarm which answers still: whoever changed his
	// mind closes it, and the next plan lets that swarm have its managers back.
	stands bool
}

// replaced tells whether it has begun to replace or destroy something.
func (c cutRun) replaced() bool { return c.broken == nil && c.plan.Replaced(c.Intended) }

func (c cutRun) cut() asked.Cut { return asked.Cut{Journal: c.Journal, Plan: c.plan} }

// cutRuns are those of the cluster, the newest first.
func (s *session) cutRuns() ([]cutRun, error) {
	journals, err := apply.Unfinished(s.journal, s.cfg.Cluster.Name)
	if err != nil {
		return nil, err
	}
	var list []cutRun
	for _, j := range journals {
		c := cutRun{Journal: j}
		if c.plan, c.digest, err = planfile.Decode(j.PlanBytes); err != nil {
			c.broken = fmt.Errorf("the journal of an unfinished run in %s: %w", j.Dir, err)
		}
		list = append(list, c)
	}
	return list, nil
}

// resume finishes the runs of this cluster whose journals say that they were
// cut. One that can't be finished any more is closed: its manager is brought
// back, what it left is removed, and a new plan follows.
func (s *session) resume(ctx context.Context, f applyFlags) error {
	runs, err := s.cutRuns()
	if err != nil {
		return err
	}
	for _, c := range runs {
		if err := s.mayBegin(); err != nil {
			return err
		}
		if c.broken != nil {
			return c.broken
		}
		open, err := c.IsOpen()
		if err != nil {
			return err
		}
		if !open {
			continue // the run before it has ended it, too
		}
		if f.meant().LeavesOut(c.cut()) {
			s.tell(f, "The interrupted run does not continue, because -exclude leaves out what it restores: %s\n", c.plan.Summary)
			if err := s.abandon(ctx, f, c); err != nil {
				return err
			}
			continue
		}
		if s.isDumpOutdated(f, c) {
			s.tell(f, "The interrupted run does not continue, because its database block or your request has changed: %s\n", c.plan.Summary)
			if err := s.abandon(ctx, f, c); err != nil {
				return err
			}
			continue
		}
		goes, err := s.stillGood(ctx, f, c)
		if err == nil && goes {
			err = s.goOn(ctx, f, c)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// isDumpOutdated reports whether a run has stopped in the restore of a dump, and is not wanted as it was planned.
// The swarm's record keeps its clients waiting, and the next plan continues from there.
func (s *session) isDumpOutdated(f applyFlags, c cutRun) bool {
	isOtherRequest := f.restore != "" && !f.meant().Same(c.cut())
	return !c.Running && slices.ContainsFunc(c.plan.Steps, func(step plan.Step) bool {
		isFeeding := step.DataRestore != nil && step.DataRestore.Dump != nil && slices.Index(c.Tried, step.ID) == max(len(c.Tried)-1, 0)
		return isFeeding && (isOtherRequest || !plan.DeclaresDump(s.cfg, step.DataRestore.Name, step.DataRestore.Dump))
	})
}

// goOn finishes a run, or closes one that can't be finished.
func (s *session) goOn(ctx context.Context, f applyFlags, c cutRun) error {
	if f.atWork = c.Running; !c.Running { // else it is not cut, and Start says so
		s.tell(f, "Finishing the run that was cut: %s\n", c.plan.Summary)
	}
	since, meant := s.app.now(), f.meant()
	err := s.runPlan(ctx, f, c.plan, c.digest, c.PlanBytes, true)
	f.atWork = false
	if err == nil {
		s.restored = s.restored || meant.RestoredBy(c.cut(), since)
		s.finished = append(s.finished, meant.BackedUpBy(c.cut(), s.made, since)...)
	}
	var stale *apply.StaleError
	var locked *apply.LockNeededError
	var ended *apply.NotApprovedError
	switch {
	case c.Running && errors.As(err, &ended): // it was interrupted since it was looked at
		return s.resume(ctx, f)
	case errors.As(err, &locked):
		return s.abandon(ctx, f, c)
	case !errors.As(err, &stale):
		return err
	case !stale.Closed:
		if err := s.giveUpOrClose(ctx, f, c); err != nil {
			return err
		}
	}
	s.tell(f, "  does not continue: %s\n", why(stale.Changes))
	if meant.Restore == "" {
		return nil
	}
	if st, err := s.Observe(ctx); err == nil && meant.FinishedElsewhere(c.cut(), st, since) {
		s.tell(f, "  Someone else has finished this restore.\n")
		s.restored = true
	}
	return nil
}

// stillGood tells whether a run is to be gone on with. One that destroys, and has not
// begun to, needs an approval as a new plan does; where its plan is too old or does not
// fit any more it is given up, and so it is if another restore is asked for.
func (s *session) stillGood(ctx context.Context, f applyFlags, c cutRun) (bool, error) {
	fate, err := f.meant().Fate(c.cut(), func() (bool, error) {
		st, err := s.Observe(ctx)
		return err == nil && c.plan.Stands(st), err
	})
	if err != nil {
		return false, err
	}
	switch fate {
	case asked.Closed:
		s.tell(f, "The interrupted restore is not finished, since you ask for another one: %s\n", c.plan.Summary)
		return false, s.abandon(ctx, f, c)
	case asked.GivenUp:
		s.tell(f, "requeen gives up the interrupted run, since you ask for a restore: %s\n", c.plan.Summary)
		return false, s.giveUpOrClose(ctx, f, c)
	}
	if c.replaced() || c.Running {
		return true, nil
	}
	if len(apply.NeedsApproval(c.plan)) == 0 {
		return true, nil
	}
	changes, err := apply.Outdated(ctx, s.ports(f, c.plan), s.request(f, c.plan, c.digest, c.PlanBytes, true, nil))
	if err != nil {
		return false, err
	}
	if len(changes) > 0 {
		s.tell(f, "The interrupted run does not continue: %s\n  %s\n  It has replaced nothing, so requeen gives it up.\n", c.plan.Summary, why(changes))
		return false, s.giveUpOrClose(ctx, f, c)
	}
	missing := apply.Check(c.plan, c.digest, apply.Approval{Digest: f.digest, Codes: f.approve})
	switch {
	case missing == nil:
		return true, nil
	case f.unattended:
		d := s.lapsed(c, missing)
		d.Severity = diag.Warning
		screenOf(s.app.err).Diagnostics(diag.Diagnostics{d})
		return false, nil
	case f.auto || f.digest != "" || f.cannotAsk(s.app.in) != "":
		return false, s.lapsed(c, missing)
	}
	s.tell(f, "A run was interrupted before it replaced or destroyed anything. It needs your approval again. To give it up: requeen abandon\n\n")
	if err := s.printPlan(c.plan, c.digest, false); err != nil {
		return false, err
	}
	_, err = s.ask(f, c.plan)
	return err == nil, err
}

// lapsed is the refusal to go on with a run whose approval was for its time.
func (s *session) lapsed(c cutRun, missing error) diag.Diagnostic {
	row, _ := diag.Lookup(diag.ApprovalLapsed)
	need := apply.NeedsApproval(c.plan)
	detail := fmt.Sprintf("It started at %s: %s. It has not replaced or destroyed anything yet. The next steps need your approval (%s). Nothing was changed.",
		words.Time(c.BeganAt), c.plan.Summary, strings.Join(need, ", "))
	var other *apply.NotApprovedError
	if errors.As(missing, &other) && other.Digest != "" {
		detail += " Its plan has the digest " + other.Digest + ", but you gave another one."
	}
	return diag.Diagnostic{Severity: diag.Error, Code: diag.ApprovalLapsed, Summary: row.Title, Detail: detail,
		Remedy: "To give it up: requeen abandon. To continue, run requeen apply on a terminal: it shows the plan and asks. Or without a question: requeen apply -auto-approve -approve=" + strings.Join(need, ",")}
}

// giveUpOrClose gives a run up. Where it has gone too far for that its journal is closed,
// and the next plan goes on from what the hosts show.
func (s *session) giveUpOrClose(ctx context.Context, f applyFlags, c cutRun) error {
	err := s.giveUp(ctx, f, c)
	var further *apply.NotGivenUpError
	if errors.As(err, &further) {
		return s.abandon(ctx, f, c)
	}
	return err
}

// tell writes for people.
func (s *session) tell(f applyFlags, format string, args ...any) {
	if !f.json {
		fmt.Fprintf(s.app.out, format, args...)
	}
}

// why is what has changed since a plan was made, as a sentence or several.
func why(changes []plan.Change) string {
	var texts []string
	for _, c := range changes {
		texts = append(texts, words.Sentence(c.Text))
	}
	return strings.Join(texts, " ")
}
