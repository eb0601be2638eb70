package view_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// drilledServer is goodServer after a drill of each application. Its identity is on a node.
func drilledServer(t *testing.T, change func(*state.State)) *status.Report {
	t.Helper()
	in := status.Input{Thresholds: status.Defaults()}
	report(t, "fresh", func(cfg *schema.Config, st *state.State) { in.Config, in.State, in.Now = cfg, st, st.ObservedAt })
	goodServer(in.Config, in.State)
	repository := &in.State.Repositories[0]
	repository.IdentityOnlyOn = []string{"m1"}
	for _, a := range in.State.Swarm.Applications {
		repository.Proofs = append(repository.Proofs, state.Proof{Application: a.Stack, At: in.Now.Add(-5 * time.Hour), Result: state.ProofPassed})
	}
	change(in.State)
	r, err := status.Judge(in)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// badDay has two emptied volumes, three finished restores and a run at work.
func badDay(st *state.State) {
	repository := &st.Repositories[0]
	good := &repository.Backups[0]
	for i, d := range good.Data[:2] {
		good.Data[i].Object, good.Stored = d.Name, append(good.Stored, state.StoredObject{Name: d.Name})
	}
	emptied := *good
	emptied.ID, emptied.TakenAt, emptied.Data = "20250310T020000Z-0a1b2c", st.ObservedAt.Add(-time.Hour), slices.Clone(emptied.Data)
	for i := range emptied.Data[:2] {
		d := &emptied.Data[i]
		d.ShrunkFrom, d.Bytes, d.Files = d.Bytes, 0, 0
	}
	repository.Backups = slices.Insert(repository.Backups, 0, emptied)
	for i := range 4 {
		place := fmt.Sprintf("/var/lib/docker/volumes/app01%d_data/_data", i)
		st.Host("w1").SetAsides = append(st.Host("w1").SetAsides, state.SetAside{Path: place + ".requeen-r", DataOf: place, Restore: "20250310T025500Z-c0ffee.volume.data", Bytes: 5 << 20, Unfinished: i == 3})
	}
	repository.Lock = &state.Lock{Owner: "ops@laptop pid 4711", CreatedAt: st.ObservedAt.Add(-3 * time.Minute), AliveAt: st.ObservedAt, Cluster: true}
	held := *repository.Lock
	st.Swarm.Lock, repository.Lock.Owner = &held, "ops@laptop 4711"
}

func TestStatusIsShort(t *testing.T) {
	for name, c := range map[string]struct {
		change                 func(*state.State)
		lines, problems, notes int
	}{"drilled": {func(*state.State) {}, 24, 0, 1}, "bad-day": {badDay, 40, 2, 2}} {
		text := shown(view.Screen{Width: 80}, func(s view.Screen) { s.Status(drilledServer(t, c.change), false) })
		if strings.Count(text, "\n") > c.lines || strings.Count(text, "\nProblem: ") != c.problems || strings.Count(text, "\nNote: ") != c.notes {
			t.Errorf("%s: want %d problems and %d notes in %d lines:\n%s", name, c.problems, c.notes, c.lines, text)
		}
		golden(t, filepath.Join("testdata", "applications", "status-"+name+".txt"), text)
	}
	all := shown(view.Screen{}, func(s view.Screen) { s.Status(drilledServer(t, badDay), true) })
	if strings.Count(all, "_data.requeen-r") != 4 || !strings.Contains(all, "force-unlock") || !strings.Contains(all, "RQ118") {
		t.Errorf("-all lacks details:\n%s", all)
	}
}

func TestOnlyAYoungLockOfTheActiveRunIsRoutine(t *testing.T) {
	for name, change := range map[string]func(*state.State){
		"old":  func(st *state.State) { st.Swarm.Lock.CreatedAt = st.ObservedAt.Add(-3 * time.Hour) },
		"dead": func(st *state.State) { st.Swarm.Lock = nil },
		"another's": func(st *state.State) {
			st.Repositories[0].Lock = &state.Lock{Owner: "ci", Run: "another plan", CreatedAt: st.ObservedAt}
		},
	} {
		r := drilledServer(t, func(st *state.State) { badDay(st); change(st) })
		if text := shown(view.Screen{}, func(s view.Screen) { s.Status(r, false) }); strings.Count(text, "force-unlock") != 1 {
			t.Errorf("%s:\n%s", name, text)
		}
	}
}
