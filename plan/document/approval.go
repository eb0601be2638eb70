package document

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
)

// CodesNeedingApproval returns the sorted codes that must be approved before a plan runs: those of destructive hazards and of
// every hazard of a destructive step, and "step:N" for a destructive step without a hazard. The result is empty if
// nothing is destructive.
func CodesNeedingApproval(p *Plan) []string {
	if p.ReplacesOnlyCopiedData() {
		return nil
	}
	var need []string
	add := func(s string) {
		need = lists.AppendIfAbsent(need, s)
	}
	for _, h := range p.Hazards {
		if row, ok := diag.Lookup(h.Code); ok && row.Class == diag.Destructive {
			add(h.Code)
		}
	}
	for _, s := range p.Steps {
		if s.Risk != Destructive {
			continue
		}
		named := false
		for _, h := range p.Hazards {
			if h.Step == s.ID {
				named = true
				add(h.Code)
			}
		}
		if !named {
			add(fmt.Sprintf("step:%d", s.ID))
		}
	}
	slices.Sort(need)
	return need
}

// ReplacesOnlyCopiedData reports whether the plan refreshes a copy, whose data is disposable.
func (p *Plan) ReplacesOnlyCopiedData() bool { return p.Rollback != nil && p.Rollback.IsDisposable }
