package operation

import (
	"context"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/review"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/planfile"
)

// closeOutdated ends an interrupted run whose plan is stale, and keeps its request and its approval for the command's
// next plan. The approval of a destructive plan lapses if the run has not begun to replace anything.
func (s *Session) closeOutdated(ctx context.Context, opts ApplyOptions, run InterruptedRun, stale *apply.StaleError) error {
	if !stale.Closed {
		if err := s.GiveUpOrClose(ctx, opts, run); err != nil {
			return err
		}
	}
	s.applying = nil // a later failure must not record the closed plan as applied
	s.Sayf("  does not continue: %s\n", strings.TrimSpace(why(stale.Changes)+" "+stale.Back))
	isApproved := run.replaced() || len(apply.NeedsApproval(run.Plan)) == 0
	isSuperseded := s.seen == nil || checkNotSuperseded(run.Plan, s.seen, true) != nil || s.mayBeSuperseded(run.Plan, s.seen)
	if isApproved && !isSuperseded && run.Plan.Move == nil {
		s.closed = &run
	}
	return nil
}

// remainingRequest returns what is left of the run's request. The hosts and the swarm record what is left of a recovery
// or of the restore of a volume, and every plan continues that. To ask for it again would restore it a second time.
func (c InterruptedRun) remainingRequest() Request {
	left := lists.Filter(c.Plan.Steps, func(s plan.Step) bool { return !slices.Contains(c.Done, s.ID) })
	restores := func(s plan.Step) bool { return s.OfRecovery() || s.RestoresData() || s.BringsObjects() }
	isRecorded := func(s plan.Step) bool {
		return s.OfRecovery() || s.Kind == plan.Quiesce && s.RestoresData() && slices.Contains(c.Intended, s.ID)
	}
	w := requestOf(c.Plan)
	w.Backup = w.Backup && slices.ContainsFunc(left, func(s plan.Step) bool { return s.Kind == plan.Verify })
	switch {
	case !slices.ContainsFunc(left, restores):
		w.Exclude = nil
	case slices.ContainsFunc(c.Plan.Steps, isRecorded):
		w.Exclude = lists.Filter(w.Exclude, func(part string) bool { return part != plan.PartSwarm && !plan.IsObject(part) })
	default:
		return w.WithBackupOf(review.Of(c.Plan))
	}
	w.Restore, w.Onto, w.Only, w.Files, w.SkipBackup = "", "", nil, nil, false
	return w
}

// repeatClosedRequest plans and runs what is left of a closed run's request, unless the command has one of its own.
// The command's own plan makes the backups that are due.
func (s *Session) repeatClosedRequest(ctx context.Context, opts ApplyOptions, t *turn) error {
	if s.closed == nil || opts.IsSet() || review.HasOnlyRoutineSteps(s.closed.Plan) {
		return nil
	}
	if opts.Request = s.closed.remainingRequest(); !opts.IsSet() {
		return nil
	}
	if opts.Restore != "" {
		defer s.readFor(s.closed.Plan)()
	}
	if err := s.planAndRun(ctx, opts, t); err != nil {
		return err
	}
	if slices.ContainsFunc(s.applying.OpenGoals(), func(u plan.Unmet) bool { return u.Fails || opts.Restore != "" }) {
		return notReached(s.applying) // the command's own plan would hide that
	}
	return nil
}

// takeApproval reports whether the approval of a closed run covers a new plan. It serves for one plan only.
func (s *Session) takeApproval(opts *ApplyOptions, p *plan.Plan) bool {
	run := s.closed
	s.closed = nil
	if run == nil || opts.Digest != "" && opts.Digest != run.Digest {
		return false
	}
	differences := review.CompareRemainder(run.Plan, run.Done, p)
	if p.ConfigSHA256 != run.Plan.ConfigSHA256 { // a plan does not show every edit, such as that of a command
		differences = append(differences, "The configuration was changed.")
	}
	if len(differences) > 0 {
		s.Sayf("The approval of the interrupted run does not cover the new plan. %s\n", strings.Join(differences, " "))
		return false
	}
	opts.Digest = ""
	s.Sayf("The approval of the interrupted run covers this plan.\n")
	return true
}

// replaceSaved closes the interrupted run of a stale plan file, and runs a new plan of its request if the file's approval
// covers that. Otherwise it returns the refusal.
func (s *Session) replaceSaved(ctx context.Context, opts ApplyOptions, run InterruptedRun, refusal *apply.StaleError) error {
	saved := s.applying
	if err := s.InTurn(ctx, func() error { return s.closeOutdated(ctx, opts, run, refusal) }); err != nil {
		return err
	}
	if s.applying = saved; s.closed == nil {
		return refusal
	}
	w := run.remainingRequest()
	if w.Restore != "" {
		defer s.readFor(saved)()
	}
	p, err := s.PlanToRun(ctx, w, s.JSON)
	if err != nil {
		return err
	}
	if !s.takeApproval(&opts, p) {
		return refusal
	}
	raw, digest, err := planfile.Encode(p)
	if err != nil {
		return err
	}
	if err := s.PrintPlan(p, digest); err != nil {
		return err
	}
	if s.isUnconfirmed = false; len(p.Steps) == 0 {
		s.takeWithoutSteps(ctx, p)
		return nil
	}
	return s.InTurn(ctx, func() error { return s.applied(ctx, opts, p, digest, raw, true) })
}
