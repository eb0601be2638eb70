package raftdir_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/moby/swarmkit/v2/api"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/raftdir"
	"github.com/requeen/requeen/internal/world/raftdir/raftdirtest"
)

func dataService(name string, labels map[string]string, mode any, mounts ...api.Mount) *api.Service {
	s := &api.Service{ID: "id-" + name, Spec: api.ServiceSpec{Annotations: api.Annotations{Name: name, Labels: labels},
		Task: api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: "db", Mounts: mounts}}}}}
	switch m := mode.(type) {
	case int:
		s.Spec.Mode = &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: uint64(m)}}
	case string:
		s.Spec.Mode = &api.ServiceSpec_Global{Global: &api.GlobalService{}}
	default:
		s.Spec.Mode = &api.ServiceSpec_ReplicatedJob{ReplicatedJob: &api.ReplicatedJob{TotalCompletions: 1, MaxConcurrent: 1}}
	}
	return s
}

func dataTask(service string, desired api.TaskState) *api.Task {
	return &api.Task{ID: "task-" + service, ServiceID: "id-" + service, NodeID: raftdirtest.NodeID, Slot: 1, DesiredState: desired,
		Status: api.TaskStatus{State: api.TaskStateRunning}}
}

// TestPrepareWithholds: who uses the data has no task in the prepared swarm, and the
// labels say which scale is to come back; everybody else is as before.
func TestPrepareWithholds(t *testing.T) {
	volume := api.Mount{Type: api.MountTypeVolume, Source: "pgdata", Target: "/data"}
	bind := func(path string) api.Mount { return api.Mount{Type: api.MountTypeBind, Source: path, Target: "/etc"} }
	placed := dataService("placed", nil, 1, volume)
	placed.Spec.Task.Placement = &api.Placement{Constraints: []string{"node.role==manager"}}
	b := build(t, raftdirtest.Options{Extra: []api.StoreObject{
		placed, dataTask("placed", api.TaskStateRunning),
		dataService("db", map[string]string{"team": "a"}, 3, volume), dataTask("db", api.TaskStateRunning),
		dataService("proxy", nil, "global", bind("/etc/traefik/dynamic")), dataTask("proxy", api.TaskStateRunning),
		dataService("above", nil, 1, bind("/etc")),
		dataService("watch", nil, 1, api.Mount{Type: api.MountTypeBind, Source: "/", Target: "/rootfs", ReadOnly: true}),
		dataService("slashes", nil, 1, bind("/etc//traefik/")),
		dataService("device", nil, 1, api.Mount{Type: api.MountTypeVolume, Source: "conf", VolumeOptions: &api.Mount_VolumeOptions{
			DriverConfig: &api.Driver{Options: map[string]string{"type": "none", "o": "bind", "device": "/etc/traefik"}}}}),
		dataService("named", nil, 2),
		dataService("quiesced", map[string]string{state.ScaleLabel: "4"}, 0, volume),
		dataService("job", nil, nil, volume), dataTask("job", api.TaskStateRunning),
		dataService("other", nil, 5, api.Mount{Type: api.MountTypeVolume, Source: "pgdata2"}, bind("/etc/traefik2")), dataTask("other", api.TaskStateRunning),
	}})
	record := state.RestoreRecord{ID: "r", Backup: "b", Repository: "offsite", Sources: []string{"volume.pgdata"}}
	restore := record.Waits()
	p := preparation()
	p.UnlockKey = nil
	p.Withheld = raftdir.Withheld{Volumes: []string{"pgdata"}, Paths: []string{"/etc/traefik"}, Services: []string{"named", "gone"}, Restore: record}
	done, out := prepare(t, b, p)
	if diff := cmp.Diff([]string{"above", "db", "device", "named", "placed", "proxy", "quiesced", "slashes"}, done.Withheld); diff != "" {
		t.Errorf("withheld (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff([]string{"job"}, done.Jobs); diff != "" {
		t.Errorf("jobs (-want +got):\n%s", diff)
	}
	type looks struct{ Scale, Restore, Replicas, Constraint string }
	want := map[string]looks{
		"db": {"3", restore, "0", ""}, "above": {"1", restore, "0", ""}, "slashes": {"1", restore, "0", ""}, "device": {"1", restore, "0", ""}, "named": {"2", restore, "0", ""}, "quiesced": {"4", restore, "0", ""},
		"placed": {"1", restore, "0", strings.Join(slices.Sorted(slices.Values(state.WithHomeAt([]string{"node.role==manager"}, raftdirtest.NodeID, "host-"+raftdirtest.NodeID))), ", ")},
		"proxy":  {"global", restore, "", state.ScaleConstraint}, "job": {Replicas: "1"}, "other": {Replicas: "5"}, "watch": {Replicas: "1"},
	}
	got := map[string]looks{}
	specs, err := raftdir.Specs(t.Context(), out, nil)
	must(t, err)
	for _, s := range specs {
		if _, ours := want[s.Name]; ours && s.Kind == "service" {
			field := func(name string) string { return s.Fields[name].Value }
			got[s.Name] = looks{field("labels." + state.ScaleLabel), field("labels." + state.ScaleWaitsLabel),
				field("replicas"), field("constraints")}
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("services (-want +got):\n%s", diff)
	}
	content, err := raftdir.Content(t.Context(), out, nil)
	must(t, err)
	desired := map[string]string{}
	for _, task := range content.Tasks {
		desired[task.ID] = task.DesiredState
	}
	if diff := cmp.Diff(map[string]string{"task-db": "remove", "task-placed": "remove", "task-proxy": "shutdown", "task-job": "running", "task-other": "running"}, desired); diff != "" {
		t.Errorf("tasks (-want +got):\n%s", diff)
	}
	if _, err := raftdir.Verify(t.Context(), out, raftdir.Options{}); err != nil {
		t.Error(err)
	}
	labels, err := raftdir.ClusterLabels(t.Context(), out)
	must(t, err)
	record.Services = map[string]string{"above": "1", "db": "3", "device": "1", "named": "2", "placed": "1", "proxy": "global", "quiesced": "4", "slashes": "1"}
	if diff := cmp.Diff([]state.RestoreRecord{record}, state.RestoreRecords(labels)); diff != "" || labels[state.EpochLabel] != p.Epoch {
		t.Errorf("the swarm's own labels (-want +got):\n%s", diff)
	}
}

// TestPrepareWithholdsNobody: without a restore of data nothing about services changes.
func TestPrepareWithholdsNobody(t *testing.T) {
	volume := api.Mount{Type: api.MountTypeVolume, Source: "pgdata", Target: "/data"}
	b := build(t, raftdirtest.Options{Extra: []api.StoreObject{dataService("db", nil, 3, volume)}})
	p := preparation()
	p.UnlockKey, p.Withheld = nil, raftdir.Withheld{Volumes: []string{"pgdata"}}
	done, out := prepare(t, b, p)
	specs, err := raftdir.Specs(t.Context(), out, nil)
	must(t, err)
	for _, s := range specs {
		if s.Name == "db" && s.Fields["replicas"].Value != "3" || len(done.Withheld) > 0 {
			t.Errorf("withheld %q: %v", done.Withheld, s.Fields)
		}
	}
}
