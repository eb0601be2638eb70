package operation

import (
	"slices"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/asked"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// previewResume returns what resume would do for a request, and the plan as its text shows it: without the warnings
// of locks that apply takes over.
func (s *Session) previewResume(p *plan.Plan, request Request) (*plan.Plan, []view.InterruptedRun, error) {
	runs, err := s.InterruptedRuns()
	if err != nil || s.JSON {
		return p, nil, err
	}
	opts, shown := ApplyOptions{Request: request}, *p
	var previews []view.InterruptedRun
	for _, run := range runs {
		isShownAsMove := StageOf(run) != "" && s.cfg.DeclaresMove()
		if run.Running || run.Broken != nil || isShownAsMove {
			continue
		}
		stands := func() (bool, error) { return s.seen != nil && run.Plan.Stands(s.seen), nil }
		fate, err := opts.meant().Fate(run.cut(), stands)
		if err != nil {
			return nil, nil, err
		}
		continues := fate == asked.GoesOn && !opts.meant().LeavesOut(run.cut()) && !s.isDumpOutdated(opts, run)
		previews = append(previews, view.InterruptedRun{Plan: run.Plan, Continues: continues,
			NeedsApproval: !run.replaced() && len(apply.NeedsApproval(run.Plan)) > 0})
		if continues && s.seen != nil && run.ownsAllLocks(s.seen) {
			shown.Hazards = lists.Filter(p.Hazards, func(h plan.Hazard) bool { return h.Code != diag.LockHeld })
		}
	}
	return &shown, previews, nil
}

func (c InterruptedRun) ownsAllLocks(st *state.State) bool {
	locks := lists.Map(st.Repositories, func(r state.Repository) *state.Lock { return r.Lock })
	if st.Swarm != nil {
		locks = append(locks, st.Swarm.Lock)
	}
	return !slices.ContainsFunc(locks, func(l *state.Lock) bool { return l != nil && l.Run != c.Digest })
}
