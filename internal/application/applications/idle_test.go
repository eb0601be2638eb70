package applications

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// has adds volumes of the local driver to a node, unless they name another.
func (s *stack) has(node string, volumes ...state.LocalVolume) {
	storage := s.on(node)
	for _, v := range volumes {
		if v.Driver == "" {
			v.Driver, v.Mountpoint = "local", "/volumes/"+v.Name
		}
		storage.Volumes = append(storage.Volumes, v)
	}
	slices.SortFunc(storage.Volumes, func(a, b state.LocalVolume) int { return strings.Compare(a.Name, b.Name) })
}

func (s *stack) hadIdle(name, node string) {
	s.PreviouslyDiscoveredSources = append(s.PreviouslyDiscoveredSources,
		state.BackupData{Kind: state.DataVolume, Name: name, Node: node, Found: true, Unused: true})
}

func TestIdleVolumes(t *testing.T) {
	type volume = state.LocalVolume
	data, anonymous := volume{Name: "data"}, strings.Repeat("e2", 32)
	for name, c := range map[string]struct {
		make          func(*stack)
		taken, unread []string
	}{
		"with files": {make: func(s *stack) { s.has("a", data) }, taken: []string{"volume.data on a"}},
		"empty, excluded, in memory, anonymous or BuildKit's": {make: func(s *stack) {
			s.has("a", volume{Name: "empty", IsEmpty: true}, volume{Name: "labelled", Excluded: true}, volume{Name: "old_1"},
				volume{Name: "memory", Type: "tmpfs"}, volume{Name: anonymous}, volume{Name: "buildx_buildkit_default0_state"})
		}},
		"a repository": {make: func(s *stack) {
			s.Config.Repositories = []schema.Repository{{URL: "file:///volumes/data/prod"}}
			s.has("a", data)
		}},
		"on two nodes": {make: func(s *stack) { s.has("a", data); s.has("b", data) },
			taken: []string{"volume.data@a on a", "volume.data@b on b"}},
		"the name of a vanished one is not taken over": {make: func(s *stack) { s.hadIdle("data", "a"); s.has("b", data) },
			taken: []string{"volume.data@b on b"}},
		"its node is about to be moved": {make: func(s *stack) {
			s.Config.Nodes = []schema.Node{{Name: "b", Replaces: []string{"a"}}}
			s.Nodes[1].Host.Engine.NodeID = ""
			s.hadIdle("data", "a")
			s.has("a", data)
		}, taken: []string{"volume.data on a"}},
		"a running job changes no name": {make: func(s *stack) {
			s.hadIdle("data", "a")
			s.hadIdle("data@b", "b")
			s.has("a", data)
			s.has("b", data)
			s.on("b").Containers = []state.LocalContainer{{Name: "job", Running: true, Temporary: true,
				Mounts: []state.DataMount{{Type: state.MountVolume, Source: "data"}}}}
		}, taken: []string{"volume.data on a", "volume.data@b on b"}},
		"the target of an earlier restore of an anonymous volume": {make: func(s *stack) {
			s.has("a", volume{Name: anonymous}, volume{Name: state.ServiceVolume{Service: "web", Target: "/files"}.Named()})
			s.Swarm.Applications = []state.Application{{Name: "web", Mode: state.ModeReplicated, Replicas: 1,
				Tasks: []state.PlannedTask{{ID: "t", NodeID: "id-a", Running: true}}}}
			s.on("a").Containers = []state.LocalContainer{{Name: "web.1.t", Service: "web", Running: true,
				Mounts: []state.DataMount{{Type: state.MountVolume, Source: anonymous, AnonymousAt: "/files"}}}}
		}, taken: []string{"volume.web:/files on a"}},
		"directories behind volumes": {make: func(s *stack) {
			s.run("app", state.MountBind, "/srv/all/app", "a")
			s.on("a").Paths = slices.Concat([]state.LocalPath{{Path: "/srv/all", Kind: state.PathDirectory}}, s.on("a").Paths,
				[]state.LocalPath{{Path: "/srv/gone", Kind: state.PathMissing}, {Path: "/srv/own", Kind: state.PathDirectory}})
			s.has("a", volume{Name: "around", Device: "/srv/all"}, volume{Name: "same", Device: "/srv/all/app"},
				volume{Name: "gone", Device: "/srv/gone"}, volume{Name: "own", Device: "/srv/own"})
		}, taken: []string{"volume.own on a", "directory./srv/all/app on a"}, unread: []string{"volume.around"}},
		"one that has to be mounted is only named": {make: func(s *stack) {
			s.has("a", volume{Name: "disk", Driver: "plugin"}, volume{Name: "old_disk", Driver: "plugin"},
				volume{Name: "nas", Type: "nfs", Shared: true})
		}, unread: []string{"volume.disk", "volume.nas"}},
	} {
		t.Run(name, func(t *testing.T) {
			s, block := newStack(), schema.Backup{Applications: &schema.Applications{Exclude: []string{"volume.old_*"}}}
			s.Config.Backups = []schema.Backup{block}
			for _, n := range s.Nodes {
				n.Host.Engine.NodeID = n.ID
			}
			c.make(s)
			inv := DiscoverSources(s.DiscoveryInput)
			var taken []string
			for _, source := range inv.SourcesIncludedBy(block) {
				taken = append(taken, fmt.Sprint(source.ID(), " on ", source.ReadFromNodeName, source.UnreadableReason))
			}
			if unread := inv.UnreadIdleVolumeIDs(); !slices.Equal(taken, c.taken) || !slices.Equal(unread, c.unread) {
				t.Errorf("takes %q and names %q, want %q and %q", taken, unread, c.taken, c.unread)
			}
		})
	}
}
