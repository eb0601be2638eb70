package raftdir_test

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/moby/swarmkit/v2/api"

	"github.com/requeen/requeen/internal/world/raftdir"
	"github.com/requeen/requeen/internal/world/raftdir/raftdirtest"
)

func TestAStuckUpdateComesBackAsItServed(t *testing.T) {
	var objects []api.StoreObject
	// add makes a service with a running task of the image "old", and a task of its own image "db".
	add := func(name string, update api.UpdateStatus_UpdateState, next api.TaskState) (service *api.Service, former *api.Task) {
		service, former, current := dataService(name, nil, 2), dataTask(name, api.TaskStateRunning), dataTask(name, api.TaskStateRunning)
		service.UpdateStatus = &api.UpdateStatus{State: update}
		former.Spec, current.Spec = *service.Spec.Task.Copy(), *service.Spec.Task.Copy()
		former.Spec.GetContainer().Image = "old"
		current.ID, current.Slot, current.Status.State = "next-"+name, 2, next
		objects = append(objects, service, former, current)
		return service, former
	}
	add("paused", api.UpdateStatus_PAUSED, api.TaskStateRunning)
	add("endless", api.UpdateStatus_UPDATING, api.TaskStateStarting)
	add("continued", api.UpdateStatus_COMPLETED, api.TaskStateReady)
	add("advancing", api.UpdateStatus_UPDATING, api.TaskStateRunning)
	_, former := add("down", api.UpdateStatus_PAUSED, api.TaskStateReady)
	former.DesiredState = api.TaskStateShutdown
	_, former = add("secretless", api.UpdateStatus_PAUSED, api.TaskStateReady)
	former.Spec.GetContainer().Secrets = []*api.SecretReference{{SecretID: "removed"}}
	for name, update := range map[string]api.UpdateStatus_UpdateState{"unplaced": api.UpdateStatus_UPDATING, "placed": api.UpdateStatus_COMPLETED} {
		service, former := add(name, update, api.TaskStatePending)
		former.Spec.GetContainer().Image, service.Spec.Task.Placement = "db", &api.Placement{Constraints: []string{"node.labels.a==b"}}
	}
	p := preparation()
	p.UnlockKey = nil
	_, out := prepare(t, build(t, raftdirtest.Options{Extra: objects}), p)
	store, err := raftdir.Content(t.Context(), out, nil)
	must(t, err)
	want := map[string]string{"paused": "old [] 1", "endless": "old [] 1", "continued": "old [] 1", "unplaced": "db [] 1",
		"advancing": "db [] 2", "down": "db [] 1", "secretless": "db [] 2", "placed": "db [node.labels.a==b] 2"}
	got := map[string]string{}
	for _, a := range store.Applications {
		if a.Reverted {
			t.Errorf("the update of %s is still stuck in the prepared swarm", a.Name)
		}
		if want[a.Name] != "" {
			got[a.Name] = fmt.Sprint(a.Image, " ", a.Constraints, " ", len(a.Tasks))
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("image, constraints and tasks (-want +got):\n%s", diff)
	}
}
