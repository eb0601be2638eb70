package applications

import (
	"fmt"
	"testing"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

func TestAFileSystemBelowABindMount(t *testing.T) {
	s, block := newStack(), schema.Backup{Applications: &schema.Applications{}}
	s.run("app", state.MountBind, "/srv/app", "a")
	s.on("a").Paths = append(s.on("a").Paths, state.LocalPath{Path: "/srv/app/disk", Real: "/srv/app/disk", Mount: "/srv/app/disk", Kind: state.PathDirectory, Nested: true})
	taken := DiscoverSources(s.DiscoveryInput).SourcesIncludedBy(block)
	if len(taken) != 2 || taken[0].HostPathLayout() != nil || taken[1].HostPathLayout() == nil || fmt.Sprint(taken[1].Services) != "[app]" {
		t.Fatalf("taken are %+v", taken)
	}
	s.on("a").Paths[1] = state.LocalPath{Path: "/srv/app/disk", Real: "/srv/app/disk", Mount: "/", Kind: state.PathEmpty}
	for _, isMissing := range []bool{false, true} { // on the first night without the disk, and on later ones
		s.PreviouslyDiscoveredSources = []state.BackupData{{Kind: state.DataDirectory, Name: taken[1].Name, Node: "a", Files: 5, Found: true, Missing: isMissing, Layout: taken[1].HostPathLayout()}}
		if taken = DiscoverSources(s.DiscoveryInput).SourcesIncludedBy(block); len(taken) != 2 || taken[1].UnreadableReason == "" {
			t.Fatalf("without the disk, taken are %+v", taken)
		}
	}
}

func TestABindVolumeOnAShareIsReadOnce(t *testing.T) {
	s := newStack()
	s.run("wiki", state.MountVolume, "wiki", "a", "b")
	for _, node := range []string{"a", "b"} {
		s.on(node).Volumes[0].Device = "/nas/wiki"
		s.on(node).Paths = []state.LocalPath{{Path: "/nas/wiki", Real: "/nas/wiki", Mount: "/nas", Server: "nfs4 nas:/x /", Kind: state.PathDirectory}}
	}
	list := DiscoverSources(s.DiscoveryInput).Sources
	if len(list) != 1 || !list[0].IsOnNetworkShare || fmt.Sprint(list[0].HostPathLayout().Nodes, list[0].HostPathLayout().Mount) != "[a b]/nas" {
		t.Errorf("the sources are %+v", list)
	}
}

func TestWhichExcludedPathsABackupRecords(t *testing.T) {
	s, block := newStack(), schema.Backup{Applications: &schema.Applications{Exclude: []string{"directory./srv/log", "directory./srv/nas"}}}
	for _, name := range []string{"labelled", "log", "nas", "taken"} {
		s.run(name, state.MountBind, "/srv/"+name, "a").Excluded = name == "labelled"
	}
	for i := range s.on("a").Paths {
		s.on("a").Paths[i].Owner, s.on("a").Paths[i].Mode = "70:71", "750"
	}
	s.on("a").Paths[2].Server = "nfs4 nas:/x /"
	have := lists.Map(DiscoverSources(s.DiscoveryInput).LocalMountPathsExcludedBy(block), func(e state.ExcludedPath) string { return e.Path + " " + e.Owner + " " + e.Mode })
	if fmt.Sprint(have) != "[/srv/labelled 70:71 750 /srv/log 70:71 750]" {
		t.Errorf("recorded are %q", have)
	}
}

func TestADiskIsMissedOnceWhereFilesLieInItsMountPoint(t *testing.T) {
	s, block := newStack(), schema.Backup{Applications: &schema.Applications{}}
	s.run("app", state.MountBind, "/srv/app", "a")
	s.on("a").Paths = append(s.on("a").Paths, state.LocalPath{Path: "/srv/app/disk", Real: "/srv/app/disk", Mount: "/", Kind: state.PathDirectory})
	for name, c := range map[string]struct {
		listed   state.BackupData
		isMissed bool
	}{"the first night": {isMissed: true}, "a later night": {listed: state.BackupData{Missing: true}}, "a new host": {listed: state.BackupData{Machine: "lost"}}} {
		d := c.listed
		d.Kind, d.Name, d.Node, d.Found, d.Layout = state.DataDirectory, "/srv/app/disk", "a", true, &state.Layout{Real: "/srv/app/disk", Mount: "/srv/app/disk"}
		s.PreviouslyDiscoveredSources = []state.BackupData{d}
		taken := DiscoverSources(s.DiscoveryInput).SourcesIncludedBy(block)
		if isMissed := len(taken) == 2 && taken[1].UnreadableReason != ""; isMissed != c.isMissed {
			t.Errorf("%s: taken are %+v", name, taken)
		}
	}
}

func TestAnAnonymousVolumeIsMissedWhileItsServiceHasNoTask(t *testing.T) {
	for name, c := range map[string]struct {
		service state.Application
		missed  int
	}{
		"it is down":           {service: state.Application{Replicas: 1}, missed: 1},
		"it is scaled to 0":    {},
		"it is left out":       {service: state.Application{Replicas: 1, Excluded: true}},
		"a one-shot has ended": {service: state.Application{Replicas: 1, Finished: true}},
		"a database has ended": {service: state.Application{Replicas: 1, StoppedServer: true}, missed: 1},
	} {
		s := newStack()
		c.service.Name, c.service.Mode = "db", state.ModeReplicated
		s.Swarm.Applications = []state.Application{c.service}
		s.PreviouslyDiscoveredSources = []state.BackupData{{Kind: state.DataVolume, Name: "db:/data", Node: "a", Found: true, Files: 5, Anonymous: "0123"}}
		taken := DiscoverSources(s.DiscoveryInput).SourcesIncludedBy(schema.Backup{Applications: &schema.Applications{}})
		if missed := lists.Filter(taken, func(s Source) bool { return s.Name == "db:/data" && s.UnreadableReason != "" }); len(missed) != c.missed {
			t.Errorf("%s: missed are %+v", name, missed)
		}
	}
}
