package cluster_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// joined is a cluster of managers with one entry each: a name with ! leads, one with - can't be reached.
func joined(managers ...string) *cluster.Cluster {
	cfg, st := &schema.Config{Cluster: schema.Cluster{Name: "prod"}}, &state.State{Swarm: &state.Swarm{ID: "swarm"}}
	for _, word := range managers {
		name := strings.Trim(word, "!-")
		entry := state.SwarmNode{ID: "id-" + name, Hostname: name, Role: schema.RoleManager, Status: "ready", Availability: "active", Reachability: "reachable", Leader: strings.HasSuffix(word, "!")}
		if strings.HasSuffix(word, "-") {
			entry.Status, entry.Reachability = "down", "unreachable"
		}
		cfg.Nodes = append(cfg.Nodes, schema.Node{Name: name, Role: schema.RoleManager})
		st.Swarm.Nodes = append(st.Swarm.Nodes, entry)
		st.Hosts = append(st.Hosts, state.Host{Name: name, Looked: state.Present, MachineID: "machine-" + name,
			Engine: state.Engine{Answered: state.Present, LocalNodeState: "active", ControlAvailable: true, NodeID: entry.ID, ClusterID: "swarm"}})
	}
	return cluster.Join(cfg, st)
}

func TestWhoLeadsAndWhoIsTold(t *testing.T) {
	for _, c := range []struct {
		managers        []string
		leader, through string
	}{
		{[]string{"m1", "m2!", "m3"}, "m2", "m2"},
		{[]string{"m1-", "m2", "m3"}, "", "m2"},
		{[]string{"m1!", "m2!", "m3"}, "", "m1"}, // each follows another one
		{[]string{"m1-"}, "", ""},
	} {
		j, leader, through := joined(c.managers...), "", ""
		if v := j.Quorum.Leader(); v != nil {
			leader = v.Label()
		}
		if n := j.Quorum.PreferredManager(); n != nil {
			through = n.Declared.Name
		}
		if leader != c.leader || through != c.through {
			t.Errorf("of %v leads %q, and told is %q; want %q and %q", c.managers, leader, through, c.leader, c.through)
		}
	}
}

func TestUnfulfilled(t *testing.T) {
	n := &state.SwarmNode{ID: "id-m1", Hostname: "m1", Role: schema.RoleManager, Labels: map[string]string{"disk": "ssd"}}
	constraints := []string{"node.hostname == M1", "node.id!=id-m1", "node.role==worker", "node.labels.disk==ssd", "node.labels.rack!=a", "node.platform.os==linux", "engine.labels.gpu==yes"}
	if d := cmp.Diff([]string{"node.id!=id-m1", "node.role==worker"}, placement.UnsatisfiedConstraints(n, constraints)); d != "" {
		t.Error(d)
	}
}

// TestClosedHostsAreToldApart: one that lets nobody in, and one whose login shell runs nothing.
func TestClosedHostsAreToldApart(t *testing.T) {
	for code, want := range map[string]string{
		diag.HostUnreachable: "answers, but refuses the login", diag.HostIncomplete: "answers, but runs no commands", diag.HostKeyChanged: "has an unknown ssh host key",
	} {
		n := cluster.Node{Host: state.Host{Looked: state.Absent, Answers: true, Problem: &state.Problem{Code: code}}}
		n.State.State = cluster.NodeUnknown
		if have := n.Says(1); have != want {
			t.Errorf("%s: m1 %s", code, have)
		}
	}
}

func TestContentOfAPlace(t *testing.T) {
	listed := &state.Storage{
		Volumes: []state.LocalVolume{{Name: "listed"}},
		Paths:   []state.LocalPath{{Path: "/empty", Kind: state.PathEmpty}, {Path: "/file", Kind: state.PathFile}, {Path: "/gone", Kind: state.PathMissing}, {Path: "/hangs"}, {Path: "/socket", Kind: state.PathSpecial}},
	}
	asked := []state.Volume{{Name: "present", Looked: state.Present}, {Name: "absent", Looked: state.Absent}, {Name: "listed", Looked: state.Unknown}}
	for subject, want := range map[string]struct{ listed, unlisted cluster.Content }{
		"present":  {cluster.ContentData, cluster.ContentData},
		"absent":   {cluster.ContentMissing, cluster.ContentMissing},
		"listed":   {listed: cluster.ContentData},
		"other":    {listed: cluster.ContentMissing},
		"/file":    {listed: cluster.ContentData},
		"/empty":   {listed: cluster.ContentEmpty},
		"/socket":  {listed: cluster.ContentSpecial},
		"/gone":    {listed: cluster.ContentMissing},
		"/hangs":   {},
		"/unasked": {},
	} {
		s := &cluster.Source{Kind: state.DataVolume, Volume: subject}
		if strings.HasPrefix(subject, "/") {
			s = &cluster.Source{Kind: state.DataDirectory, Path: subject}
		}
		with, without := cluster.Node{Host: state.Host{Volumes: asked, Storage: listed}}, cluster.Node{Host: state.Host{Volumes: asked}}
		if with.ContentAt(s) != want.listed || without.ContentAt(s) != want.unlisted {
			t.Errorf("%s: %d, and %d without the host's list; want %+v", subject, with.ContentAt(s), without.ContentAt(s), want)
		}
	}
}

// A restore makes its volumes before their data are there. A plan after an interruption must not take them for filled.
func TestAVolumeThatAwaitsItsDataIsEmpty(t *testing.T) {
	record := func(id string, phase state.RestorePhase) state.HostRestore {
		return state.HostRestore{ID: id + ".volume.db", Phase: phase, WasEmpty: true}
	}
	user := []state.LocalContainer{{Name: "db.1", Mounts: []state.DataMount{{Type: state.MountVolume, Source: "db"}}}}
	for name, c := range map[string]struct {
		records    []state.HostRestore
		containers []state.LocalContainer
		want       cluster.Content
	}{
		"begun":                  {[]state.HostRestore{record("1", state.RestoreBegun)}, nil, cluster.ContentEmpty},
		"unpacked":               {[]state.HostRestore{record("1", state.RestoreUnpacked)}, nil, cluster.ContentEmpty},
		"lost again since":       {[]state.HostRestore{record("1", state.RestoreDone), record("2", state.RestoreBegun)}, nil, cluster.ContentEmpty},
		"restored since":         {[]state.HostRestore{record("1", state.RestoreBegun), record("2", state.RestoreDone)}, nil, cluster.ContentData},
		"a task has used it":     {[]state.HostRestore{record("1", state.RestoreBegun)}, user, cluster.ContentData},
		"it had data all along":  {[]state.HostRestore{{ID: "1.volume.db", Phase: state.RestoreUnpacked}}, nil, cluster.ContentData},
		"a record of other data": {[]state.HostRestore{{ID: "1.volume.other", Phase: state.RestoreBegun, WasEmpty: true}}, nil, cluster.ContentData},
	} {
		n := cluster.Node{Host: state.Host{DataRestores: c.records, Storage: &state.Storage{Volumes: []state.LocalVolume{{Name: "db"}}, Containers: c.containers}}}
		if got := n.ContentAt(&cluster.Source{Kind: state.DataVolume, Name: "db", Volume: "db"}); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}
