package scaling

import (
	"context"
	"maps"
	"slices"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// ConstrainToJoinedNodes constrains the services that wait for a declared node to the node ID that its host got when it
// joined. If that fails the services stay unscheduled, and the next plan sets their constraints.
func (r *ServiceScaler) ConstrainToJoinedNodes(ctx context.Context) {
	mayAct := r.LatestObservation.Swarm != nil && r.Locks.MayAct() == nil
	if !mayAct || !r.mayServiceAwaitNodeJoin() {
		return
	}
	if err := r.Observe(ctx); err != nil || r.LatestObservation.Swarm == nil {
		return
	}
	for _, s := range r.LatestObservation.Swarm.Services {
		h := r.LatestObservation.Host(s.Home.Block())
		if h == nil {
			continue
		}
		home := state.Home(h.Engine.NodeID)
		if n := r.SwarmNodeForHome(home); n == nil || !n.Ready() {
			continue
		}
		t := r.task(document.Step{Kind: document.TieService, TimeoutSeconds: 60})
		if _, err := t.AdaptServiceIfExists(ctx, "Changing the constraints of",
			s.Name, ports.Adaptation{Tie: &home}); err != nil {
			r.Emit(ports.Event{
				Type: ports.Note,
				Text: s.Name + " can't be scheduled until the next plan ties it to " + h.Name + ": " + err.Error(),
			})
		}
	}
}

// mayServiceAwaitNodeJoin reports whether a service may be waiting for a declared node to join, according to the
// observation or the plan.
func (r *ServiceScaler) mayServiceAwaitNodeJoin() bool {
	homes := slices.Collect(maps.Values(r.VolumeNodeByService))
	for _, s := range r.LatestObservation.Swarm.Services {
		homes = append(homes, s.Home)
	}
	if r.Plan.Recovery != nil {
		for _, tie := range r.Plan.Recovery.Ties {
			homes = append(homes, tie.Home)
		}
	}
	for _, s := range r.Plan.Steps {
		if s.Tie != nil {
			homes = append(homes, s.Tie.Home)
		}
		if s.Objects != nil {
			for _, o := range s.Objects.Objects {
				homes = append(homes, state.Home(o.Home))
			}
		}
	}
	return slices.ContainsFunc(homes, func(h state.Home) bool { return h.Block() != "" })
}
