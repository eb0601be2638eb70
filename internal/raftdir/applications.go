package raftdir

import (
	"errors"

	gogotypes "github.com/gogo/protobuf/types"
	"github.com/moby/swarmkit/v2/api"
	"github.com/moby/swarmkit/v2/manager/state/store"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/swarmobjects"
)

// applications returns the services of a store as a manager would list them.
func applications(all *api.StoreSnapshot) []state.Application {
	var tasks []swarmobjects.Task
	for _, t := range all.Tasks {
		task := swarmobjects.StoredTask(t.ID, t.ServiceID, t.NodeID, int(t.Slot), t.DesiredState.String(), t.Status.State.String())
		task.CreatedAt, _ = gogotypes.TimestampFromProto(t.Meta.CreatedAt) // a task without a time is the oldest
		tasks = append(tasks, task)
	}
	return swarmobjects.Applications(objects(&api.StoreSnapshot{Services: all.Services}).Services, tasks)
}

// keepFinished sets the services that have finished to 0 replicas. The swarm forgets a completed task with its node,
// and replaces it after a change of the spec, so their work would be done a second time.
func keepFinished(src *source) error {
	all, err := src.swarm.save()
	if err != nil {
		return err
	}
	return src.swarm.store.Update(func(tx store.Tx) error {
		listed := applications(all)
		for _, s := range all.Services {
			name := s.Spec.Annotations.Name
			if a := state.FindApplication(listed, name); a == nil || !a.StaysFinished() {
				continue
			}
			next := store.GetService(tx, s.ID)
			next.Spec.GetReplicated().Replicas = 0
			delete(next.Spec.Annotations.Labels, state.ScaleLabel)
			if err := errors.Join(store.UpdateService(tx, next), endTasks(tx, s.ID, api.TaskStateRemove)); err != nil {
				return storeError(fileRaft, "its service "+name+" can't be changed", err)
			}
		}
		return nil
	})
}
