package raftdir_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/moby/swarmkit/v2/api"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/raftdir"
	"github.com/requeen/requeen/internal/world/raftdir/raftdirtest"
)

// TestAServiceRemembersTheManagerThatJoinsAnew: a whole swarm is restored onto m1. app rests for the
// database, and has its uploads on the manager m2, in a volume that is not restored. m2 joins under a
// new ID, and its old entry is removed, so that app remembers its hostname, too.
func TestAServiceRemembersTheManagerThatJoinsAnew(t *testing.T) {
	const m2 = "m2old00000000000000000000"
	app := dataService("app", nil, 1, api.Mount{Type: api.MountTypeVolume, Source: "uploads", Target: "/data"})
	app.Spec.Task.Placement = &api.Placement{}
	task := dataTask("app", api.TaskStateRunning)
	task.NodeID = m2
	b := build(t, raftdirtest.Options{Extra: []api.StoreObject{app, task,
		&api.Node{ID: m2, Role: api.NodeRoleManager, Spec: api.NodeSpec{DesiredRole: api.NodeRoleManager}, Description: &api.NodeDescription{Hostname: "m2"}}}})
	p := preparation()
	p.UnlockKey, p.Withheld = nil, raftdir.Withheld{Services: []string{"app"}, Restore: state.RestoreRecord{ID: "r", Backup: "b", Repository: "offsite", Sources: []string{"volume.pgdata"}}}
	_, out := prepare(t, b, p)
	specs, err := raftdir.Specs(t.Context(), out, nil)
	must(t, err)
	for _, s := range specs {
		if s.Kind != "service" || s.Name != "app" {
			continue
		}
		constraints := strings.Split(s.Fields["constraints"].Value, ", ")
		if home, hostname := state.HomeIn(constraints), state.HostnameIn(constraints); home != m2 || hostname != "m2" {
			t.Errorf("its volume is on m2, which gets a new ID, and it remembers %q and the hostname %q", home, hostname)
		}
		return
	}
	t.Error("there is no app")
}

func TestATiedServiceKeepsItsScaleInThePreparedState(t *testing.T) {
	const home = "w1old00000000000000000000"
	app := dataService("app", nil, 1, api.Mount{Type: api.MountTypeVolume, Source: "uploads", Target: "/data"})
	app.Spec.Task.Placement = &api.Placement{Constraints: []string{"node.role==worker"}}
	p := preparation()
	p.UnlockKey, p.Withheld = nil, raftdir.Withheld{Tied: map[string]state.Home{"app": home}}
	_, out := prepare(t, build(t, raftdirtest.Options{Extra: []api.StoreObject{app}}), p)
	specs, err := raftdir.Specs(t.Context(), out, nil)
	must(t, err)
	fields := specs[slices.IndexFunc(specs, func(s state.Spec) bool { return s.Kind == "service" && s.Name == "app" })].Fields
	constraints := strings.Split(fields["constraints"].Value, ", ")
	if state.HomeIn(constraints) != home || !slices.Contains(constraints, "node.role==worker") || fields["replicas"].Value != "1" {
		t.Errorf("app has %+v", fields)
	}
}
