package operation

import (
	"context"
	"fmt"

	"github.com/requeen/requeen/internal/base/diag"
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
	for _, loss := range s.AcceptedLosses(opts.Approve) {
		p.Hazards = append(p.Hazards, plan.Hazard{Code: diag.DataShrunk, Text: "The request accepts that " + loss + ".",
			Remedy: "If the loss was not on purpose, restore the data instead: requeen status"})
	}
	if _, digest, err = planfile.Encode(p); err != nil {
		return nil, "", err
	}
	if err := planfile.Write(file, p); err != nil {
		return nil, "", err
	}
	if err := s.noteRestore(p); err != nil {
		_, _ = fmt.Fprintf(s.Err, "A prune may delete the backup that this plan restores, since it could not be protected: %v\n", err)
	}
	if err := s.PrintPlan(p, digest); err != nil {
		return nil, "", err
	}
	return p, digest, planStatus(p, false)
}
