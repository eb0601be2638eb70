package loss

import (
	"cmp"
	"math"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/forecast"
	"github.com/requeen/requeen/internal/rules/protection"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// ScenariosChangedByPlan returns the host-loss scenarios that a plan makes worse or better, as they would be after the
// plan has run. It returns early unless the plan changes nodes, a schedule or the sources of a backup.
func ScenariosChangedByPlan(in plan.Input, p *document.Plan) (list []document.Loss) {
	changesData := func(c document.ProtectionChange) bool {
		return c.Setting == protection.Schedule || c.Setting == "sources"
	}
	if !slices.ContainsFunc(p.Steps, document.Step.ChangesPlacement) && !slices.ContainsFunc(p.Protection, changesData) {
		return nil
	}
	if p.Recovery != nil || p.Move != nil {
		return nil
	}
	if in.Restore != "" || len(in.Targets) > 0 {
		return nil
	}
	before := newLossPredictor(in)
	if !before.cluster.Quorum.IsSwarmUsable() {
		return nil
	}
	after, was := before.afterPlan(p), before.simulateAllLosses()
	losses := after.simulateAllLosses()
	// A service that the plan stops can no longer be lost, but that is no improvement.
	runsInBoth := func(f document.Forecast) bool {
		return isWorkloadRunning(was, f.Name) && isWorkloadRunning(losses, f.Name)
	}
	stopsApplication := slices.ContainsFunc(p.Applications, func(f document.Forecast) bool {
		return f.Outcome.IsTrouble() && isWorkloadRunning(was, f.Name)
	})
	for _, l := range losses {
		old := lists.Find(was, func(o hostLossScenario) bool { return o.Kind == l.Kind && o.Name == l.Name })
		inherits := func(step document.Step) bool { return step.RestoresData() && slices.Contains(l.Nodes, step.Node) }
		if old.Kind == "" && slices.ContainsFunc(p.Steps, inherits) { // a replacement node inherits the old risks
			continue
		}
		now := l.Loss
		now.Applications = lists.Filter(now.Applications, runsInBoth)
		old.Applications = lists.Filter(old.Applications, runsInBoth)
		if isWorse(now, old.Loss) {
			l.Change = "worse"
		} else if isWorse(old.Loss, now) && !stopsApplication {
			l.Change = "better"
		}
		if l.Change != "" {
			list = append(list, after.planRecovery(l))
		}
	}
	slices.SortStableFunc(list, func(a, b document.Loss) int { return cmp.Compare(b.Change, a.Change) })
	return list
}

// isWorkloadRunning reports whether the named service or container is running. That is the case if the last scenario, the loss
// of all hosts, stops it.
func isWorkloadRunning(losses []hostLossScenario, name string) bool {
	return slices.ContainsFunc(losses[len(losses)-1].Applications, func(f document.Forecast) bool {
		return f.Name == name && f.Outcome != document.Waits
	})
}

// afterPlan returns a predictor for the swarm as it would be once the plan has run. The backups stay as they are now.
func (s *lossPredictor) afterPlan(p *document.Plan) *lossPredictor {
	next, st := *s, *s.in.State
	st.Swarm = forecast.NewObservedWorld(s.cluster).SimulateSteps(p.Steps).SimulatedSwarm()
	st.Hosts = slices.Clone(st.Hosts)
	for i := range st.Hosts {
		h := &st.Hosts[i]
		isHostsEntry := func(n *state.SwarmNode) bool {
			return h.IsNode(n.ID) || s.cluster.Membership.SwarmEntryByID(n.ID) == nil && n.Addr == h.Address
		}
		if n := lists.FindPointer(st.Swarm.Nodes, isHostsEntry); n != nil && (n.ID != h.NodeID() || n.Role != h.SwarmDir.Role) {
			d := &h.SwarmDir
			h.Engine.LocalNodeState, h.Engine.NodeID, h.Engine.ControlAvailable = "active", n.ID, n.Votes()
			d.Presence, d.ClusterID, d.NodeID, d.Role = state.Present, st.Swarm.ID, n.ID, n.Role
			d.HasKey, d.HasRootCA, d.HasStateFile, d.HasRaft = true, true, true, n.Votes()
		}
	}
	next.in.State = &st
	next.cluster = cluster.Join(s.in.Config, &st)
	next.intervalSecondsByBlock = map[string]int64{}
	for _, b := range s.in.Config.Backups {
		next.intervalSecondsByBlock[b.Name] = s.intervalSecondsByBlock[b.Name]
		isRescheduled := slices.ContainsFunc(p.Protection, func(c document.ProtectionChange) bool {
			return c.Backup == b.Name && c.Setting == protection.Schedule
		})
		if b.Schedule == nil {
			delete(next.intervalSecondsByBlock, b.Name)
		} else if isRescheduled {
			next.intervalSecondsByBlock[b.Name] = int64(b.Schedule.Period().Seconds())
		}
	}
	for _, c := range lists.Filter(p.Protection, func(c document.ProtectionChange) bool { return c.Setting == "sources" }) {
		next.droppedSourceIDs = append(next.droppedSourceIDs, c.Old...)
	}
	return &next
}

// isWorse reports whether loss l costs more than another loss in any respect. The current age of the backups is
// ignored.
func isWorse(l, than document.Loss) bool {
	fates := []document.SwarmFate{document.SwarmNoQuorum, document.SwarmGone}
	harms := []document.Outcome{document.MayNotRun, document.Stops, document.NoNode, document.WithoutData}
	suffersMore := func(f document.Forecast) bool {
		other := lists.Find(than.Applications, func(o document.Forecast) bool { return o.Name == f.Name })
		return slices.Index(harms, f.Outcome) > slices.Index(harms, other.Outcome)
	}
	switch {
	case slices.Index(fates, l.Swarm) > slices.Index(fates, than.Swarm):
		return true
	case slices.ContainsFunc(l.Applications, suffersMore), len(l.Unsaved) > len(than.Unsaved):
		return true
	}
	haveBackups := !l.DataAsOf.IsZero() && !than.DataAsOf.IsZero()
	return haveBackups && cmp.Or(l.IntervalSeconds, math.MaxInt64) > cmp.Or(than.IntervalSeconds, math.MaxInt64)
}
