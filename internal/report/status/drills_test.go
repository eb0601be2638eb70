package status_test

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// TestDrillsAreJudged: a backup that did not come back whole, a drill that could not be tried, and one that
// is long overdue need a hand.
func TestDrillsAreJudged(t *testing.T) {
	day := 24 * time.Hour
	for _, c := range []struct {
		drill state.Drill
		ago   time.Duration
		says  string
	}{
		{state.Drill{Node: "w1", Took: 2 * time.Second}, 2 * day, ""},
		{state.Drill{Node: "w1", Took: 2 * time.Second}, 20 * day, "one is due every"},
		{state.Drill{Node: "w1", Problem: "node n1 is not in the swarm"}, day, "failed a test restore"},
		{state.Drill{Node: "w1", Problem: "swarm.tar is missing", Damaged: true}, day, "was found damaged"},
		{state.Drill{Node: "w1", Untried: "w1 is down"}, day, "could not run"},
		{state.Drill{Node: "w1", Took: 2 * time.Second, Data: []state.DrillData{{Source: "volume.pgdata", Untried: "no room"}}}, day, "could not check volume.pgdata of backup"},
		{state.Drill{Node: "w1", Took: 2 * time.Second, Data: []state.DrillData{{Source: "directory.tls", Untried: "no room"}}}, day, ""},
		{state.Drill{Node: "laptop", Problem: "node n1 is not in the swarm"}, day, "failed a test restore"},
	} {
		r := judged(t, "data-fresh", func(in *status.Input) {
			in.Config.Backups[0].Data[0].Drill = []string{"pg_controldata", "."}
			in.Config.Backups[0].Drill = &schema.Drill{Every: 7 * day, On: "w1"}
			c.drill.At = in.Now.Add(-c.ago)
			in.State.Repositories[0].Backups[0].Checked = &state.Checks{Drill: &c.drill}
		})
		said := ""
		for _, f := range r.Findings {
			if strings.Contains(f.Text, "boot") || strings.Contains(f.Text, "found damaged") || strings.Contains(f.Text, "drill") {
				said += f.Text
				if f.Severity != status.NeedsHand || strings.HasSuffix(f.Remedy, "requeen backup drill -on w1") == (c.drill.Node == "laptop") || !strings.Contains(f.Remedy, "requeen backup drill") {
					t.Errorf("%+v", f)
				}
			}
		}
		if (said == "") != (c.says == "") || !strings.Contains(said, c.says) {
			t.Errorf("%+v: %s", c.drill, said)
		}
		if b := r.Backups[0]; b.BootedAt.IsZero() == c.drill.Whole() || c.drill.Whole() && b.BootSeconds != 2 {
			t.Errorf("booted at %s, in %v s", b.BootedAt, b.BootSeconds)
		}
	}
}

// TestABackupThatDidNotBootIsMadeAnew: that the swarm was emptied on purpose is nothing to say of it.
func TestABackupThatDidNotBootIsMadeAnew(t *testing.T) {
	r := judged(t, "fresh", func(in *status.Input) {
		in.State.Repositories[0].Backups[0].Suspect = []string{"in a drill on w1 it did not come back whole: 1 of 3 services are not in the swarm (a)"}
	})
	told := false
	for _, f := range r.Findings {
		if f.Code == diag.SuspectBackup {
			told = true
			if !strings.Contains(f.Remedy, "drill") {
				t.Errorf("%+v", f)
			}
		}
	}
	if !told {
		t.Error("nothing is said of it")
	}
	for _, code := range []string{diag.SuspectBackup, diag.SuspectWaits} {
		if row, _ := diag.Lookup(code); !strings.Contains(row.Remedy, "drill") {
			t.Errorf("%s: %s", code, row.Remedy)
		}
	}
}

// TestAnOldBackupIsFoundDamaged: a newer one counts, so nobody has to make another one, or to run a drill, for that.
func TestAnOldBackupIsFoundDamaged(t *testing.T) {
	for _, newer := range []bool{false, true} {
		r := judged(t, "fresh", func(in *status.Input) {
			list := &in.State.Repositories[0].Backups
			old := (*list)[0]
			old.ID, old.TakenAt = "20250101T000000Z-0a1b2c", old.TakenAt.Add(-48*time.Hour)
			old.Drilled(state.Drill{At: in.Now.Add(-time.Minute), Node: "laptop", Problem: "swarm.tar is damaged", Damaged: true})
			if *list = append(*list, old); !newer {
				*list = (*list)[len(*list)-1:]
			}
		})
		needed, told := false, false
		for _, f := range r.Findings {
			if strings.Contains(f.Text, "damaged") {
				told, needed = true, needed || f.Severity == status.NeedsHand
			}
		}
		if !told || needed == newer {
			t.Errorf("with a newer one %v: %+v", newer, r.Findings)
		}
	}
}
