package view

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/plan"
)

// isPartOfJoin reports whether a step of a recovery joins a host under a new node ID, or replaces its old entry.
func isPartOfJoin(p *plan.Plan, step plan.Step) bool {
	isTakenOver := func(s plan.Step) bool { return s.Kind == plan.UpdateNode && s.Entry == step.Entry }
	isUpdate := step.Kind == plan.UpdateNode
	isReplacedEntry := step.Kind == plan.RemoveNode && slices.ContainsFunc(p.Steps, isTakenOver)
	replacesEntry := step.Entry != "" && (isUpdate || isReplacedEntry)
	joinsUnderNewID := step.Kind == plan.Join && step.Join != nil && !step.Join.Keep
	return step.OfRecovery() && (replacesEntry || joinsUnderNewID)
}

// manyJoins returns the steps by which hosts join a recovered swarm under new node IDs, or nil if they are few.
func manyJoins(p *plan.Plan) []plan.Step {
	joins := lists.Filter(p.Steps, func(step plan.Step) bool { return step.Kind == plan.Join && isPartOfJoin(p, step) })
	if len(joins) <= fewSteps {
		return nil
	}
	return joins
}

// abbreviateNames returns a short list of names unchanged. For a long list, it returns the first few names and a count
// of the others.
func abbreviateNames(names []string) []string {
	if len(names) <= mostRows {
		return names
	}
	return append(names[:fewSteps:fewSteps], fmt.Sprintf("%d more (-verbose)", len(names)-fewSteps))
}

// unfencedManagerAddress returns the address of the undeclared old manager that a restore's hazard warns about, or "".
func unfencedManagerAddress(p *plan.Plan, h plan.Hazard) string {
	if h.Code != diag.ManagerUnfenced || p.Recovery == nil || p.Recovery.Rung != plan.RungRestore {
		return ""
	}
	isNamed := func(u plan.Unfenced) bool { return u.Node == "" && names(h.Text, u.Address) }
	return lists.Find(p.Recovery.Unfenced, isNamed).Address
}
