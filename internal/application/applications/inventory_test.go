package applications

import (
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// stack is a swarm of the nodes a and b, whose hosts were checked.
type stack struct{ DiscoveryInput }

func newStack() *stack {
	s := &stack{DiscoveryInput{Config: &schema.Config{}, Swarm: &state.Swarm{}}}
	for _, name := range []string{"a", "b"} {
		s.Nodes = append(s.Nodes, Node{Name: name, ID: "id-" + name, Hostname: name, HasConfiguredConnection: true, Host: &state.Host{Storage: &state.Storage{}}})
	}
	return s
}

func (s *stack) on(node string) *state.Storage { return s.Nodes[node[0]-'a'].Host.Storage }

// run adds a service with a task on each of the nodes. Mounts have to be added in the order of their names.
func (s *stack) run(name, kind, source string, nodes ...string) *state.Application {
	a := state.Application{Name: name, Mode: state.ModeReplicated, Replicas: uint64(len(nodes)), Mounts: []state.DataMount{{Type: kind, Source: source}}}
	for i, node := range nodes {
		task, storage := state.PlannedTask{Slot: i + 1, NodeID: "id-" + node, Running: true}, s.on(node)
		filled := state.ExpandTaskTemplate(source, task, node)
		a.Tasks = append(a.Tasks, task)
		storage.Containers = append(storage.Containers, state.LocalContainer{Name: name, Service: name, Running: true, Mounts: []state.DataMount{{Type: kind, Source: filled}}})
		if kind == state.MountVolume {
			storage.Volumes = append(storage.Volumes, state.LocalVolume{Name: filled})
		} else {
			storage.Paths = append(storage.Paths, state.LocalPath{Path: filled, Kind: state.PathDirectory, Real: filled, Mount: "/"})
		}
	}
	s.Swarm.Applications = append(s.Swarm.Applications, a)
	return &s.Swarm.Applications[len(s.Swarm.Applications)-1]
}

func TestWhatABlockTakes(t *testing.T) {
	const volume, bind = state.MountVolume, state.MountBind
	for name, c := range map[string]struct {
		make func(*stack, *schema.Backup)
		want []string
	}{
		"one name in use on two nodes": {func(s *stack, _ *schema.Backup) { s.run("db", volume, "data", "a", "b") },
			[]string{"volume.data@a on a", "volume.data@b on b"}},
		"the name follows a service that has moved": {func(s *stack, _ *schema.Backup) {
			s.run("db", volume, "data", "b")
			s.on("a").Volumes = []state.LocalVolume{{Name: "data"}}
		}, []string{"volume.data on b", "volume.data@a on a"}},
		"a template for slots": {func(s *stack, _ *schema.Backup) {
			s.run("db", volume, "db-{{.Task.Slot}}", "a", "b")
			s.on("a").Volumes = append(s.on("a").Volumes, state.LocalVolume{Name: "db-old"})
		}, []string{"volume.db-1 on a", "volume.db-2 on b"}},
		"a share is read once": {func(s *stack, _ *schema.Backup) {
			s.run("web", volume, "nfs", "a", "b")
			s.on("a").Volumes[0].Shared, s.on("b").Volumes[0].Shared = true, true
		}, []string{"volume.nfs on a"}},
		"what a monitoring stack mounts": {func(s *stack, _ *schema.Backup) {
			for _, path := range []string{"/", "/etc/localtime", "/proc", "/srv/app.sock", "/sys/fs/cgroup", "/var/lib/docker"} {
				s.run("agent"+path, bind, path, "a")
			}
			s.run("memory", volume, "scratch", "a")
			s.on("a").Volumes[0].Type = "tmpfs"
		}, nil},
		"the host's log, which an older backup holds": {func(s *stack, _ *schema.Backup) {
			s.run("shipper", bind, "/var/log", "a")
			s.run("blog", bind, "/var/log/blog", "a")
			s.PreviouslyDiscoveredSources = []state.BackupData{{Kind: state.DataDirectory, Name: "/var/log", Node: "a", Found: true}}
		}, []string{"directory./var/log/blog on a"}},
		"a link to the system": {func(s *stack, _ *schema.Backup) {
			s.run("agent", bind, "/srv/link", "a")
			s.on("a").Paths[0].Real = "/proc/1"
		}, nil},
		"the repository": {func(s *stack, _ *schema.Backup) {
			s.Config.Repositories = []schema.Repository{{URL: "file:///srv/backups"}}
			s.run("sync", bind, "/srv/backups/prod", "a")
		}, nil},
		"patterns": {func(s *stack, b *schema.Backup) {
			b.Applications.Exclude = []string{"volume.cache_*", "directory./var/log", "volume.data@b"}
			s.run("cache", volume, "cache_1", "a")
			s.run("db", volume, "data", "a", "b")
			s.run("log", bind, "/var/log/nginx", "a")
			s.run("login", bind, "/var/login", "a")
		}, []string{"volume.data@a on a", "directory./var/login on a"}},
		"a label counts only if every user has it": {func(s *stack, _ *schema.Backup) {
			s.run("cache", volume, "cache", "a").Excluded = true
			s.run("reader", volume, "data", "b").Excluded = true
			s.on("b").Containers = append(s.on("b").Containers, state.LocalContainer{Name: "writer", Mounts: []state.DataMount{{Type: volume, Source: "data"}}})
		}, []string{"volume.data on b"}},
		"a block wins on its node only": {func(s *stack, b *schema.Backup) {
			b.Data = []schema.Data{{Kind: schema.DataVolume, Name: "pg", Volume: "data", Node: "a"}}
			s.run("db", volume, "data", "a", "b")
		}, []string{"volume.data@b on b"}},
		"a directory holds what is in it, but no other disk": {func(s *stack, _ *schema.Backup) {
			s.run("all", bind, "/srv", "a")
			s.run("conf", bind, "/srv/conf", "a")
			s.run("disk", bind, "/srv/disk", "a")
			s.on("a").Paths[2].Mount = "/srv/disk"
		}, []string{"directory./srv on a", "directory./srv/disk on a"}},
	} {
		t.Run(name, func(t *testing.T) {
			s, block := newStack(), schema.Backup{Applications: &schema.Applications{Images: schema.ImagesLocal}}
			c.make(s, &block)
			var got []string
			for _, source := range DiscoverSources(s.DiscoveryInput).SourcesIncludedBy(block) {
				got = append(got, source.ID()+" on "+source.ReadFromNodeName)
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("takes %q, want %q", got, c.want)
			}
		})
	}
}

func TestAnUnreachableNodeIsNotChecked(t *testing.T) {
	s := newStack()
	s.run("db", state.MountVolume, "data", "b")
	s.Nodes[1].Host.Storage = nil
	s.PreviouslyDiscoveredSources = []state.BackupData{{Kind: state.DataVolume, Name: "outside", Node: "b", Found: true}}
	inv := DiscoverSources(s.DiscoveryInput)
	taken := inv.SourcesIncludedBy(schema.Backup{Applications: &schema.Applications{}})
	if !slices.Equal(inv.UnobservedNodes, []string{"b"}) || len(taken) != 2 {
		t.Fatalf("not checked: %q; taken: %+v", inv.UnobservedNodes, taken)
	}
	for _, source := range taken {
		if source.UnreadableReason != "b was not checked" {
			t.Errorf("%s is unreadable because %q", source.ID(), source.UnreadableReason)
		}
	}
}

func TestAStoppedApplicationKeepsItsPrunedImage(t *testing.T) {
	held := state.BackupData{Kind: state.DataImage, Name: "app:1", Node: "a", Found: true, Image: &state.BackupImage{Reference: "app:1", ID: "sha256:a"}}
	service := func(s *stack) {
		s.Swarm.Applications = []state.Application{{Name: "app", Image: "app:1", Mode: state.ModeReplicated}}
	}
	for name, c := range map[string]struct {
		make      func(*stack)
		isMissing bool
		want      string
	}{
		"a service at 0": {make: service, want: "image.app:1 sha256:a "},
		"a container": {make: func(s *stack) {
			s.on("a").Containers = []state.LocalContainer{{Name: "app", Image: "sha256:a", ImageID: "sha256:a"}}
		}, want: "image.app:1 sha256:a "},
		"it was removed":        {make: func(*stack) {}},
		"the last one lacks it": {make: service, isMissing: true, want: "image.app:1 sha256:a no node that was checked has it any more"},
		"its node is away":      {make: func(s *stack) { service(s); s.Nodes[0].Host.Storage = nil }, want: "image.app:1 sha256:a a was not checked"},
		"it was built again": {make: func(s *stack) {
			service(s)
			s.on("b").Images = []state.LocalImage{{ID: "sha256:b", Tags: []string{"app:1"}}}
		}, want: "image.app:1 sha256:b "},
	} {
		s, have := newStack(), ""
		held.Missing = c.isMissing
		s.PreviouslyDiscoveredSources = []state.BackupData{held}
		c.make(s)
		for _, source := range DiscoverSources(s.DiscoveryInput).SourcesIncludedBy(schema.Backup{Applications: &schema.Applications{Images: schema.ImagesLocal}}) {
			if source.IsImageOnlyInBackups {
				if _, isListed := source.PrunedImageForNextBackup(&state.Backup{}); isListed {
					t.Errorf("%s: a block takes the image over that never had it", name)
				}
				source, _ = source.PrunedImageForNextBackup(&state.Backup{Data: s.PreviouslyDiscoveredSources})
			}
			have += source.ID() + " " + source.ImageID + " " + source.UnreadableReason
		}
		if have != c.want {
			t.Errorf("%s: the block takes %q, want %q", name, have, c.want)
		}
	}
}

func TestWhichImagesARegistryServes(t *testing.T) {
	for _, c := range []struct {
		reference, digest, beside string
		containerd, served        bool
	}{
		{reference: "app:1"},
		{reference: "app:1", digest: "app@sha256:1", served: true},
		{reference: "app:1", digest: "other@sha256:1"},
		{reference: "app:1", digest: "app@sha256:1", containerd: true},
		{reference: "app:1@sha256:1", digest: "app@sha256:1", containerd: true, served: true},
		{reference: "127.0.0.1:5000/app:1", digest: "127.0.0.1:5000/app@sha256:1"},
		{reference: "b:5000/app:1", digest: "b:5000/app@sha256:1"},
		{reference: "r.example/app:1", digest: "r.example/app@sha256:1", served: true},
		{reference: "r.example/app:1", digest: "r.example/app@sha256:1", beside: "registry:2"},
		{reference: "ghcr.io/o/app:1", digest: "ghcr.io/o/app@sha256:1", beside: "registry:2", served: true},
	} {
		s := newStack()
		tag, _ := state.SplitImage(c.reference)
		s.Swarm.Applications = []state.Application{{Name: "app", Image: c.reference}, {Name: "beside", Image: c.beside}}
		s.on("a").Images = []state.LocalImage{{ID: "sha256:a", Tags: []string{tag}, Digests: []string{c.digest}}}
		s.Nodes[0].Host.Engine.ContainerdImages = c.containerd
		inv := DiscoverSources(s.DiscoveryInput)
		for images, want := range map[string]bool{schema.ImagesLocal: !c.served, schema.ImagesAll: true, schema.ImagesNone: false} {
			if got := len(inv.SourcesIncludedBy(schema.Backup{Applications: &schema.Applications{Images: images}})) == 1; got != want {
				t.Errorf("%+v with images = %q: stored is %v", c, images, got)
			}
		}
	}
}

func TestAnUnusedCopyDoesNotHideALoss(t *testing.T) {
	s := newStack()
	s.run("db", state.MountVolume, "data").Replicas = 1
	s.on("b").Volumes = []state.LocalVolume{{Name: "data"}}
	s.PreviouslyDiscoveredSources = []state.BackupData{{Kind: state.DataVolume, Name: "data", Node: "a", Found: true}}
	found := DiscoverSources(s.DiscoveryInput).Sources
	if len(found) != 2 || found[0].Name != "data" || found[0].ReadFromNodeName != "a" || found[0].UnreadableReason == "" || found[1].Name != "data@b" {
		t.Errorf("the volume that a has lost is not missed: %+v", found)
	}
}

func TestAMountAboveTheDataRootIsListed(t *testing.T) {
	s := newStack()
	s.Nodes[0].Host.Engine.DataRoot = "/data/docker"
	s.run("app", state.MountBind, "/data", "a")
	if found := DiscoverSources(s.DiscoveryInput).Sources; len(found) != 1 || found[0].UnreadableReason == "" {
		t.Errorf("/data is passed over, or read with the engine's files: %+v", found)
	}
}

func TestAFoundDirectoryLeavesOutADeclaredOne(t *testing.T) {
	s := newStack()
	s.run("app", state.MountBind, "/srv/app", "a")
	block := schema.Backup{Applications: &schema.Applications{}, Data: []schema.Data{{Kind: schema.DataDirectory, Name: "db", Node: "a", Path: "/srv/app/db"}}}
	if taken := DiscoverSources(s.DiscoveryInput).SourcesIncludedBy(block); len(taken) != 1 || !slices.Equal(taken[0].ExcludeFilePatterns, []string{"/db"}) {
		t.Errorf("a copy of the running database would take the place of the declared one: %+v", taken)
	}
}

func TestDataOutlastTheirContainer(t *testing.T) {
	s := newStack()
	s.on("a").Volumes = []state.LocalVolume{{Name: "notes"}, {Name: "unused", Driver: "local", IsEmpty: true}}
	s.PreviouslyDiscoveredSources = []state.BackupData{{Kind: state.DataVolume, Name: "notes", Node: "a", Found: true, Containers: []string{"notes"}},
		{Kind: state.DataVolume, Name: "removed", Node: "a", Found: true, Containers: []string{"removed"}}}
	if found := DiscoverSources(s.DiscoveryInput).Sources; len(found) != 1 || found[0].Name != "notes" || !slices.Equal(found[0].Containers, []string{"notes"}) {
		t.Errorf("the first backup after a recovery takes %+v", found)
	}
}
