package cluster

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/sensitive"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
)

// DeclaredAndNeededLabels returns the declared labels of a node, and those of its actual labels without which one of the
// services would have no node. It returns nil if the node's block leaves the labels as they are.
func (dr *Drift) DeclaredAndNeededLabels(n *Node, actual map[string]string, services []state.Application) map[string]string {
	labels := maps.Clone(n.Declared.Labels)
	for key := range dr.serviceNamesByNeededLabel(n, actual, services) {
		labels[key] = actual[key]
	}
	return labels
}

// WantedLabels returns a node's declared labels, and the undeclared ones that a service of the running swarm needs. It
// looks for those on the node's entry, its old entries and the given predecessors.
func (dr *Drift) WantedLabels(n *Node, predecessors ...*state.SwarmNode) map[string]string {
	if n.Declared.Labels == nil || dr.Observed.Swarm == nil {
		return maps.Clone(n.Declared.Labels)
	}
	actual := map[string]string{}
	for _, entry := range slices.Concat(predecessors, dr.membership.OldEntries(n), []*state.SwarmNode{n.Entry}) {
		if entry != nil {
			maps.Copy(actual, entry.Labels)
		}
	}
	return dr.DeclaredAndNeededLabels(n, actual, dr.Observed.Swarm.Applications)
}

// serviceNamesByNeededLabel returns the names of the services that need undeclared labels of a node, by the labels' keys.
func (dr *Drift) serviceNamesByNeededLabel(n *Node, actual map[string]string,
	services []state.Application) map[string][]string {
	undeclared := undeclaredLabelKeys(n, actual)
	if len(undeclared) == 0 {
		return nil
	}
	users := map[string][]string{}
	for _, a := range services {
		constraints := state.OwnConstraints(a.Constraints)
		for _, text := range constraints {
			constraint := placement.Parse(text)
			key := constraint.NodeLabelKey()
			asksForLabel := constraint.IsEqualsOperator && slices.Contains(undeclared, key) &&
				strings.EqualFold(actual[key], constraint.Value)
			if asksForLabel && !dr.anyDeclaredNodeFits(constraints) {
				users[key] = lists.AppendIfAbsent(users[key], a.Name)
			}
		}
	}
	return users
}

// undeclaredLabelKeys returns the sorted keys of the actual labels that a node's block does not list. It returns
// nothing if the block does not set labels.
func undeclaredLabelKeys(n *Node, actual map[string]string) []string {
	return lists.Filter(SortedKeys(Unmarked(actual)), func(key string) bool {
		_, isDeclared := n.Declared.Labels[key]
		return n.Declared.Labels != nil && !isDeclared
	})
}

// anyDeclaredNodeFits reports whether any node fulfils the constraints once it has its declared role and labels.
func (dr *Drift) anyDeclaredNodeFits(constraints []string) bool {
	return slices.ContainsFunc(dr.membership.Nodes, func(n *Node) bool {
		entry := state.SwarmNode{ID: n.NodeID(), Hostname: n.Host.Hostname}
		if n.Entry != nil {
			entry = *n.Entry
		}
		entry.Role = n.Declared.Role
		if n.Declared.Labels != nil {
			entry.Labels = n.Declared.Labels
		}
		return len(placement.UnsatisfiedConstraints(&entry, constraints)) == 0
	})
}

// NeededUndeclaredLabelDifferences returns a difference for each node with undeclared labels that services need. No plan removes
// such labels.
func (dr *Drift) NeededUndeclaredLabelDifferences() (list []Unmet) {
	if !dr.quorum.IsSwarmUsable() {
		return nil
	}
	for _, n := range lists.Filter(dr.membership.Nodes, func(n *Node) bool { return n.Entry != nil && n.Doubt == nil }) {
		users := dr.serviceNamesByNeededLabel(n, n.Entry.Labels, dr.Observed.Swarm.Applications)
		var reasons []string
		for _, key := range slices.Sorted(maps.Keys(users)) {
			reasons = append(reasons, fmt.Sprintf("The label %q of %s is not in the configuration. "+
				"It is kept, because %s %s it.",
				key, n.Declared.Name, words.Some(users[key]), words.Plural(len(users[key]), "needs", "need")))
		}
		if len(reasons) > 0 {
			list = append(list, Unmet{Code: diag.NodeDiffers, About: GoalLabels(n), Node: n.Declared.Name,
				Reason: strings.Join(reasons, " "), Remedy: UndeclaredLabelAdvice(n)}.Worded())
		}
	}
	return list
}

// DiffersOnlyByUndeclaredLabels reports whether a node's labels differ from the wanted ones only by additional,
// undeclared labels.
func (dr *Drift) DiffersOnlyByUndeclaredLabels(n *Node) bool {
	want, have := dr.WantedAndActualLabels(n)
	all := Unmarked(have)
	maps.Copy(all, want)
	return len(undeclaredLabelKeys(n, have)) > 0 && maps.Equal(all, have)
}

// unquotedHCLKeyPattern matches the object keys that HCL accepts without quotes, unless they are keywords.
var unquotedHCLKeyPattern = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)

// UndeclaredLabelAdvice returns a sentence with the HCL line that declares a node's undeclared labels, or "" if it has none.
func UndeclaredLabelAdvice(n *Node) string {
	if len(undeclaredLabelKeys(n, n.Entry.Labels)) == 0 {
		return ""
	}
	labels := Unmarked(n.Entry.Labels)
	maps.Copy(labels, n.Declared.Labels)
	return labelsBlockAdvice(n, labels)
}

// NeededLabelAdvice returns a sentence with the HCL line that gives a node the labels which some constraints ask for,
// or "" if the node lacks none.
func (dr *Drift) NeededLabelAdvice(n *Node, constraints []string) string {
	labels := Unmarked(dr.WantedLabels(n))
	if n.Declared.Labels == nil && n.Entry != nil {
		labels = Unmarked(n.Entry.Labels)
	}
	lacksLabel := false
	for _, constraint := range lists.Map(state.OwnConstraints(constraints), placement.Parse) {
		if key := constraint.NodeLabelKey(); key != "" && constraint.IsEqualsOperator && labels[key] == "" {
			labels[key] = constraint.Value
			lacksLabel = true
		}
	}
	if !lacksLabel {
		return ""
	}
	return labelsBlockAdvice(n, labels)
}

func labelsBlockAdvice(n *Node, labels map[string]string) string {
	items := lists.Map(SortedKeys(labels), func(key string) string {
		value := labels[key]
		if sensitive.MaskLabelIfSecret(key, value) == sensitive.Mask {
			value = "VALUE"
		}
		if !unquotedHCLKeyPattern.MatchString(key) || key == "for" {
			key = fmt.Sprintf("%q", key)
		}
		return fmt.Sprintf("%s = %q", key, value)
	})
	line := strings.NewReplacer("${", "$${", "%{", "%%{").Replace(strings.Join(items, ", "))
	return fmt.Sprintf("To declare the labels, add this to node %q: labels = { %s }",
		n.Declared.Name, diag.Hide(line))
}
