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

// applicationsAfterRecovery returns the services in a raft store as they will be after a recovery. It first reverts
// stuck updates in all, so that each service has the spec that was serving. servers names the services that are
// database servers.
func applicationsAfterRecovery(all *api.StoreSnapshot, servers []string) []state.Application {
	reverted := revertStuckUpdates(all)
	var tasks []swarmobjects.Task
	for _, t := range all.Tasks {
		task := swarmobjects.TaskFromRaftLog(
			t.ID, t.ServiceID, t.NodeID, int(t.Slot), t.DesiredState.String(), t.Status.State.String())
		task.CreatedAt, _ = gogotypes.TimestampFromProto(t.Meta.CreatedAt) // A task without a time counts as the oldest.
		tasks = append(tasks, task)
	}
	list := swarmobjects.Applications(objects(&api.StoreSnapshot{Services: all.Services}).Services, tasks)
	state.MarkEndedDatabaseServersStopped(list, servers)
	for i := range list {
		a := &list[i]
		a.Finished = a.HasEnded() && !a.IsJob()
		a.Reverted = slices.ContainsFunc(reverted, func(s *api.Service) bool { return s.Spec.Annotations.Name == a.Name })
	}
	return list
}

// rewriteServicesAsLastRun changes the services in the raft store so that a recovery brings them back as they last ran,
// and returns them. It reverts stuck updates. It scales a finished service to 0 replicas, because the swarm would
// otherwise run the service again: it forgets an ended task along with its node, and replaces the task after a change
// of the spec.
func rewriteServicesAsLastRun(src *source, servers []string) ([]state.Application, error) {
	all, err := src.swarm.save()
	if err != nil {
		return nil, err
	}
	listed := applicationsAfterRecovery(all, servers)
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
				err = resetDelayedTasksToAssigned(tx, s.ID)
			}
			if err != nil {
				return storeError(fileRaft, "its service "+s.Spec.Annotations.Name+" can't be changed", err)
			}
		}
		return nil
	})
}

// resetDelayedTasksToAssigned resets a service's tasks that wait out a restart delay to the state assigned, so that their
// nodes create the containers unless they have them. Otherwise a new host with the old node ID would fail the next run
// when the delay is over.
func resetDelayedTasksToAssigned(tx store.Tx, serviceID string) error {
	tasks, err := store.FindTasks(tx, store.ByServiceID(serviceID))
	for _, t := range tasks {
		if t.DesiredState == api.TaskStateReady && t.Status.State == api.TaskStateReady {
			t.Status.State = api.TaskStateAssigned
			err = errors.Join(err, store.UpdateTask(tx, t))
		}
	}
	return err
}
