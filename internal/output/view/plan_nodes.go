package view

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/sensitive"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// nodeChanges returns one diff entry for each node that the steps change. If many nodes have the same change, they
// share an entry.
func (v planView) nodeChanges() (diff layout.Diff) {
	var all []layout.Change
	byEntry := words.GroupBy(v.Steps, func(s document.Step) string {
		isJoining := func(o document.Step) bool { return o.Kind == document.Join && o.Node == s.Node }
		if s.Node != "" && slices.ContainsFunc(v.Steps, isJoining) {
			return s.Node
		}
		return s.Where() + "\n" + s.Entry
	})
	for _, steps := range byEntry {
		if c := nodeChange(steps); c.Note != "" || len(c.Attributes) > 0 {
			all = append(all, c)
		}
	}
	key := func(c layout.Change) string { return fmt.Sprintln(c.Action, c.Note, c.Attributes) }
	for _, group := range words.GroupBy(all, key) {
		if len(group) <= maxUngroupedSimilarSteps || v.isVerbose {
			for _, c := range group {
				diff = append(diff, changeOf(c.Action, kindWithQuotedName("node", c.Subject), c.Note, c.Attributes...))
			}
			continue
		}
		c, nodes := group[0], lists.Map(group, func(c layout.Change) string { return c.Subject })
		if c.Action == layout.Add {
			nodes = abbreviateNames(nodes)
		}
		diff = append(diff, changeOf(c.Action, "each of "+words.List(nodes), c.Note, c.Attributes...))
	}
	return diff
}

// nodeChange combines the steps on one node into a diff entry whose subject is the node's name.
func nodeChange(steps []document.Step) layout.Change {
	c := changeOf(layout.Update, stepTargetName(steps[0]), "")
	set := func(attributes ...layout.Attribute) {
		for _, a := range attributes {
			earlier := lists.FindPointer(c.Attributes, func(e *layout.Attribute) bool { return e.Name == a.Name })
			if earlier != nil {
				earlier.New = a.New
			} else {
				c.Attributes = append(c.Attributes, a)
			}
		}
	}
	removals := lists.Filter(steps, func(s document.Step) bool { return s.Kind == document.RemoveNode })
	if i := slices.IndexFunc(steps, func(s document.Step) bool { return s.Kind == document.Join && s.Join != nil }); i >= 0 {
		join := steps[i].Join
		c.Action, c.Note = layout.Add, "joins as a "+join.Role
		if join.Keep {
			c.Action, c.Note = layout.Update, "rejoins as a "+join.Role+", and keeps its node ID"
		}
		if len(removals) > 0 {
			c.Note += ", and replaces " + words.Count(len(removals), "old entry", "old entries")
		}
		set(nodeAttributes(nil, &document.NodeChange{Availability: join.Availability, Labels: join.Labels})...)
		steps = lists.Filter(steps[i:], func(s document.Step) bool { return s.Entry == "" })
	} else if len(removals) > 0 && removals[0].Risk == document.Safe { // the host stays, under another ID
		return changeOf(layout.Update, c.Subject, "replaces the old entry "+removals[0].Entry)
	} else if len(removals) > 0 {
		return changeOf(layout.Remove, c.Subject, "entry "+removals[0].Entry+" is removed from the swarm")
	}
	manager, worker := strconv.Quote(state.RoleManager), strconv.Quote(state.RoleWorker)
	for _, step := range steps {
		switch {
		case step.Maintains():
			addMaintenanceChange(&c, step)
		case step.Kind == document.Promote:
			set(layout.Attribute{Name: "role", Old: worker, New: manager})
		case step.Kind == document.Demote:
			set(layout.Attribute{Name: "role", Old: manager, New: worker})
		case step.Kind == document.Leave:
			c.Action, c.Note = layout.Remove, "leaves the swarm"
		case step.Change != nil:
			set(nodeAttributes(step.OldNode, step.Change)...)
		}
	}
	c.Attributes = lists.Filter(c.Attributes, func(a layout.Attribute) bool {
		return c.Action != layout.Add || a.New != "{}"
	})
	return c
}

// nodeAttributes returns the diff attributes for a node's availability and labels. old is nil for a new node, and in
// the plan of an earlier release.
func nodeAttributes(old, next *document.NodeChange) (list []layout.Attribute) {
	var oldLabels map[string]string
	if old != nil {
		oldLabels = old.Labels
	}
	if next.Availability != "" {
		list = append(list, attribute("availability", strconv.Quote(next.Availability)))
		if old != nil {
			list[0].Old = strconv.Quote(old.Availability)
		}
	}
	if next.Labels == nil {
		return list
	}
	value := func(labels map[string]string, key string) string {
		if text, isSet := labels[key]; isSet {
			return strconv.Quote(sensitive.MaskLabelIfSecret(key, text))
		}
		return "null"
	}
	var all []string
	for _, key := range lists.SortedUnique(slices.AppendSeq(slices.Collect(maps.Keys(oldLabels)), maps.Keys(next.Labels))) {
		was, is := value(oldLabels, key), value(next.Labels, key)
		isSame := was == is && oldLabels[key] == next.Labels[key] // two masked values may differ
		switch isTemporary := key == state.MovesLabel || key == state.RebalanceLabel; {
		case isTemporary || isSame:
		case old == nil:
			all = append(all, key+" = "+is)
		default:
			list = append(list, layout.Attribute{Name: diag.Hide("labels." + key), Old: diag.Hide(was), New: diag.Hide(is)})
		}
	}
	if old == nil {
		list = append(list, attribute("labels", diag.Hide("{"+strings.Join(all, ", ")+"}")))
	}
	return list
}

// withMaskedLabels returns a copy of a step in which the values of sensitive labels are masked.
func withMaskedLabels(step document.Step) document.Step {
	for _, field := range []**document.NodeChange{&step.Change, &step.OldNode} {
		if *field != nil {
			change := **field
			change.Labels = sensitive.MaskSecretLabels(change.Labels)
			*field = &change
		}
	}
	if step.Join != nil {
		join := *step.Join
		join.Labels = sensitive.MaskSecretLabels(join.Labels)
		step.Join = &join
	}
	return step
}
