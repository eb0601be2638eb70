package plan_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

func TestTheImageThatRan(t *testing.T) {
	const digest, local = "shop:1@sha256:then", "shop:requeen-old"
	same, moved := state.RegistryAnswer{Has: state.Present, Digest: "sha256:then"}, state.RegistryAnswer{Has: state.Present, Digest: "sha256:now"}
	absent := state.RegistryAnswer{Has: state.Absent}
	runsOld := func(in *plan.Input) {
		s := in.State.Host("w1").Storage
		s.Images[0].ID, s.Images[0].Digests, s.Containers[0].ImageID = "sha256:old", []string{"shop@sha256:then"}, "sha256:old"
	}
	sameSpecs := func(in *plan.Input) { in.State.Parts[0].Held = in.State.Parts[0].Live }
	removed := func(in *plan.Input) {
		in.State.Parts[0].Live = append(in.State.Parts[0].Live[:1], in.State.Parts[0].Live[3:]...)
		in.State.Swarm.Applications, in.State.Host("w1").Storage.Containers, in.Only = in.State.Swarm.Applications[:1], nil, []string{"service.shop_web"}
	}
	var plans strings.Builder
	for _, c := range []struct {
		name, exclude string
		isStored      bool
		tag, digest   state.RegistryAnswer
		edit          func(*plan.Input)
		pin, says     string
	}{
		{name: "stored, and the tag has moved", isStored: true, tag: moved, pin: local, says: "on w1, as " + local},
		{name: "stored, and the tag is the same", isStored: true, tag: same, says: "RQ176"},
		{name: "built on the host", isStored: true, says: "RQ176"},
		{name: "a pin leaves a shared tag alone", isStored: true, tag: moved, pin: local, says: "RQ194",
			edit: func(in *plan.Input) { in.State.Swarm.Application("blog").Image = "shop:1" }},
		{name: "the tag has moved", tag: moved, digest: same, pin: digest, says: "shop:1 becomes " + digest},
		{name: "only the tag has moved", exclude: "volume.*", tag: moved, digest: same, edit: sameSpecs, pin: digest, says: "RQ138"},
		{name: "the tag is the same", tag: same, edit: runsOld},
		{name: "no registry answers", pin: digest},
		{name: "no registry answers, and the node has the tag", edit: runsOld},
		{name: "only the node has the image", tag: moved, digest: absent, edit: runsOld, pin: digest},
		{name: "nobody has the image", tag: moved, digest: absent, says: "RQ297"},
		{name: "the image is excluded", exclude: "image.shop:1", tag: moved, digest: absent, says: "not in the backup): the image shop:1"},
		{name: "a service is made with its pin", isStored: true, tag: moved, edit: removed, pin: local},
		{name: "a service is made without its image", tag: moved, digest: absent, edit: removed, pin: digest, says: "could not start"},
	} {
		p := plantest.BadRelease(t, "application.shop", c.exclude, func(in *plan.Input) {
			b := &in.State.Repositories[0].Backups[0]
			b.TaskImages = []state.TaskImage{{Service: "shop_web", Reference: "shop:1", ID: "sha256:old", Digest: "sha256:then"}}
			in.State.Registries = map[string]state.RegistryAnswer{"shop:1": c.tag, digest: c.digest}
			if !c.isStored {
				b.Data = b.Data[:2]
			}
			if c.edit != nil {
				c.edit(in)
			}
		})
		pin := ""
		for _, s := range p.Steps {
			if s.Kind == document.UpdateService || s.Kind == document.CreateObjects {
				pin += s.Objects.Objects[0].Image
			}
		}
		if isRefused := len(p.Steps) == 0; pin != c.pin || isRefused != (c.says == "RQ297") || !strings.Contains(plantest.AllWords(p), c.says) {
			t.Errorf("%s: the service gets %q, want %q and %q in:\n%s", c.name, pin, c.pin, c.says, plantest.AllWords(p))
		}
		image := p.ImageOf("shop_web")
		fmt.Fprintf(&plans, "%s\n  steps: [%s]\n  codes: %v\n  asks %v, pulls %q, accepts %v\n", c.name, plantest.Brought(p), plantest.CodesOf(p), image.Questions, image.Pull, image.IDs)
	}
	agree(t, filepath.Join("testdata", "images.txt"), []byte(plans.String()))
}

func TestARollbackOnContainerdRequiresTheOldImage(t *testing.T) {
	for tagged, want := range map[string]string{"sha256:new": "shop:1@sha256:old", "sha256:old": ""} {
		p := plantest.BadRelease(t, "application.shop", "", func(in *plan.Input) {
			b := &in.State.Repositories[0].Backups[0]
			b.Data, b.TaskImages = b.Data[:2], []state.TaskImage{{Service: "shop_web", Reference: "shop:1", ID: "sha256:old", Digest: "sha256:old"}}
			in.State.Host("w1").Storage.Images[0].ID = tagged
		})
		if image := p.ImageOf("shop_web"); image.Pin != want || image.Required != (want != "") {
			t.Errorf("with %s under the tag: %+v", tagged, image)
		}
	}
}

func TestThePlanNamesAContainerWhoseImageIsGone(t *testing.T) {
	for _, has := range []state.Presence{state.Absent, state.Unknown} {
		p := plantest.BadRelease(t, "application.shop", "", func(in *plan.Input) {
			b := &in.State.Repositories[0].Backups[0]
			b.Containers = []state.BackupContainer{plantest.HeldContainer("shop", "w1", nil)}
			in.State.Registries = map[string]state.RegistryAnswer{document.ContainerWork{Backup: b.ID, Source: "container.shop@w1"}.ImageKey(): {Has: has}}
		})
		if plantest.Warns(p, diag.ServiceWontRun, "Container shop can't be recreated") != (has == state.Absent) {
			t.Errorf("the image is %v:\n%s", has, plantest.AllWords(p))
		}
	}
}

func TestAServiceWillRunOnlyIfItsRegistryConfirmsTheImage(t *testing.T) {
	for _, has := range []state.Presence{state.Present, state.Absent, state.Unknown} {
		web := plantest.RunningOn("web", "m2")
		web.Image = "web:1@sha256:then"
		in := plantest.Given(t, plantest.Of("registry", "", func(st *state.State) {
			b := plantest.WithFound(st, time.Hour, "volume.db m2")
			b.Opening = &state.Opening{Store: &state.Store{Applications: []state.Application{web}}}
			plantest.Lost(st)
			for _, name := range []string{"m1", "m2", "m3"} {
				plantest.Wiped(st, name)
			}
			plantest.Keep(st, b)
		}).With(plantest.Ruled(3, plantest.AllRungs, "")))
		in.State.Registries = map[string]state.RegistryAnswer{web.Image: {Has: has}}
		p, err := plan.Build(in)
		if err != nil {
			t.Fatal(err)
		}
		if len(p.Services) != 1 || (len(p.Services[0].Problems) == 0) != (has == state.Present) {
			t.Errorf("the image is %v, and the forecast %+v", has, p.Services)
		}
	}
}
