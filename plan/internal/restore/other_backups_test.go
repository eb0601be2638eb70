package restore_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// heldApart is a lost swarm whose newest backup lacks the volume of db, which an older one of another block holds.
type heldApart struct {
	st          *state.State
	night, full state.Backup
	more        []state.Backup
	db          state.Application
	restore     string
	exclude     []string
}

func (w *heldApart) plan(t *testing.T, begin, edit func(*heldApart)) *document.Plan {
	t.Helper()
	g := plantest.ReplacedWorker(func(st *state.State) {
		w.st, w.db, w.night, w.full = st, plantest.DbService(), plantest.WithFound(st, time.Hour, "volume.blog m1"), plantest.WithFound(st, 3*time.Hour, "volume.pg w1")
		w.full.Backup = "removed"
		begin(w)
		edit(w)
		w.night.Opening = &state.Opening{Store: &state.Store{Applications: []state.Application{w.db}}}
		plantest.Keep(st, slices.Concat([]state.Backup{w.night}, w.more, []state.Backup{w.full})...)
	})
	g.Config = strings.Replace(g.Config, "  swarm {", "  applications {}\n  swarm {", 1)
	in := plantest.Given(t, g)
	in.Restore, in.Exclude = w.restore, w.exclude
	p, err := plan.Build(in)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func (w *heldApart) check(t *testing.T, p *document.Plan, lacks bool) {
	t.Helper()
	command := "has it: requeen apply -restore=" + w.full.ID + " -only=" + w.full.Data[0].ID()
	fails := slices.ContainsFunc(p.Steps, func(s document.Step) bool {
		return s.Await != nil && slices.ContainsFunc(s.Await.Lacks, func(text string) bool { return strings.Contains(text, command) })
	})
	if len(p.Steps) == 0 || fails != lacks || p.Recovery != nil && plantest.Warns(p, diag.DataNotHeld, command) != lacks {
		t.Errorf("%s; %s; %+v", plantest.StepsOf(p), plantest.UnmetText(p), p.Hazards)
	}
}

func TestARecoveryFailsWithoutDataThatAnyBackupHolds(t *testing.T) {
	loseAll := func(w *heldApart) {
		plantest.Lost(w.st)
		for _, name := range []string{"m1", "m2", "m3"} {
			plantest.Wiped(w.st, name)
		}
	}
	anonymous := func(w *heldApart) {
		w.full.Data[0].Name, w.full.Data[0].Anonymous, w.db.Mounts = "db:/data", strings.Repeat("a", 64), nil
	}
	for name, c := range map[string]struct {
		edit  func(*heldApart)
		lacks bool
	}{
		"its block is gone":             {func(*heldApart) {}, true},
		"the backup is named":           {func(w *heldApart) { w.restore = w.night.ID }, true},
		"its own block excludes it now": {func(w *heldApart) { w.full.Backup = w.night.Backup }, true},
		"it is on a share":              {func(w *heldApart) { w.full.Data[0].Shared = true }, true},
		"its node is not declared":      {func(w *heldApart) { w.full.Data[0].Node, w.full.Data[0].NodeID = "w9", "gone" }, true},
		"it is an anonymous volume":     {anonymous, true},
		"the run excludes it":           {func(w *heldApart) { w.exclude = []string{"volume.pg"} }, false},
		"both have it":                  {func(w *heldApart) { w.night.Data[0].Name = "pg" }, false},
		"no service uses it any more":   {func(w *heldApart) { w.db.Mounts = nil }, false},
		"the service has opted out":     {func(w *heldApart) { w.db.Excluded = true }, false},
		"its slot is gone":              {func(w *heldApart) { w.full.Data[0].Name, w.db.Mounts[0].Source = "pg3", "pg{{.Task.Slot}}" }, false},
		"its slot is there":             {func(w *heldApart) { w.full.Data[0].Name, w.db.Mounts[0].Source = "pg1", "pg{{.Task.Slot}}" }, true},
		"the anonymous volume has a name": {func(w *heldApart) {
			anonymous(w)
			w.db.Mounts = []state.DataMount{{Type: state.MountVolume, Source: "blog"}}
		}, false},
		"the host has lost only its swarm": {func(w *heldApart) {
			h := w.st.Host("w1")
			w.full.Data[0].Machine, h.Storage = state.MachineMark(h.MachineID), nil
		}, false},
		"the block's newest backup could not read it": {func(w *heldApart) {
			monday := plantest.WithFound(w.st, 2*time.Hour, "volume.pg w1")
			monday.Backup, monday.Data[0].Missing = w.full.Backup, true
			w.more = append(w.more, monday)
		}, true},
		"the service mounts a restored part of it": {func(w *heldApart) {
			w.full.Data[0].Kind, w.full.Data[0].Name = state.DataDirectory, "/srv/db"
			w.night.Data[0].Kind, w.night.Data[0].Name = state.DataDirectory, "/srv/db/data"
			w.db.Mounts = []state.DataMount{{Type: state.MountBind, Source: "/srv/db/data"}}
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			w := &heldApart{}
			w.check(t, w.plan(t, loseAll, c.edit), c.lacks)
		})
	}
}

func TestAForcedOrContinuedRecoveryFailsWithoutDataThatAnyBackupHolds(t *testing.T) {
	for kind, begin := range map[string]func(*heldApart){
		"forced": func(w *heldApart) {
			plantest.Lost(w.st)
			plantest.Wiped(w.st, "m2")
			plantest.Wiped(w.st, "m3")
			w.st.Host("m1").SwarmDir.Store = &state.Store{Applications: []state.Application{w.db}}
			w.full.Data[0].Node, w.full.Data[0].NodeID = "m2", plantest.IDOf("m2")
		},
		"continued": func(w *heldApart) {
			swarm := w.st.Swarm
			swarm.Epoch = "20250309T020000Z-aaaaaa"
			swarm.Restores = []state.RestoreRecord{{ID: swarm.Epoch, Backup: w.night.ID, Repository: "local", Sources: []string{"volume.blog"}}}
			w.full.Data[0].Node, w.full.Data[0].NodeID = "m2", plantest.IDOf("m2")
			w.st.Hosts = plantest.Of("", "", func(*state.State) {}).State.Hosts
		},
	} {
		for name, isExcluded := range map[string]bool{"wanted": false, "excluded": true} {
			t.Run(kind+", "+name, func(t *testing.T) {
				w := &heldApart{}
				if isExcluded {
					w.exclude = []string{"volume.pg"}
				}
				w.check(t, w.plan(t, begin, func(*heldApart) {}), !isExcluded)
			})
		}
	}
}
