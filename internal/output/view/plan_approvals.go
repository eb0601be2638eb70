package view

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/plan"
)

// approvalsOf returns the values of -approve that a plan needs.
func approvalsOf(p *plan.Plan) (approvals []string) {
	for _, h := range p.Hazards {
		if approvalNeeded(p, h) {
			approvals = append(approvals, h.Code)
		}
	}
	for _, s := range p.Steps {
		if s.Risk == plan.Destructive && len(stepHazards(p, s.ID)) == 0 {
			approvals = append(approvals, fmt.Sprint("step:", s.ID))
		}
	}
	return lists.Set(approvals)
}

// approvalNeeded tells whether a plan runs only where this hazard was approved: it is
// destructive, or its step is.
func approvalNeeded(p *plan.Plan, h plan.Hazard) bool {
	if row, _ := diag.Lookup(h.Code); row.Class == diag.Destructive {
		return true
	}
	return slices.ContainsFunc(p.Steps, func(s plan.Step) bool { return s.ID == h.Step && s.Risk == plan.Destructive })
}

// Stake says in a clause why a plan needs its approvals.
func Stake(p *plan.Plan, approvals []string) string {
	if isOntoEmptyHosts(p, approvals) {
		return "This plan restores a backup onto hosts that are in no swarm"
	}
	if slices.Equal(approvals, []string{diag.OlderCopyUsed}) {
		return "This plan restores an older copy, which lacks later work"
	}
	return "This plan destroys something"
}

// isOntoEmptyHosts reports whether a plan needs its approvals only to restore a backup where it replaces nothing.
func isOntoEmptyHosts(p *plan.Plan, approvals []string) bool {
	isInSwarm := func(h plan.HostPrint) bool { return h.NodeID != "" || h.ClusterID != "" }
	replacesData := func(s plan.Step) bool { return s.Kind != plan.Restore && s.Risk == plan.Destructive }
	isLoss := func(code string) bool {
		return code != diag.StateGoesBack && code != diag.ManagerUnfenced && code != diag.ConstraintDropped && code != diag.OlderCopyUsed
	}
	goesBackOnly := slices.Contains(approvals, diag.StateGoesBack) && !slices.ContainsFunc(approvals, isLoss)
	return goesBackOnly && !slices.ContainsFunc(p.Fingerprint.Hosts, isInSwarm) && !slices.ContainsFunc(p.Steps, replacesData)
}

// stepHazards are the codes of the hazards of a step.
func stepHazards(p *plan.Plan, id int) []string {
	var codes []string
	for _, h := range p.Hazards {
		if h.Step == id && !slices.Contains(codes, h.Code) {
			codes = append(codes, h.Code)
		}
	}
	return codes
}
