package view

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

// isPartOfJoin reports whether a step of a recovery joins a host under a new node ID, or replaces its old entry.
func isPartOfJoin(p *plan.Plan, step plan.Step) bool {
	isTakenOver := func(s plan.Step) bool { return s.Kind == plan.UpdateNode && s.Entry == step.Entry }
	replacesEntry := step.Entry != "" && (step.Kind == plan.UpdateNode || step.Kind == plan.RemoveNode && slices.ContainsFunc(p.Steps, isTakenOver))
	return step.OfRecovery() && (replacesEntry || step.Kind == plan.Join && step.Join != nil && !step.Join.Keep)
}

// manyJoins returns the steps by which hosts join a recovered swarm under new node IDs, or nil if they are few.
func manyJoins(p *plan.Plan) []plan.Step {
	joins := lists.Filter(p.Steps, func(step plan.Step) bool { return step.Kind == plan.Join && isPartOfJoin(p, step) })
	if len(joins) <= fewSteps {
		return nil
	}
	return joins
}

// joinsText sums up manyJoins. It names every manager.
func joinsText(joins []plan.Step) string {
	parts := lists.Map(words.Alike(joins, func(step plan.Step) string { return step.Join.Role }), func(own []plan.Step) string {
		if own[0].Join.Role == state.RoleManager {
			return words.List(lists.Map(own, onNode)) + words.Plural(len(own), " as a manager", " as managers")
		}
		return words.Some(lists.Map(own, onNode)) + words.Plural(len(own), " as a worker", " as workers")
	})
	return fmt.Sprintf("%d empty hosts join under new node IDs: %s. Those with an old entry replace it, with its labels and availability unless others are declared.",
		len(joins), strings.Join(parts, "; "))
}

// reasonOf returns the reason of a group's first step, and names the nodes of the others. Those of safe steps may be counted.
func reasonOf(group []plan.Step) string {
	others := words.Others(group, onNode)
	if group[0].Risk == plan.Safe {
		others = countedAfterFew(others)
	}
	return words.AlsoTrue(group[0].Reason, others)
}

// countedAfterFew shortens a long list of names.
func countedAfterFew(names []string) []string {
	if len(names) <= mostRows {
		return names
	}
	return append(names[:fewSteps:fewSteps], fmt.Sprintf("%d more (-verbose)", len(names)-fewSteps))
}

// withOneUnfenced merges the hazards of a restore's lost managers that are not in the configuration. They differ only
// in the address, also in the command that ends their remedy.
func withOneUnfenced(p *plan.Plan, list []plan.Hazard) []plan.Hazard {
	isUndeclared := func(h plan.Hazard) bool { return h.Code == diag.ManagerUnfenced && h.Node == "" }
	hazards := lists.Filter(list, isUndeclared)
	if len(hazards) < 2 || p.Recovery == nil || p.Recovery.Rung != plan.RungRestore {
		return list
	}
	lost := lists.Filter(p.Recovery.Unfenced, isNamedByHazard)
	merged := hazards[0]
	merged.Text = words.AlsoTrue(merged.Text, lists.Map(lost[min(1, len(lost)):], func(u plan.Unfenced) string { return u.Address }))
	for _, h := range hazards[1:] {
		parts := strings.Split(h.Remedy, ": ")
		merged.Remedy += "; " + parts[len(parts)-1]
	}
	return slices.Insert(slices.DeleteFunc(slices.Clone(list), isUndeclared), slices.IndexFunc(list, isUndeclared), merged)
}

// isNamedByHazard reports whether a hazard has the address of a manager that can't be stopped.
func isNamedByHazard(u plan.Unfenced) bool { return u.Node == "" && !u.Acknowledged }
