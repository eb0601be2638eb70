package scaling

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// recordSlotNodes records the node of each slot of the services that are about to be stopped.
func (r *ServiceScaler) recordSlotNodes(services []string) {
	if r.LatestObservation.Swarm == nil {
		return
	}
	for _, a := range r.LatestObservation.Swarm.Applications {
		tasks := lists.Filter(a.Tasks, func(t state.PlannedTask) bool { return t.Slot > 0 && t.NodeID != "" })
		slices.SortFunc(tasks, func(x, y state.PlannedTask) int { return x.Slot - y.Slot })
		var homes []state.Home
		hasVolumePerSlot := slices.ContainsFunc(a.Mounts, state.DataMount.IsPerSlot)
		for _, task := range tasks {
			if task.Slot == len(homes)+1 || !hasVolumePerSlot { // slots after a gap restart under other numbers
				homes = append(homes, state.Home(task.NodeID))
			}
		}
		if len(homes) > 1 && slices.Contains(services, a.Name) {
			r.SlotNodesByService[a.Name] = homes
		}
	}
}

// AssignSlotsToVolumeNodes assigns the slots of replicated services to the nodes where the plan expects their volumes.
func (r *ServiceScaler) AssignSlotsToVolumeNodes() {
	var volumes []state.NodeVolume
	for _, s := range lists.Filter(r.Plan.Steps, func(s document.Step) bool { return s.Await != nil }) {
		volumes = lists.AppendIfAbsent(volumes, lists.Map(s.Await.Volumes, func(v document.VolumeAt) state.NodeVolume {
			return state.NodeVolume(v)
		})...)
	}
	if r.LatestObservation.Swarm == nil || len(volumes) < 2 {
		return
	}
	for i := range r.LatestObservation.Swarm.Applications {
		a := &r.LatestObservation.Swarm.Applications[i]
		homes := health.DataNodesBySlot(r.LatestObservation, a, volumes)
		isKnownOrder := !slices.ContainsFunc(a.Mounts, state.DataMount.IsPerSlot) &&
			slices.Equal(lists.SortedUnique(homes), lists.SortedUnique(r.SlotNodesByService[a.Name]))
		if len(homes) > 1 && !isKnownOrder {
			r.SlotNodesByService[a.Name] = homes
		}
	}
}
