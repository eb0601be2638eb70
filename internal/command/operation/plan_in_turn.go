package operation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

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
	if _, digest, err = planfile.Encode(p); err != nil {
		return nil, "", err
	}
	if err := planfile.Write(file, p); err != nil {
		return nil, "", err
	}
	if err := s.pinRestored(ctx, p); err != nil {
		_, _ = fmt.Fprintf(s.Err, "A prune may delete the backup that this plan restores, since it could not be protected: %v\n", err)
	}
	if err := s.PrintPlan(p, digest); err != nil {
		return nil, "", err
	}
	return p, digest, planStatus(p, false)
}

// pinRestored keeps the backups that a plan restores until it expires, from the prunes of any machine.
func (s *Session) pinRestored(ctx context.Context, p *plan.Plan) (err error) {
	until := p.BegunUntil()
	if until.IsZero() || p.AsOf != "" || s.seen == nil { // no removal changes the past
		return nil
	}
	for _, r := range s.cfg.Repositories {
		for _, id := range restoredBy(p) {
			b := backupIn(cmp.Or(s.inventoried, s.seen), backupAt{r.Name, id})
			if b == nil || outlasts(b.Pinned, until) {
				continue
			}
			pin := *cmp.Or(b.Pinned, &state.Pin{At: p.PlannedAt, Reason: "a plan in review restores it"})
			pin.Until = until
			repo, failure := repository.Open(ctx, s.RepositoryOptions(s.cfg, r, s.journal))
			if failure == nil {
				failure = errors.Join(repo.Pin(ctx, id, pin), repo.Close())
			}
			err = errors.Join(err, failure)
		}
	}
	return err
}

func outlasts(pin *state.Pin, until time.Time) bool {
	return pin != nil && (pin.Until.IsZero() || !pin.Until.Before(until))
}
