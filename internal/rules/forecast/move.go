package forecast

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// ForCutOver returns the forecasts for the services and containers that the cut-over of a move affects. arriving lists the
// observed hosts that are to join the swarm.
func ForCutOver(c *cluster.Cluster, m *state.Move, arriving []state.Host) (list []document.Forecast) {
	w, successors := NewObservedWorld(c), m.Successors()
	add := func(f document.Forecast, isUser func(*cluster.Source) bool) {
		f.Outcome = document.Moves
		f.After = lists.SortedUnique(lists.Map(f.Before, func(name string) string { return cmp.Or(successors[name], name) }))
		if len(m.Applications) > 0 {
			f.After = m.Targets()
		}
		for _, d := range c.Sources.All {
			if d.Image == nil && isUser(d) && slices.Contains(m.StoredSources(), d.ID()) {
				f.Data = lists.AppendIfAbsent(f.Data, d.ID())
			}
		}
		f.Text = "is down for the cut-over, and then runs on " + words.Some(f.After) + "."
		if len(f.Data) > 0 {
			f.Text = fmt.Sprintf("is down for the cut-over, and then runs on %s with all of %s.",
				words.Some(f.After), words.Some(f.Data))
		}
		list = append(list, f)
	}
	for _, moved := range m.Stopped() {
		if s := w.serviceByName(moved.Name); s != nil {
			add(document.Forecast{Name: s.Name, Application: s.applicationName(), Before: nodeNames(s.originalNodes())},
				func(d *cluster.Source) bool { return slices.Contains(d.Services, s.Name) })
			w.services = slices.DeleteFunc(w.services, func(o *service) bool { return o == s })
		}
	}
	for _, o := range lists.Filter(m.Containers, func(o state.MovedContainer) bool { return o.Running }) {
		f := document.Forecast{
			Name:        o.Name,
			Application: c.Workloads.ApplicationOf(o.Name),
			Container:   true,
			Before:      []string{o.Node},
		}
		if o.IsHeld {
			add(f, func(d *cluster.Source) bool { return d.Node == o.Node && slices.Contains(d.Containers, o.Name) })
			continue
		}
		f.Outcome, f.Text = document.Stops, "is stopped on "+o.Node+", and does not move."
		list = append(list, f)
	}
	if len(m.Applications) == 0 && !m.Whole {
		w.skipsForcedUpdates = true
		w.replaceNodes(m.Nodes, arriving)
		list = append(list, lists.Map(w.AffectedServiceResults(), func(r Result) document.Forecast { return r.Forecast })...)
	}
	return SortWorstOutcomeFirst(list)
}

// replaceNodes simulates that new hosts replace the moved nodes. A new node inherits the old node's labels unless it
// declares its own.
func (w *World) replaceNodes(moved []state.MovedNode, arriving []state.Host) {
	adaptation := &document.Adaptation{}
	var arrived, leaving []*Node
	for _, m := range moved {
		old := w.nodesByID[m.ID]
		declared := lists.FindPointer(w.cluster.Declared.Incoming, func(n *schema.Node) bool { return n.Name == m.To })
		if old == nil || declared == nil {
			continue
		}
		host := lists.Find(arriving, func(h state.Host) bool { return h.Name == m.To })
		n := w.addJoinedNode(m.To, cmp.Or(host.Hostname, m.To), declared.Role, host.Engine.Description)
		n.Labels = old.Labels
		n.Availability = cmp.Or(declared.Availability, m.Availability)
		if declared.Labels != nil {
			n.Labels = w.cluster.Drift.DeclaredAndNeededLabels(&cluster.Node{Declared: *declared}, old.Labels,
				w.cluster.Observed.Swarm.Applications)
		}
		arrived = append(arrived, n)
		leaving = append(leaving, old)
		adaptation.Successors = append(adaptation.Successors,
			document.Successor{Node: m.To, FormerID: m.ID, FormerHostname: m.Hostname})
	}
	for _, old := range leaving {
		old.isOutOfSwarm = true
	}
	w.rewriteConstraints(adaptation)
	for _, n := range slices.Concat(leaving, arrived) {
		w.rescheduleAfterNodeChange(n)
	}
}
