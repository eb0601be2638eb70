package restore

import (
	"fmt"
	"maps"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/hosts"
	"github.com/requeen/requeen/plan/internal/selection"
)

// restoreNodeLabels adds the steps that let the services of a newer backup run where they ran in it. The restored swarm
// has the node labels of the older backup, which may predate a service's constraint. held lists the newer backup's
// objects.
func (p *Planner) restoreNodeLabels(n newerPartialBackup, held []state.Spec, to *data.TargetSwarm) {
	services := lists.Filter(lists.Map(lists.Filter(held, selection.IsService), serviceFromSpec),
		func(a *state.Application) bool { return n.includesService(*a) })
	for _, nodes := range [][]data.TargetNode{to.ActiveNodes, to.InactiveNodes} {
		for i, node := range nodes {
			if node.Declared == nil || !node.LabelsKnown {
				continue
			}
			var names []string
			for _, a := range services {
				if labels, isChanged := labelsForService(nodes[i], a, to); isChanged && ranOn(a, node, to) {
					nodes[i].Labels, names = labels, append(names, a.Name)
				}
			}
			if len(names) == 0 {
				continue
			}
			p.AddNodeStep(node.Declared, document.Step{
				Kind:           document.UpdateNode,
				Recovery:       p.Plan.Recovery.ID,
				Risk:           document.Safe,
				TimeoutSeconds: draft.Seconds(hosts.NodeTimeout),
				Join:           &document.JoinAs{Role: node.Role, Labels: nodes[i].Labels},
				Reason: fmt.Sprintf("Gives %s the labels with which it ran %s in backup %s.",
					node.Declared.Declared.Name, words.Some(names), n.Backup.ID),
			})
		}
	}
}

// labelsForService returns a node's labels with the changes that the label constraints of service a need. It changes no
// declared label, and none that another service needs on that node.
func labelsForService(
	node data.TargetNode, a *state.Application, to *data.TargetSwarm,
) (labels map[string]string, isChanged bool) {
	labels = map[string]string{}
	maps.Copy(labels, node.Labels)
	for _, text := range placement.UnsatisfiedConstraints(&node.SwarmNode, a.Constraints) {
		c := placement.Parse(text)
		key := c.NodeLabelKey()
		if _, isDeclared := node.Declared.Declared.Labels[key]; key == "" || isDeclared {
			continue
		}
		if delete(labels, key); c.IsEqualsOperator {
			labels[key] = c.Value
		}
	}
	changed := node.SwarmNode
	changed.Labels = labels
	losesNode := func(o state.Application) bool {
		before := placement.UnsatisfiedConstraints(&node.SwarmNode, o.Constraints)
		isNew := func(text string) bool { return !slices.Contains(before, text) }
		return ranOn(&o, node, to) && slices.ContainsFunc(placement.UnsatisfiedConstraints(&changed, o.Constraints), isNew)
	}
	return labels, !maps.Equal(labels, node.Labels) && !slices.ContainsFunc(to.Services, losesNode)
}

// ranOn reports whether a service had a task with its current spec on a node, or on one that this node replaces.
func ranOn(a *state.Application, node data.TargetNode, to *data.TargetSwarm) bool {
	for _, f := range to.FormerNodes {
		isThere := func(t state.PlannedTask) bool { return t.NodeID == f.NodeID && !t.Outdated }
		if f.Successor == node.Declared && slices.ContainsFunc(a.Tasks, isThere) {
			return true
		}
	}
	return false
}
