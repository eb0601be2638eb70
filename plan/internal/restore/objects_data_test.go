package restore_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// lostShop is a swarm whose stack was removed and whose hosts were pruned. The backup has its volume from w1, its
// directory from m1, and its image.
func lostShop(t *testing.T, image string, only, exclude []string, edit func(*state.State, *state.Backup)) *document.Plan {
	t.Helper()
	return lostShopWith(t, "", image, only, exclude, edit)
}

// lostShopWith is lostShop with more lines in the backup block.
func lostShopWith(t *testing.T, lines, image string, only, exclude []string, edit func(*state.State, *state.Backup)) *document.Plan {
	t.Helper()
	g := plantest.HeldCase("objects", "", only, func(st *state.State, b *state.Backup) {
		st.Swarm.Services, b.Data = nil, nil
		for i := range st.Hosts {
			st.Hosts[i].Storage = &state.Storage{Paths: []state.LocalPath{{Path: "/etc/shop", Kind: state.PathMissing}}}
		}
		for _, d := range []state.BackupData{{Kind: "volume", Name: "shop_1", Node: "w1"}, {Kind: "directory", Name: "/etc/shop", Node: "m1"},
			{Kind: "image", Name: "shop:1", Node: "w1", Image: &state.BackupImage{Reference: image, ID: "sha256:aa"}}} {
			d.Found, d.Files, d.Object = true, 5, state.DataArchive(d.Kind, d.Name)
			b.Data, b.Stored = append(b.Data, d), append(b.Stored, state.StoredObject{Name: d.Object})
		}
		if edit != nil {
			edit(st, b)
		}
	})
	g.Exclude, g.Config = exclude, strings.Replace(g.Config, "  swarm {", lines+"  swarm {", 1)
	in := plantest.Given(t, g)
	db := plantest.HeldObject("service", "v1", "shop_db", "image="+image, "replicas=1", "mode=replicated")
	db.Volumes, db.Tasks = []string{"shop_{{.Task.Slot}}"}, []state.PlannedTask{{Slot: 1, NodeID: plantest.Member(in.State, "w1").ID, Running: true}}
	r := in.State.Repositories[0]
	in.State.Parts = []state.Parts{{Repository: r.Name, Backup: r.Backups[0].ID, Held: []state.Spec{db}, Live: plantest.NodeSpecs(in.State.Swarm.Nodes)}}
	p, err := plan.Build(in)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestMissingDataComeBackWithServices(t *testing.T) {
	volumeOn := func(node string) func(*state.State, *state.Backup) {
		return func(st *state.State, _ *state.Backup) {
			st.Host(node).Storage.Volumes = []state.LocalVolume{{Name: "shop_1"}}
		}
	}
	const service = "create at home, await-services"
	for name, c := range map[string]struct {
		only, exclude, image string
		edit                 func(*state.State, *state.Backup)
		want, hazard         string
	}{
		"all that is missing":         {only: "missing", want: "image, volume.shop_1 on w1, directory./etc/shop on m1, " + service},
		"a stack brings what it uses": {only: "stack.shop", want: "image, volume.shop_1 on w1, " + service},
		"the volume is there":         {only: "stack.shop", edit: volumeOn("w1"), want: "image, " + service},
		"the volume has moved":        {only: "missing", edit: volumeOn("m2"), want: "image, directory./etc/shop on m1, " + service},
		"the volume is left out":      {only: "stack.shop", exclude: "volume.shop_1", want: ""},
		"it is left out, and there":   {only: "stack.shop", exclude: "volume.shop_1", edit: volumeOn("w1"), want: "image, " + service},
		"only what is named replaces": {only: "stack.shop,directory./etc/shop", want: "image, volume.shop_1 on w1, directory./etc/shop on m1 replacing, " + service},
		"a pinned image":              {only: "stack.shop", image: "@sha256:0123456789abcdef", want: "image, volume.shop_1 on w1, create at home, adapt, await-services"},
		"a host was not checked": {only: "missing", edit: func(st *state.State, _ *state.Backup) { st.Host("m1").Storage = nil },
			want: "image, volume.shop_1 on w1, " + service, hazard: "directory./etc/shop could not be checked"},
	} {
		t.Run(name, func(t *testing.T) {
			p := lostShop(t, "shop:1"+c.image, strings.Split(c.only, ","), strings.Fields(c.exclude), c.edit)
			if have := strings.ReplaceAll(plantest.Brought(p), string(document.CreateObjects), "create"); have != c.want {
				t.Errorf("have %s\nwant %s\n%s", have, c.want, plantest.InLines(p))
			}
			if c.hazard != "" && !slices.ContainsFunc(p.Hazards, func(h document.Hazard) bool { return strings.Contains(h.Text, c.hazard) }) {
				t.Errorf("no hazard says %q: %+v", c.hazard, p.Hazards)
			}
		})
	}
}

func TestARefusalNamesObjectsAndData(t *testing.T) {
	p := lostShop(t, "shop:1", []string{"missing"}, nil, func(st *state.State, b *state.Backup) {
		dies(st)
		st.Host("w1").Storage, b.Data[1].Node = nil, "old"
	})
	for _, cause := range []string{"shop_1 is on w1, which can't be reached", "directory./etc/shop was on old"} {
		if !strings.Contains(plantest.InLines(p), cause) || len(p.Steps) > 0 {
			t.Errorf("want no step, and %q:\n%s", cause, plantest.InLines(p))
		}
	}
}
