package restore_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan/document"
)

// recoveryWithPaths plans a recovery on empty hosts, of which m1 has the paths.
func recoveryWithPaths(t *testing.T, sources []string, edit func(*state.Backup), paths ...state.LocalPath) *document.Plan {
	t.Helper()
	return plantest.Protected(t, plantest.Of("paths", "", func(st *state.State) {
		b := plantest.WithFound(st, time.Hour, sources...)
		b.Opening = &state.Opening{Store: &state.Store{}}
		edit(&b)
		plantest.Lost(st)
		for _, name := range []string{"m1", "m2", "m3"} {
			plantest.Wiped(st, name)
		}
		st.Host("m1").Storage = &state.Storage{Paths: paths}
		plantest.Keep(st, b)
	}).With(plantest.Ruled(3, plantest.AllRungs, "")), "")
}

func TestTheOrderOfLinksAndExcludedDirectories(t *testing.T) {
	p := recoveryWithPaths(t, []string{"directory./a/link m1", "directory./srv/app m1"}, func(b *state.Backup) {
		b.Data[0].Layout = &state.Layout{Real: "/srv/app/x", Links: []state.Link{{Path: "/a/link", Target: "/srv/app/x"}}}
		b.Excluded = []state.ExcludedPath{{Path: "/srv/app/cache", Node: "m1"}, {Path: "/var/log/blog", Node: "m1"}, {Path: "/srv/app.env", Node: "m1", File: true}}
		for i := range b.Excluded {
			b.Excluded[i].Machine = "lost"
		}
	})
	var steps []string
	for _, s := range p.Steps {
		if s.Kind == document.RestoreVolume || s.Kind == document.MakeMounts {
			steps = append(steps, s.DataRestore.Name+strings.Join(lists.Map(s.Excluded, func(e state.ExcludedPath) string { return "empty " + e.Path }), " "))
		}
	}
	if have := strings.Join(steps, ", "); have != "empty /var/log/blog, /srv/app, empty /srv/app/cache, /a/link" {
		t.Errorf("the steps are %s; unmet: %+v", have, p.Unmet)
	}
	if !strings.Contains(fmt.Sprint(p.Hazards), "excludes the file /srv/app.env") {
		t.Errorf("no hazard names the file: %+v", p.Hazards)
	}
}

func TestARecoveryFillsNoLocalDiskInPlaceOfAShare(t *testing.T) {
	layout := &state.Layout{Real: "/nas/wiki", Mount: "/nas", Server: "nfs4 nas:/x /", Nodes: []string{"m1"}}
	for name, c := range map[string]struct {
		layout                *state.Layout
		mount, server, remedy string
	}{
		"it is not mounted":        {layout: layout, mount: "/", remedy: "Mount the nfs4 share nas:/x at /nas on m1"},
		"an older backup":          {mount: "/", remedy: "Mount a share at /nas/wiki on m1"},
		"it is on another server":  {layout: layout, mount: "/nas", server: "nfs4 new:/x /"},
		"a disk takes its place":   {layout: layout, mount: "/nas"},
		"an older backup, mounted": {mount: "/nas", server: layout.Server},
	} {
		p := recoveryWithPaths(t, []string{"directory./nas/wiki m1"}, func(b *state.Backup) { b.Data[0].Shared, b.Data[0].Layout = true, c.layout },
			state.LocalPath{Path: "/nas/wiki", Real: "/nas/wiki", Kind: state.PathMissing, Mount: c.mount, Server: c.server})
		if isRefused := p.Recovery == nil; isRefused != (c.remedy != "") || !strings.Contains(fmt.Sprint(p.Unmet), c.remedy) {
			t.Errorf("%s: refused: %t; unmet: %+v", name, isRefused, p.Unmet)
		}
	}
}

func TestAReplacedHostJoinsOnlyWithItsShare(t *testing.T) {
	layout := &state.Layout{Real: "/nas/wiki", Mount: "/nas", Server: "nfs4 nas:/x /", Nodes: []string{"m1", "w1"}}
	for _, server := range []string{"", layout.Server} {
		p := plantest.Protected(t, plantest.ReplacedWorker(func(st *state.State) {
			b := plantest.WithFound(st, time.Hour, "volume.pg w1", "volume.wiki m1")
			b.Data[1].Shared, b.Data[1].Layout = true, layout
			plantest.Keep(st, b)
			st.Host("w1").Storage.Paths = []state.LocalPath{{Path: "/nas/wiki", Real: "/nas/wiki", Kind: state.PathMissing, Mount: "/", Server: server}}
		}), "")
		joins := slices.ContainsFunc(p.Steps, func(s document.Step) bool { return s.Kind == document.Join })
		makesVolume := slices.ContainsFunc(p.Steps, func(s document.Step) bool { return s.SharedVolume == "volume.wiki" && s.Node == "w1" })
		asksForIt := strings.Contains(fmt.Sprint(p.Unmet), "Mount the nfs4 share nas:/x at /nas on w1")
		if isMounted := server != ""; joins != isMounted || makesVolume != isMounted || asksForIt == isMounted {
			t.Errorf("mounted: %t; joins: %t; makes the volume: %t; unmet: %+v", isMounted, joins, makesVolume, p.Unmet)
		}
	}
}
