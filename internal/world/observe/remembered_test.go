package observe

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/schema"
)

// An engine that is down tells nothing; the newest backup knows where its data was.
func TestWhereAnEngineKeptItsData(t *testing.T) {
	at := func(root string, p state.Presence) facts {
		return facts{dataRoot: root, host: state.Host{SwarmDir: state.SwarmDir{Presence: p, Path: root + "/swarm", HasRaft: p == state.Present},
			Service: state.Service{Unit: "docker.service", ActiveState: "inactive"}}}
	}
	unplaced := at("", state.Unknown)
	unplaced.host.SwarmDir = state.SwarmDir{Problem: &state.Problem{Code: codeDisk, Text: "not known", Remedy: "Write " + host.AnyRoot + "."}}
	told := at("/var/lib/docker", state.Absent)
	told.rootTold = true
	beside := func(root string) facts { // the state of a usual data root is there, too
		f := at(root, state.Absent)
		f.rootTold, f.otherRoots = true, []string{"/usual"}
		return f
	}
	unmounted := at("/data", state.Unknown)
	unmounted.host.SwarmDir.Problem = &state.Problem{Code: codeDisk, Text: "/data is not mounted", Remedy: "Mount it."}
	gone := at("/data", state.Unknown)
	gone.rootGone = true
	for name, c := range map[string]struct {
		first, there facts
		want         state.Presence
		text, remedy string
		looks        int
	}{
		"its state is there":          {at("/var/lib/docker", state.Absent), at("/data", state.Present), state.Unknown, "may hold it", `engine { data_root = "/data" }`, 2},
		"that can't be read":          {at("/var/lib/docker", state.Absent), at("/data", state.Unknown), state.Unknown, "may hold it", `engine { data_root = "/data" }`, 2},
		"nothing is there":            {at("/var/lib/docker", state.Absent), at("/data", state.Absent), state.Absent, "", "", 2},
		"a new machine without it":    {at("/var/lib/docker", state.Absent), gone, state.Absent, "", "", 2},
		"it was the same":             {at("/data", state.Absent), facts{}, state.Absent, "", "", 1},
		"state is where it is now":    {at("/var/lib/docker", state.Present), facts{}, state.Present, "", "", 1},
		"the engine has a new place":  {told, at("/data", state.Present), state.Unknown, "may hold it", "Set data-root back to /data in", 2},
		"it is not needed any more":   {told, at("/data", state.Present), state.Unknown, "may hold it", ": mv /data/swarm /data/swarm.old", 2},
		"all was moved":               {told, at("/data", state.Absent), state.Absent, "", "", 2},
		"its disk is not mounted":     {told, unmounted, state.Unknown, "may hold it: /data is not mounted", "Mount it.", 2},
		"a usual root holds it":       {beside("/srv"), at("/data", state.Absent), state.Unknown, "/srv holds no swarm state, but /usual does", "Set data-root back to /usual in", 2},
		"a new disk, a leftover":      {beside("/data"), facts{}, state.Absent, "", "", 1},
		"the host can't tell a place": {unplaced, facts{}, state.Unknown, "not known; it was /data when backup new was made", `Write "/data".`, 1},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := declare("m1")
			cfg.Repositories = []schema.Repository{{Name: "offsite", URL: "s3://bucket"}}
			w := healthyWorld(cfg)
			w.repositories["offsite"].backups = []state.Backup{
				{ID: "broken", TakenAt: observedAt, DataRoots: map[string]string{"m1": "/elsewhere"}, Problem: &state.Problem{}},
				{ID: "new", TakenAt: observedAt.Add(-time.Hour), DataRoots: map[string]string{"m1": "/data", "m2": "/other"}},
				{ID: "old", TakenAt: observedAt.Add(-2 * time.Hour), DataRoots: map[string]string{"m1": "/old"}},
			}
			m := w.machines["m1"]
			m.probe = func(_ context.Context, what probe) (facts, error) {
				if what.engineRoot == "/data" {
					return c.there, nil
				}
				return c.first, nil
			}
			d := observe(t, cfg, w).Host("m1").SwarmDir
			if d.Presence != c.want || (d.Problem != nil) != (c.text != "") || len(m.probes) != c.looks {
				t.Fatalf("%d looks, %+v", len(m.probes), d)
			}
			if d.Problem != nil && (!strings.Contains(d.Problem.Text, c.text) || !strings.Contains(d.Problem.Remedy, c.remedy)) {
				t.Errorf("%+v", d.Problem)
			}
		})
	}
}

