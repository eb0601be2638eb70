package operation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/planfile"
)

// PlanInTurn shows and saves the plan that Apply would make: with the approvals, and once no other run is at work.
// If the plan reports a problem, PlanInTurn returns it together with the exit status of Plan.
func (s *Session) PlanInTurn(ctx context.Context, opts ApplyOptions, file string) (p *plan.Plan, digest string, err error) {
	if err := opts.Check(s.NoLock); err != nil {
		return nil, "", err
	}
	if err := s.Open(); err != nil {
		return nil, "", err
	}
	if err := opts.fits(s.cfg); err != nil {
		return nil, "", err
	}
	if err := s.CheckApprovals(ctx, opts.Approve); err != nil {
		return nil, "", err
	}
	s.promised().approve(opts.Approve)
	for t, again := s.turn(), true; again; {
		p, err = s.PlanToRun(ctx, opts.Request, false)
		if again = err == nil && atWork(p) != ""; again {
			again, err = t.again(ctx, atWork(p))
		}
		if err != nil {
			return nil, "", err
		}
	}
	if err := s.checkSchedules(p); err != nil {
		return nil, "", err
	}
	for _, a := range s.Acceptances() {
		p.Hazards = append(p.Hazards, plan.Hazard{Code: a.Code, Text: "The request accepts that " + a.Clause + ".",
			Remedy: "If that is not on purpose, see the other remedies: requeen status"})
	}
	if err := s.pinRestored(ctx, p); err != nil {
		return nil, "", err
	}
	if _, digest, err = planfile.Encode(p); err != nil {
		return nil, "", err
	}
	if err := planfile.Write(file, p); err != nil {
		return nil, "", err
	}
	if err := s.PrintPlan(p, digest); err != nil {
		return nil, "", err
	}
	return p, digest, planStatus(p, false)
}

// pinRestored keeps the backups that a plan restores from the prunes of any machine until it expires, and says so in
// the plan. That can't be a step, since the review comes before all steps.
func (s *Session) pinRestored(ctx context.Context, p *plan.Plan) error {
	if p.BegunUntil().IsZero() || p.AsOf != "" || s.seen == nil { // no removal changes the past
		return nil
	}
	for _, id := range restoredBy(p) {
		isPinned, err := s.pinForReview(ctx, p, id)
		switch {
		case isPinned:
			p.Hazards = append(p.Hazards, plan.Hazard{Code: diag.OlderHoldsData,
				Text:   fmt.Sprintf("Backup %s is pinned, so that no prune deletes it before this plan expires.", id),
				Remedy: "To see the pin: requeen backup show " + id})
		case err != nil:
			return diag.Diagnostic{Severity: diag.Error, Summary: "Backup " + id + " can't be pinned",
				Detail: words.Sentence(diag.Hide(err.Error())) + " A prune could delete it during the review.",
				Remedy: "make the repository writable, and run the job again. Or restore without the pipeline"}
		default:
			p.Hazards = append(p.Hazards, plan.Hazard{Code: diag.OlderHoldsData,
				Text:   fmt.Sprintf("Backup %s could not be pinned. A prune may delete it once a newer backup exists.", id),
				Remedy: "To keep it: requeen backup pin " + id})
		}
	}
	return nil
}

// pinForReview pins each copy of a backup, and reports whether any is pinned. It returns no error for the newest backup
// of a repository: no prune deletes that while the repository can't be written, so a full disk blocks no recovery.
func (s *Session) pinForReview(ctx context.Context, p *plan.Plan, id string) (isPinned bool, err error) {
	seen := cmp.Or(s.inventoried, s.seen)
	for _, r := range s.cfg.Repositories {
		b := backupIn(seen, backupAt{r.Name, id})
		if b == nil || outlasts(b.Pinned, p.BegunUntil()) {
			isPinned = isPinned || b != nil
			continue
		}
		pin := *cmp.Or(b.Pinned, &state.Pin{At: p.PlannedAt, Reason: "a plan in review restores it"})
		pin.Until = p.BegunUntil()
		repo, failure := repository.Open(ctx, s.RepositoryOptions(s.cfg, r, s.journal))
		if failure == nil {
			failure = errors.Join(repo.Pin(ctx, id, pin), repo.Close())
		}
		isPinned = isPinned || failure == nil
		replacesIt := func(o state.Backup) bool {
			return o.Backup == b.Backup && o.Kind == state.KindRegular && o.TakenAt.After(b.TakenAt)
		}
		if slices.ContainsFunc(seen.Repository(r.Name).Backups, replacesIt) {
			err = errors.Join(err, failure)
		}
	}
	return isPinned, err
}

func outlasts(pin *state.Pin, until time.Time) bool {
	return pin != nil && (pin.Until.IsZero() || !pin.Until.Before(until))
}
