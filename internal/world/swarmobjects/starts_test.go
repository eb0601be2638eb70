package swarmobjects_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"
	"github.com/google/go-cmp/cmp"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/swarmobjects"
)

func TestStartsOn(t *testing.T) {
	now := time.Date(2026, 1, 5, 12, 0, 0, 0, time.UTC)
	// task was created some seconds ago, and reached its state some seconds later.
	task := func(reached swarm.TaskState, age, after int) swarm.Task {
		created := now.Add(-time.Duration(age) * time.Second)
		changed := created.Add(time.Duration(after) * time.Second)
		desired := swarm.TaskStateShutdown
		if reached == swarm.TaskStateRunning || reached == swarm.TaskStateReady {
			desired = reached
		}
		return swarm.Task{ID: fmt.Sprint(age), Slot: 1, NodeID: "w1", DesiredState: desired,
			Meta: swarm.Meta{CreatedAt: created, UpdatedAt: changed}, Status: swarm.TaskStatus{State: reached, Timestamp: changed}}
	}
	const failed, running, ready = swarm.TaskStateFailed, swarm.TaskStateRunning, swarm.TaskStateReady
	for name, c := range map[string]struct {
		replicas uint64
		tasks    []swarm.Task
		want     map[int]state.StartHistory
	}{
		"a loop with any exit status": {
			replicas: 1, tasks: []swarm.Task{task(running, 7, 5), task(failed, 13, 6), task(swarm.TaskStateComplete, 20, 7)},
			want: map[int]state.StartHistory{1: {CurrentAttemptID: "7", IsRunning: true, Uptime: 2 * time.Second,
				FailedAttemptLifetimes: []time.Duration{6 * time.Second, 7 * time.Second}}},
		},
		"old failures before a task that was scaled away": {
			replicas: 1, tasks: []swarm.Task{task(ready, 1, 0), task(failed, 9000, 300), task(failed, 9300, 300)},
			want: map[int]state.StartHistory{1: {CurrentAttemptID: "1"}},
		},
		"old failures of a service at 0": {tasks: []swarm.Task{task(failed, 9000, 6)}, want: map[int]state.StartHistory{}},
		"the restart policy has given up": {
			replicas: 1, tasks: []swarm.Task{task(failed, 9000, 6)}, want: map[int]state.StartHistory{1: {FailedAttemptLifetimes: []time.Duration{6 * time.Second}}},
		},
		"the image is missing": {
			replicas: 1, tasks: []swarm.Task{task(ready, 1, 0), task(swarm.TaskStateRejected, 6, 5)}, want: map[int]state.StartHistory{},
		},
	} {
		service := &swarm.Service{Spec: swarm.ServiceSpec{Mode: swarm.ServiceMode{Replicated: &swarm.ReplicatedService{Replicas: &c.replicas}}}}
		if diff := cmp.Diff(c.want, swarmobjects.ReplicaStartsOnNode(service, c.tasks, "w1", now)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
		if elsewhere := swarmobjects.ReplicaStartsOnNode(service, c.tasks, "w2", now); len(elsewhere) > 0 {
			t.Errorf("%s: another node has the starts %v", name, elsewhere)
		}
	}
}
