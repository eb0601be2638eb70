package document

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
)

// CodesNeedingApproval returns the sorted codes that must be approved before a plan runs: those of the hazards that need
// it, and "step:N" for a destructive step without a hazard. The result is empty if nothing is destructive.
func CodesNeedingApproval(p *Plan) []string {
	var need []string
	for _, h := range lists.Filter(p.Hazards, p.NeedsApproval) {
		need = lists.AppendIfAbsent(need, h.Code)
	}
	for _, s := range lists.Filter(p.Steps, p.stepNeedsApproval) {
		if !slices.ContainsFunc(p.Hazards, func(h Hazard) bool { return h.Step == s.ID }) {
			need = append(need, fmt.Sprintf("step:%d", s.ID))
		}
	}
	slices.Sort(need)
	return need
}

// NeedsApproval reports whether a hazard must be approved before the plan runs, because it or its step is destructive.
func (p *Plan) NeedsApproval(h Hazard) bool {
	row, _ := diag.Lookup(h.Code)
	isWaived := p.replacesOnlyCopiedData() && slices.Contains(codesOfRefresh, h.Code)
	if row.Class == diag.Destructive && !isWaived {
		return true
	}
	return slices.ContainsFunc(p.Steps, func(s Step) bool { return s.ID == h.Step && p.stepNeedsApproval(s) })
}

func (p *Plan) stepNeedsApproval(s Step) bool {
	isWaived := p.replacesOnlyCopiedData() && slices.Contains(kindsOfRefresh, s.Kind)
	return s.Risk == Destructive && !isWaived
}

// The refresh of a copy exists to replace its data, service definitions and image tags, so that needs no approval.
var (
	codesOfRefresh = []string{diag.DataReplaced, diag.ServiceReplaced, diag.ImageReplaced}
	kindsOfRefresh = []Kind{RestoreVolume, UpdateService, LoadImage}
)

func (p *Plan) replacesOnlyCopiedData() bool { return p.Rollback != nil && p.Rollback.IsDisposable }
