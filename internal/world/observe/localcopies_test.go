package observe

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// measuringMachine finds 7 bytes in each directory but /volumes/vacant.
type measuringMachine struct {
	machine
	calls int
}

func (m *measuringMachine) MeasureDirectories(_ context.Context, dirs []string, _ time.Duration) []state.LocalCopy {
	m.calls++
	return lists.Map(dirs, func(dir string) state.LocalCopy {
		if dir == "/volumes/vacant" {
			return state.LocalCopy{IsEmpty: true}
		}
		return state.LocalCopy{Bytes: 7}
	})
}

func hostWithCopies() *state.Host {
	plain := func(name string) state.LocalVolume {
		return state.LocalVolume{Name: name, Driver: "local", Mountpoint: "/volumes/" + name}
	}
	h := &state.Host{MachineID: "machine", Storage: &state.Storage{
		Volumes: []state.LocalVolume{plain("data-1"), plain("data-2"), {Name: "nfs", Shared: true}, plain("old"), {Name: "plugin", Driver: "disk"}, plain("vacant")},
		Paths: []state.LocalPath{{Path: "/proc", Kind: state.PathDirectory}, {Path: "/srv/empty", Kind: state.PathEmpty}, {Path: "/srv/file", Kind: state.PathFile},
			{Path: "/srv/gone", Kind: state.PathMissing}, {Path: "/srv/half", Kind: state.PathMissing}, {Path: "/srv/old", Kind: state.PathDirectory},
			{Path: "/srv/share", Kind: state.PathDirectory, Server: "nfs"}},
		Containers: []state.LocalContainer{{Running: true, Mounts: []state.DataMount{{Type: state.MountVolume, Source: "data-1"}}},
			{Mounts: []state.DataMount{{Type: state.MountVolume, Source: "old"}}}},
	}}
	h.Engine.Answered, h.Engine.NodeID = state.Present, "here"
	h.DataRestores = []state.HostRestore{{ID: "r1." + state.SourceKeyOnHost(state.SetAsideSourceID("directory./srv/half")), Phase: state.RestoreSwapping}}
	return h
}

func TestLocalCopies(t *testing.T) {
	counted := func(id string) []state.LocalCopy { return []state.LocalCopy{{ID: id, Bytes: 7}} }
	for name, c := range map[string]struct {
		source, task, home string
		want               []state.LocalCopy
		calls              int
	}{
		"at home":                  {"data-1", "here", "here", nil, 0},
		"away from home":           {"data-1", "here", "there", counted("volume.data-1"), 1},
		"a replica's":              {"data-1", "there", "", nil, 0},
		"left behind":              {"old", "there", "", counted("volume.old"), 1},
		"the home's":               {"old", "there", "here", counted("volume.old"), 1},
		"stopped at home":          {"old", "", "here", nil, 0},
		"stopped elsewhere":        {"old", "", "there", counted("volume.old"), 1},
		"of another slot":          {"data-{{.Task.Slot}}", "there", "", counted("volume.data-2"), 1},
		"of one task":              {"data-{{.Task.ID}}", "there", "", nil, 0},
		"an empty volume":          {"vacant", "there", "", []state.LocalCopy{{ID: "volume.vacant", IsEmpty: true}}, 1},
		"a volume that is unknown": {"plugin", "there", "", []state.LocalCopy{{ID: "volume.plugin"}}, 0},
		"a shared volume":          {"nfs", "there", "", nil, 0},
		"a directory":              {"/srv/old", "there", "", counted("directory./srv/old"), 1},
		"an empty directory":       {"/srv/empty", "there", "", []state.LocalCopy{{ID: "directory./srv/empty", IsEmpty: true}}, 0},
		"half set aside":           {"/srv/half", "there", "", counted("directory./srv/half"), 1},
		"a missing directory":      {"/srv/gone", "there", "", nil, 0},
		"a file":                   {"/srv/file", "there", "", nil, 0},
		"a share":                  {"/srv/share", "there", "", nil, 0},
		"the host's own":           {"/proc", "there", "", nil, 0},
	} {
		mount := state.DataMount{Type: state.MountVolume, Source: c.source}
		if c.source[0] == '/' {
			mount.Type = state.MountBind
		}
		swarm := &state.Swarm{Applications: []state.Application{{Name: "app", Mode: state.ModeReplicated, Mounts: []state.DataMount{mount}, Tasks: []state.PlannedTask{{NodeID: c.task}}}}}
		if c.home != "" {
			swarm.Homes = []state.DataHome{{Service: "app", ID: "volume." + c.source, Hosts: []state.HomeHost{{NodeID: c.home}}}}
		}
		m := &measuringMachine{}
		if got := (&look{}).measureLocalCopies(t.Context(), m, swarm, hostWithCopies()); !slices.Equal(got, c.want) || m.calls != c.calls {
			t.Errorf("%s: %+v in %d calls", name, got, m.calls)
		}
	}
}

func TestHostsAreAskedForAllDirectoriesThatMayHaveAHome(t *testing.T) {
	there := []state.HomeHost{{NodeID: "there"}, {Name: "new"}}
	swarm := &state.Swarm{Homes: []state.DataHome{
		{ID: "directory./srv/a%20b", Hosts: []state.HomeHost{{NodeID: "here"}}},
		{ID: "directory./srv/former", Hosts: there, Others: []state.HomeHost{{NodeID: "rejoined", Machine: state.MachineMark("machine")}}},
		{ID: "directory./srv/other", Hosts: there},
		{ID: "volume.data", Hosts: []state.HomeHost{{NodeID: "here"}}},
	}}
	mounts := []state.DataMount{{Type: state.MountBind, Source: "/srv/new"}, {Type: state.MountBind, Source: "/srv/read", ReadOnly: true}}
	swarm.Applications = []state.Application{{Name: "app", Mounts: mounts, Tasks: []state.PlannedTask{{NodeID: "there"}}}}
	want := []string{"/srv/a b", "/srv/former", "/srv/new", "/srv/other"}
	if got := applications.HostPathsToInspect(swarm, hostWithCopies(), nil); !slices.Equal(got, want) {
		t.Errorf("it is asked for %q", got)
	}
}
