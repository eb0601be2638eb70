package raftdir

import (
	"errors"
	"slices"

	gogotypes "github.com/gogo/protobuf/types"
	"github.com/moby/swarmkit/v2/api"
	"github.com/moby/swarmkit/v2/manager/state/store"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/swarmobjects"
)

// applications returns the services of a store as they come back, with the specs that were serving. It writes those into all.
func applications(all *api.StoreSnapshot, servers []string) []state.Application {
	reverted := revertStuckUpdates(all)
	var tasks []swarmobjects.Task
	for _, t := range all.Tasks {
		task := swarmobjects.StoredTask(t.ID, t.ServiceID, t.NodeID, int(t.Slot), t.DesiredState.String(), t.Status.State.String())
		task.CreatedAt, _ = gogotypes.TimestampFromProto(t.Meta.CreatedAt) // a task without a time is the oldest
		tasks = append(tasks, task)
	}
	list := swarmobjects.Applications(objects(&api.StoreSnapshot{Services: all.Services}).Services, tasks)
	state.MarkServers(list, servers)
	for i := range list {
		a := &list[i]
		a.Finished = a.HasEnded() && !a.IsJob()
		a.Reverted = slices.ContainsFunc(reverted, func(s *api.Service) bool { return s.Spec.Annotations.Name == a.Name })
	}
	return list
}

// keepAsItRan makes the services come back as they ran, and returns them. A stuck update is reverted. A service that
// has finished gets 0 replicas: the swarm forgets an ended task with its node, and replaces it after a change of the spec.
func keepAsItRan(src *source, servers []string) ([]state.Application, error) {
	all, err := src.swarm.save()
	if err != nil {
		return nil, err
	}
	listed := applications(all, servers)
	return listed, src.swarm.store.Update(func(tx store.Tx) error {
		for _, s := range all.Services {
			var err error
			switch a := state.FindApplication(listed, s.Spec.Annotations.Name); {
			case a.Reverted:
				err = store.UpdateService(tx, s)
				for _, t := range all.Tasks {
					if t.ServiceID == s.ID {
						err = errors.Join(err, store.UpdateTask(tx, t))
					}
				}
			case a.StaysFinished():
				s.Spec.GetReplicated().Replicas = 0
				delete(s.Spec.Annotations.Labels, state.ScaleLabel)
				err = errors.Join(store.UpdateService(tx, s), endTasks(tx, s.ID, api.TaskStateRemove))
			case a.IsBetweenRuns():
				err = prepareAgain(tx, s.ID)
			}
			if err != nil {
				return storeError(fileRaft, "its service "+s.Spec.Annotations.Name+" can't be changed", err)
			}
		}
		return nil
	})
}

// prepareAgain makes the nodes create the containers of a service's waiting tasks, unless they have them. A new host
// with the old node ID would otherwise fail the next run, when the restart delay is over.
func prepareAgain(tx store.Tx, serviceID string) error {
	tasks, err := store.FindTasks(tx, store.ByServiceID(serviceID))
	for _, t := range tasks {
		if t.DesiredState == api.TaskStateReady && t.Status.State == api.TaskStateReady {
			t.Status.State = api.TaskStateAssigned
			err = errors.Join(err, store.UpdateTask(tx, t))
		}
	}
	return err
}
