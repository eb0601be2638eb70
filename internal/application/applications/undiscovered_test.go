package applications

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

func TestNothingInUseIsSkipped(t *testing.T) {
	id := "sha256:" + strings.Repeat("a", 64)
	stored := []state.BackupData{{Kind: state.DataImage, Name: "app:1", Node: "a", Found: true, Image: &state.BackupImage{Reference: "app:1", ID: id}}}
	rebuilt := []state.LocalImage{{ID: "sha256:" + strings.Repeat("b", 64), Tags: []string{"app:1"}}}
	forgotten, tagged := state.LocalContainer{Image: id, ImageID: id}, state.LocalContainer{Image: "app:1", ImageID: id}
	for name, c := range map[string]struct {
		container       state.LocalContainer
		images          []state.LocalImage
		listed          []state.BackupData
		subject, reason string
	}{
		"a rebuilt image":             {forgotten, rebuilt, nil, id, "has dropped the image"},
		"a rebuilt image in a backup": {forgotten, rebuilt, stored, id, ""},
		"a removed image in a backup": {forgotten, nil, stored, "app:1", ""},
		"the image of a task":         {state.LocalContainer{Service: "web", Image: id, ImageID: id}, nil, nil, "web:1", "no node"},
		"a removed directory":         {state.LocalContainer{Mounts: []state.DataMount{{Type: state.MountBind, Source: "/srv/app"}}}, nil, nil, "/srv/app", "mounts it"},
		"an unlisted volume":          {state.LocalContainer{Mounts: []state.DataMount{{Type: state.MountVolume, Source: "data"}}}, nil, nil, "data", "mounts it"},
		"incomplete":                  {tagged, []state.LocalImage{{ID: id, Incomplete: true}}, nil, "app:1", "private image: ctr -n moby content fetch docker.io/library/app@" + id},
		"incomplete, in a registry":   {tagged, []state.LocalImage{{ID: id, Incomplete: true, InRegistry: true}}, nil, "", ""},
		"incomplete, in a backup":     {tagged, []state.LocalImage{{ID: id, Incomplete: true, InRegistry: true}}, stored, "app:1", ""},
	} {
		s := newStack()
		c.container.Name, c.container.Running = "app", true
		s.PreviouslyDiscoveredSources, s.Swarm.Applications = c.listed, []state.Application{{Name: "web", Image: "web:1"}}
		*s.on("a") = state.Storage{Containers: []state.LocalContainer{c.container}, Images: c.images, Paths: []state.LocalPath{{Path: "/srv/app", Kind: state.PathMissing}}}
		var subject, reason string
		for _, taken := range DiscoverSources(s.DiscoveryInput).SourcesIncludedBy(schema.Backup{Applications: &schema.Applications{Images: schema.ImagesAll}}) {
			subject, reason = subject+taken.VolumePathOrImageReference, reason+taken.UnreadableReason
		}
		if subject != c.subject || (reason == "") != (c.reason == "") || !strings.Contains(reason, c.reason) {
			t.Errorf("%s: takes %q (%s), want %q (%s)", name, subject, reason, c.subject, c.reason)
		}
	}
}

func TestAClusterVolumeIsReportedUntilItIsExcluded(t *testing.T) {
	s := newStack()
	*s.on("a") = state.Storage{}
	s.Swarm.Applications = []state.Application{{Name: "files", ClusterVolumes: []string{"uploads"}, Tasks: []state.PlannedTask{{NodeID: s.Nodes[0].ID}}}}
	taken := DiscoverSources(s.DiscoveryInput).SourcesIncludedBy(schema.Backup{Applications: &schema.Applications{}})
	if len(taken) != 1 || taken[0].ID() != "volume.uploads" || !strings.Contains(taken[0].UnreadableReason, "CSI") {
		t.Errorf("takes %+v", taken)
	}
	if taken = DiscoverSources(s.DiscoveryInput).SourcesIncludedBy(schema.Backup{Applications: &schema.Applications{Exclude: []string{"volume.uploads"}}}); len(taken) > 0 {
		t.Errorf("takes the excluded %+v", taken)
	}
}

func TestAStuckUpdateNeedsTheImageThatServes(t *testing.T) {
	old, next := state.LocalImage{ID: "sha256:a", Tags: []string{"web:1"}}, state.LocalImage{ID: "sha256:b", Tags: []string{"web:2"}}
	for name, c := range map[string]struct {
		update string
		images []state.LocalImage
		want   string
	}{
		"paused":   {"paused", []state.LocalImage{old, next}, "web:1 "},
		"updating": {"updating", []state.LocalImage{old, next}, "web:1 web:2 "},
		"dropped":  {"paused", []state.LocalImage{next}, "web:1 unreadable web:2 "},
	} {
		s := newStack()
		s.Swarm.Applications = []state.Application{{Name: "web", Image: "web:2", Update: c.update, Tasks: []state.PlannedTask{{ID: "t", Image: "web:1"}}}}
		*s.on("a") = state.Storage{Images: c.images, Containers: []state.LocalContainer{{Name: "web.1.t", Service: "web", Image: "web:1", ImageID: old.ID, Running: true}}}
		got := ""
		for _, taken := range DiscoverSources(s.DiscoveryInput).SourcesIncludedBy(schema.Backup{Applications: &schema.Applications{Images: schema.ImagesAll}}) {
			if got += taken.VolumePathOrImageReference + " "; taken.UnreadableReason != "" {
				got += "unreadable "
			}
		}
		if got != c.want {
			t.Errorf("%s: takes %q, want %q", name, got, c.want)
		}
	}
}