// TestAnEngineThatRunsElsewhereSince: an upgrade has taken data-root out of the engine's configuration,
// and it runs in no swarm. Its state is where the newest backup says, also for the second look of a run.
func TestAnEngineThatRunsElsewhereSince(t *testing.T) {
	cfg := declare("m1")
	cfg.Repositories = []schema.Repository{{Name: "offsite", URL: "s3://bucket"}}
	w := healthyWorld(cfg)
	w.repositories["offsite"].backups = []state.Backup{{ID: "new", TakenAt: observedAt.Add(-time.Hour), DataRoots: map[string]string{"m1": "/data"}}}
	m := w.machines["m1"]
	m.engine.info = state.Engine{DataRoot: "/var/lib/docker", LocalNodeState: "inactive"}
	m.probe = func(_ context.Context, what probe) (facts, error) {
		if what.engineRoot == "/data" {
			return facts{dataRoot: "/data", host: state.Host{SwarmDir: state.SwarmDir{Presence: state.Present, Path: "/data/swarm", HasRaft: true}}}, nil
		}
		return facts{dataRoot: "/var/lib/docker", host: state.Host{Service: m.facts.host.Service, SwarmDir: state.SwarmDir{Presence: state.Present, Path: "/var/lib/docker/swarm"}}}, nil
	}
	s, err := read(t.Context(), cfg, w.ports(), Options{DataRoots: map[string]string{"m1": "/var/lib/docker"}})
	if err != nil {
		t.Fatal(err)
	}
	if d := s.Host("m1").SwarmDir; d.Presence != state.Unknown || d.Problem == nil || !strings.Contains(d.Problem.Remedy, "Set data-root back to /data") {
		t.Errorf("%+v, %+v", d, d.Problem)
	}
}

// A step has stopped an engine, and its host does not tell where its data is: what the
// engine said earlier in the run counts.
func TestWhatAnEngineSaidInThisRun(t *testing.T) {
	cfg := declare("m1")
	cfg.Repositories = []schema.Repository{{Name: "offsite", URL: "s3://bucket"}}
	w := healthyWorld(cfg)
	m := w.machines["m1"]
	m.facts.host.Service.ActiveState = "inactive"
	whole := m.facts
	whole.dataRoot = "/data"
	m.probe = func(_ context.Context, what probe) (facts, error) {
		if what.engineRoot == "/data" {
			return whole, nil
		}
		return facts{host: state.Host{Service: m.facts.host.Service, SwarmDir: state.SwarmDir{Problem: &state.Problem{Code: codeDisk}}}}, nil
	}
	s, err := read(t.Context(), cfg, w.ports(), Options{DataRoots: map[string]string{"m1": "/data"}})
	if err != nil {
		t.Fatal(err)
	}
	if d := s.Host("m1").SwarmDir; !d.Complete() {
		t.Errorf("%+v", d)
	}

	// A new machine keeps its data elsewhere than the one before it did.
	w.repositories["offsite"].backups = []state.Backup{{ID: "old", TakenAt: observedAt, DataRoots: map[string]string{"m1": "/srv"}}}
	m.probe = func(_ context.Context, what probe) (facts, error) {
		if what.engineRoot == "/srv" {
			return whole, nil
		}
		return facts{dataRoot: "/data", host: state.Host{Service: m.facts.host.Service, SwarmDir: state.SwarmDir{Presence: state.Absent}}}, nil
	}
	if s, err = read(t.Context(), cfg, w.ports(), Options{DataRoots: map[string]string{"m1": "/data"}}); err != nil || s.Host("m1").SwarmDir.Presence != state.Absent {
		t.Errorf("what the engine said counts more than the backup: %+v, %v", s.Host("m1").SwarmDir, err)
	}
}

// TestADeclaredDataRootHidesNoState: daemon.json has another data root than when the newest backup was made, and so has
// the node's block. The swarm's state is where it was.
func TestADeclaredDataRootHidesNoState(t *testing.T) {
	for _, is := range []string{"active", "inactive"} {
		cfg := declare("m1")
		cfg.Nodes[0].Engine.DataRoot = "/srv/docker"
		cfg.Repositories = []schema.Repository{{Name: "offsite", URL: "s3://bucket"}}
		w := healthyWorld(cfg)
		w.repositories["offsite"].backups = []state.Backup{{ID: "new", TakenAt: observedAt.Add(-time.Hour), DataRoots: map[string]string{"m1": "/data"}}}
		m := w.machines["m1"]
		m.engine.info = state.Engine{DataRoot: "/srv/docker", LocalNodeState: "inactive"}
		m.probe = func(_ context.Context, what probe) (facts, error) {
			if what.engineRoot == "/data" {
				return facts{dataRoot: "/data", host: state.Host{SwarmDir: state.SwarmDir{Presence: state.Present, Path: "/data/swarm", HasRaft: true}}}, nil
			}
			return facts{dataRoot: "/srv/docker", rootTold: true, socket: "/run/docker.sock", host: state.Host{
				Service:  state.Service{Unit: "docker.service", ActiveState: is},
				SwarmDir: state.SwarmDir{Presence: state.Present, Path: "/srv/docker/swarm"}}}, nil
		}
		if d := observe(t, cfg, w).Host("m1").SwarmDir; d.Presence != state.Unknown || d.Problem == nil || !strings.Contains(d.Problem.Remedy, "Set data-root back to /data") {
			t.Errorf("%s: %+v, %+v", is, d, d.Problem)
		}
	}
}
