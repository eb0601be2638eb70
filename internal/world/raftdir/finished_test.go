package raftdir_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/moby/swarmkit/v2/api"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/raftdir"
	"github.com/requeen/requeen/internal/world/raftdir/raftdirtest"
)

// TestFinishedServicesGetNoTask: neither at once, nor when the restore of their data ends.
func TestFinishedServicesGetNoTask(t *testing.T) {
	var objects []api.StoreObject
	add := func(name string, restart api.RestartPolicy_RestartCondition, desired, actual api.TaskState, mounts ...api.Mount) {
		service, task := dataService(name, nil, 1, mounts...), dataTask(name, desired)
		service.Spec.Task.Restart, task.Status.State = &api.RestartPolicy{Condition: restart}, actual
		objects = append(objects, service, task)
	}
	volume := api.Mount{Type: api.MountTypeVolume, Source: "outbox", Target: "/data"}
	add("mail", api.RestartOnNone, api.TaskStateShutdown, api.TaskStateCompleted, volume)
	add("migration", api.RestartOnFailure, api.TaskStateShutdown, api.TaskStateCompleted)
	add("running", api.RestartOnNone, api.TaskStateRunning, api.TaskStateRunning, volume)
	add("failed", api.RestartOnFailure, api.TaskStateShutdown, api.TaskStateFailed, volume)
	add("once", api.RestartOnNone, api.TaskStateShutdown, api.TaskStateFailed, volume)
	add("db", api.RestartOnFailure, api.TaskStateShutdown, api.TaskStateCompleted, volume)
	done := dataTask("job", api.TaskStateCompleted)
	done.Status.State = api.TaskStateCompleted
	objects = append(objects, dataService("job", nil, nil, volume), done)
	add("loop", api.RestartOnAny, api.TaskStateShutdown, api.TaskStateCompleted)
	p := preparation()
	p.UnlockKey, p.Servers = nil, []string{"db"}
	p.Withheld = raftdir.Withheld{Volumes: []string{"outbox"}, Restore: state.RestoreRecord{ID: "r", Backup: "b", Repository: "offsite", Sources: []string{"volume.outbox"}}}
	prepared, out := prepare(t, build(t, raftdirtest.Options{Extra: objects}), p)
	if len(prepared.Jobs) > 0 {
		t.Errorf("these are said to run again: %v", prepared.Jobs)
	}
	specs, err := raftdir.Specs(t.Context(), out, nil)
	must(t, err)
	want := map[string]string{"mail": "0, then 0", "migration": "0, then ", "running": "0, then 1", "failed": "0, then 1", "loop": "1, then ",
		"once": "0, then 0", "db": "0, then 1"}
	got := map[string]string{}
	for _, s := range specs {
		if want[s.Name] != "" {
			got[s.Name] = s.Fields["replicas"].Value + ", then " + s.Fields["labels."+state.ScaleLabel].Value
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("replicas now and after the restore (-want +got):\n%s", diff)
	}
}
