package raftdir

import (
	"github.com/moby/swarmkit/v2/api"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/swarmobjects"
)

// applications returns the services of a store as a manager would list them.
func applications(all *api.StoreSnapshot) []state.Application {
	var tasks []swarmobjects.Task
	for _, t := range all.Tasks {
		tasks = append(tasks, swarmobjects.StoredTask(t.ID, t.ServiceID, t.NodeID, int(t.Slot), t.DesiredState.String(), t.Status.State.String()))
	}
	return swarmobjects.Applications(objects(&api.StoreSnapshot{Services: all.Services}).Services, tasks)
}
