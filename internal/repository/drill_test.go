package repository

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
)

// TestDrillsAreNoted: the newest drill is told, also where nobody can write over the manifest. One that
// failed takes nothing back that an earlier one has proved, also where that is noted after it.
func TestDrillsAreNoted(t *testing.T) {
	plain, _ := newRepository(t)
	retained, _, f := retainedRuns(t)
	f.Now = f.Now.Add(time.Hour)
	for _, r := range []*Repository{plain, retained} {
		storedIn(t, r)
		for _, d := range []state.Drill{
			{At: f.Now, Node: "w1", EngineVersion: "28.5.2", Took: 2 * time.Second},
			{At: f.Now.Add(time.Hour), Node: "w2", Problem: "node n1 is not in the swarm",
				Data: []state.DrillData{{Source: "volume.app", Problem: "bad", Said: "a customer's name"}}},
			{At: f.Now.Add(time.Minute), Node: "late"},
		} {
			if err := r.RecordDrill(ctx, testID, d); err != nil {
				t.Fatal(err)
			}
			f.Now = f.Now.Add(time.Second) // each has an object of its own
		}
		f.Now = f.Now.Add(-3 * time.Second)
		list, err := r.List(ctx)
		if err != nil || len(list) != 1 || list[0].Checked == nil || list[0].Checked.Drill == nil {
			t.Fatalf("%+v, %v", list, err)
		}
		if d := list[0].Checked.Drill.Data; len(d) != 1 || d[0].Problem != "bad" || d[0].Said != "" {
			t.Errorf("the manifest says of the data: %+v", d)
		}
		if c := list[0].Checked; c.Drill.Node != "w2" || c.Drill.Whole() || !c.Boot.Equal(f.Now.Add(time.Minute)) || !c.Raft.Equal(c.Boot) || !c.Plan.IsZero() {
			t.Errorf("%+v, %+v", c, c.Drill)
		}
	}
}

// TestABackupThatFailedItsDrillIsSuspect: it satisfies no max_age and pushes out no other one, whenever it was
// booted, until it comes back whole.
func TestABackupThatFailedItsDrillIsSuspect(t *testing.T) {
	r, _ := newRepository(t)
	storedIn(t, r)
	at := time.Date(2026, 3, 1, 3, 0, 0, 0, time.UTC)
	for i, c := range []struct {
		drill state.Drill
		want  []string
	}{
		{state.Drill{Node: "w1", Untried: "w1 is down"}, nil},
		{state.Drill{Node: "w1", Problem: "node n1 is not in the swarm"}, []string{"in a drill on w1 it did not come back whole: node n1 is not in the swarm"}},
		{state.Drill{Node: "w1"}, nil},
	} {
		c.drill.At = at.Add(time.Duration(i) * time.Hour)
		if err := r.RecordDrill(ctx, testID, c.drill); err != nil {
			t.Fatal(err)
		}
		if b, err := r.GetBackup(ctx, testID); err != nil || !slices.Equal(b.Suspect, c.want) {
			t.Errorf("after %+v: suspect for %q, want %q, %v", c.drill, b.Suspect, c.want, err)
		}
	}
}

// TestACopyKnowsItsDrill: the repository in which a backup was booted may be gone when its copy is restored.
func TestACopyKnowsItsDrill(t *testing.T) {
	from, _ := newRepository(t)
	storedIn(t, from)
	file, recipient := keyPair(t)
	asIs, _ := beside(t, from, nil)
	anew, _ := beside(t, from, func(o *Options) { o.Recipients, o.IdentityFile = []string{recipient}, file })
	if err := from.RecordDrill(ctx, testID, state.Drill{At: taken, Node: "w1", Problem: "node n1 is not in the swarm"}); err != nil {
		t.Fatal(err)
	}
	for _, to := range []*Repository{asIs, anew} {
		if b, err := to.Copy(ctx, from, testID, nil); err != nil || len(b.Suspect) != 1 || !b.Checked.Objects.IsZero() {
			t.Errorf("suspect for %q, %+v, %v", b.Suspect, b.Checked, err)
		}
	}
}

// TestADoubtThatWasStoredIsTakenBack: a backup that was stored after a failed drill counts once it comes back whole.
func TestADoubtThatWasStoredIsTakenBack(t *testing.T) {
	r, _ := newRepository(t)
	w, err := r.Create(ctx, testID)
	if err == nil {
		_, err = w.Put(ctx, "swarm.tar", strings.NewReader("state"), nil)
	}
	m, bad := manifest(), state.Drill{At: taken, Node: "w1", Problem: "node n1 is not in the swarm"}
	m.Suspect, m.Checked = []string{bad.Doubt()}, &state.Checks{Drill: &bad}
	if err = errors.Join(err, w.Commit(ctx, m)); err != nil {
		t.Fatal(err)
	}
	if b, err := r.GetBackup(ctx, testID); err != nil || len(b.Suspect) != 1 {
		t.Errorf("suspect for %q, %v", b.Suspect, err)
	}
	if err := r.RecordDrill(ctx, testID, state.Drill{At: taken.Add(time.Hour), Node: "w1"}); err != nil {
		t.Fatal(err)
	}
	if b, err := r.GetBackup(ctx, testID); err != nil || len(b.Suspect) != 0 {
		t.Errorf("it came back whole, and is suspect for %q, %v", b.Suspect, err)
	}
}
