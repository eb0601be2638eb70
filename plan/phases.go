package plan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/words"
)

// targeted gives the input with its targets in their one form. What is not
// declared can't be one: a plan of nothing would look like one that is done.
func (in Input) targeted() (Input, error) {
	in.Targets = slices.Compact(slices.Sorted(slices.Values(in.Targets)))
	for _, t := range in.Targets {
		name, backup := strings.CutPrefix(t, TargetBackup)
		if backup && in.Config.Backup(name) == nil || !backup && in.Config.Node(name) == nil {
			return in, fmt.Errorf("plan: the target %q is neither a declared node nor a declared backup", t)
		}
	}
	return in, nil
}

// recoveryTargeted tells whether the targets would take a part out of a recovery,
// and says why that is not done. A swarm that answers can be planned for while
// other managers are still to come back into it.
func (p *planner) recoveryTargeted() bool {
	if !p.partial() {
		return false
	}
	whole := p.in
	whole.Targets = nil
	all, err := Build(whole)
	if err != nil || all.Recovery == nil {
		return false // the partial plan is held to the invariants by itself
	}
	back := words.List(p.in.Targets)
	if all.Recovery.Rung == RungGrow {
		i := slices.IndexFunc(all.Steps, func(s Step) bool { return s.OfRecovery() && slices.Contains(p.in.Targets, s.Node) })
		if i < 0 {
			return false
		}
		back = all.Steps[i].Node
	}
	p.unmet(Unmet{Code: diag.RecoveryTargeted, About: cluster.Goal{Value: "plan a recovery for " + back + " alone"},
		Reason: fmt.Sprintf("The cluster needs a recovery: %s. Its steps depend on each other, so they can't be run in part: that could leave the cluster without a quorum, or with two swarms.",
			all.Summary),
		Remedy: diag.Remedy(diag.RecoveryTargeted)})
	return true
}

// partly says in front of a summary that it is not of the whole.
func (p *planner) partly(summary string) string {
	if !p.partial() {
		return summary
	}
	switch {
	case len(p.plan.Away) > 0:
		summary = "no steps, but " + words.List(p.plan.Away) + " " + words.Plural(len(p.plan.Away), "is away", "are away")
	case len(p.plan.Steps) == 0 && len(p.plan.Unmet) == 0:
		summary = "nothing to do"
	}
	return fmt.Sprintf("partial, for %s alone: %s", words.List(p.in.Targets), summary)
}
