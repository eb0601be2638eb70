package restore

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

func TestWhatAFailureTakesOutOfARun(t *testing.T) {
	volume := func(name string) state.DataMount { return state.DataMount{Type: state.MountVolume, Source: name} }
	swarm := &state.Swarm{Applications: []state.Application{
		{Name: "blog", Mounts: []state.DataMount{{Type: state.MountBind, Source: "/link"}}},
		{Name: "proxy", Mounts: []state.DataMount{volume("certs")}},
		{Name: "shop_db", Stack: "shop", Mounts: []state.DataMount{volume("rows")}},
		{Name: "shop_web", Stack: "shop", Image: "shop:1", Mounts: []state.DataMount{volume("certs")}},
	}}
	p := &document.Plan{}
	add := func(kind document.Kind, r document.DataRestore) {
		r.ID = "r1"
		p.Steps = append(p.Steps, document.Step{ID: len(p.Steps) + 1, Kind: kind, DataRestore: &r})
	}
	add(document.Quiesce, document.DataRestore{Services: []string{"blog", "proxy", "shop_db", "shop_web"}})
	add(document.LoadImage, document.DataRestore{Kind: "image", Name: "shop:1"})
	add(document.RestoreVolume, document.DataRestore{Kind: "volume", Name: "rows", Volume: "rows"})
	add(document.RestoreVolume, document.DataRestore{Kind: "volume", Name: "certs", Volume: "certs"})
	add(document.RestoreVolume, document.DataRestore{Kind: "directory", Name: "/srv", Path: "/srv"})
	add(document.RestoreVolume, document.DataRestore{Kind: "directory", Name: "/srv/disk", Path: "/srv/disk"})
	for _, c := range []struct{ epoch, failed, want string }{
		{"r1", "volume.rows", "application.shop service.shop_db service.shop_web volume.rows"},
		{"r1", "image.shop:1", "application.shop image.shop:1 service.shop_db service.shop_web"},
		{"r1", "directory./srv", "application.blog directory./srv directory./srv/disk service.blog"},
		{"", "volume.rows", "application.proxy application.shop service.proxy service.shop_db service.shop_web volume.certs volume.rows"},
	} {
		swarm.Epoch = c.epoch
		d := BuildDependencyGraph(p, &state.State{Swarm: swarm}, map[string][]string{"/link": {"/srv/blog"}})
		if got := strings.Join(d.WithTransitiveDependents(c.failed), " "); got != c.want {
			t.Errorf("%s in epoch %q:\n got %s\nwant %s", c.failed, c.epoch, got, c.want)
		}
	}
}

// An image source's name omits the digest, so only the manifest shows which services run the image.
func TestAServiceDependsOnItsImageWithADigest(t *testing.T) {
	reference := "shop:1@sha256:" + strings.Repeat("a", 64)
	image := state.BackupData{Kind: state.DataImage, Name: "shop:1", Image: &state.BackupImage{Reference: reference}}
	st := &state.State{
		Swarm: &state.Swarm{Applications: []state.Application{
			{Name: "shop", Image: reference},
			{Name: "other", Image: "shop:1@sha256:" + strings.Repeat("b", 64)},
		}},
		Repositories: []state.Repository{{Backups: []state.Backup{{ID: "b1", Data: []state.BackupData{image}}}}},
	}
	p := &document.Plan{
		Images: []document.ServiceImage{{Service: "shop", Reference: reference}},
		Steps: []document.Step{
			{ID: 1, Kind: document.Quiesce, DataRestore: &document.DataRestore{ID: "r1", Services: []string{"other", "shop"}}},
			{ID: 2, Kind: document.LoadImage, DataRestore: &document.DataRestore{ID: "r1", Backup: "b1", Kind: "image", Name: "shop:1"}},
		},
	}
	affected := BuildDependencyGraph(p, st, nil).WithTransitiveDependents("image.shop:1")
	if got, want := strings.Join(affected, " "), "application.shop image.shop:1 service.shop"; got != want {
		t.Errorf("a failed load affects %s, want %s", got, want)
	}
	run := &runstate.Run{Plan: p, LatestObservation: st}
	r := &Runner{SharedRunState: &step.SharedRunState{Run: run}}
	if got, want := strings.Join(r.idsDependingOnStagedStep(p.Steps[1]), " "), "image.shop:1 service.shop"; got != want {
		t.Errorf("failed staging affects %s, want %s", got, want)
	}
}
