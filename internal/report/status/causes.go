package status

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// cause finds why a host or a repository could not be looked at, and nothing that follows from it.
func (j *judge) cause(because cluster.Cause, s Severity, code, node, text, remedy string) {
	j.add(Finding{Severity: s, Code: code, Node: node, Text: text, Remedy: remedy, because: because, alone: true})
}

// toldOnce leaves out the causes that another finding tells together with what follows from them.
func (j *judge) toldOnce() {
	all := slices.Clone(j.r.Findings)
	j.r.Findings = slices.DeleteFunc(j.r.Findings, func(c Finding) bool {
		return c.alone && slices.ContainsFunc(all, func(f Finding) bool {
			return !f.alone && f.Node == c.Node && f.because == c.because && f.Severity != Note
		})
	})
}

// place is where a finding stands, before its severity counts: why hosts can't be looked at on
// which others hang, what the cluster is for that, and the rest.
func (j *judge) place(f Finding) int {
	switch {
	case f.Node != "" && f.because != cluster.Cause{} && f.because == j.unseen[f.Node] && j.hangsOn(f.Node):
		return 0
	case f.because.Of == cluster.ConditionReason && j.r.Condition.Name == cluster.Unknown:
		return 1
	}
	return 2
}

// hangsOn tells whether more than a node itself waits until it can be looked at: a goal, or the
// whole cluster, unless that comes back without it.
func (j *judge) hangsOn(node string) bool {
	if slices.ContainsFunc(j.plan.Unmet, func(u cluster.Unmet) bool { return u.Node == node }) {
		return true
	}
	n, r := j.in.Config.Node(node), j.plan.Recovery
	return n != nil && n.Role == schema.RoleManager && j.r.Condition.Name != cluster.Healthy && (r == nil || r.Rung != document.RungStart)
}

// keepUnexplainedCondition shows the finding on a degraded cluster unless each manager that is down has its own problem.
func (j *judge) keepUnexplainedCondition() {
	explained := lists.Count(j.r.Nodes, func(n Node) bool {
		isItsProblem := func(f Finding) bool { return f.Node == n.Name && f.Severity == NeedsHand }
		return n.Role == schema.RoleManager && n.Ails() && slices.ContainsFunc(j.r.Findings, isItsProblem)
	})
	condition := lists.FindPointer(j.r.Findings, func(f *Finding) bool { return f.IsRedundant && f.Node == "" })
	if condition != nil {
		condition.IsRedundant = explained > 0 && explained >= j.r.Quorum.Managers-j.r.Quorum.Up
	}
}
