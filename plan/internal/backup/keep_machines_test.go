package backup_test

import (
	"slices"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/rules/keeping"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan/document"
)

// sevenNights are the backups of a week that have what began empty.
func sevenNights(node, machine string) (list []state.Backup) {
	for i := range 7 {
		list = append(list, plantest.BeganEmpty(plantest.MadeWith(2*time.Hour+time.Duration(i)*24*time.Hour), node, machine))
	}
	return list
}

// TestTheLastCopyOfEachMachineStays: keep covers seven backups, and seven newer ones have a database that began empty. An older
// one alone has the real one, of another machine.
func TestTheLastCopyOfEachMachineStays(t *testing.T) {
	const first, second, third = "0a1b2c3d4e5f", "f0e1d2c3b4a5", "222222222222"
	real, later := plantest.MadeWith(9*24*time.Hour), plantest.MadeWith(8*24*time.Hour)
	disturbed := plantest.ReadOn(later, "w1", first)
	disturbed.Data[0].Disturbed = true
	for name, c := range map[string]struct {
		node  string // on which the volume is declared now
		newer []state.Backup
		real  state.Backup
	}{
		"w1 died, and it was declared on m2":                {"m2", sevenNights("m2", ""), plantest.ReadOn(real, "w1", "")},
		"w1 died, and a new machine got its name":           {"w1", sevenNights("w1", second), plantest.ReadOn(real, "w1", first)},
		"a new w1 began empty, and then m2":                 {"m2", append(sevenNights("m2", third), plantest.BeganEmpty(later, "w1", second)), plantest.ReadOn(real, "w1", first)},
		"w1 and m2 are clones":                              {"m2", sevenNights("m2", first), plantest.ReadOn(real, "w1", first)},
		"the newer copy of w1 was disturbed as it was read": {"m2", append(sevenNights("m2", second), disturbed), plantest.ReadOn(real, "w1", first)},
	} {
		t.Run(name, func(t *testing.T) {
			in := plantest.Database(t, 7, append(slices.Clone(c.newer), c.real)...)
			in.Config.Backups[0].Data[0].Node = c.node
			if ids := removed(plantest.Built(t, in.Config, in.State)); slices.Contains(ids, c.real.ID) {
				t.Errorf("%s alone has the data of the first machine, and removed are %v", c.real.ID, ids)
			}
		})
	}
}

// TestARenamedNodeIsTheSameNode: w1 is called db1 in the configuration since last night, and is the same machine.
func TestARenamedNodeIsTheSameNode(t *testing.T) {
	var list []state.Backup
	for i := range 9 {
		b := plantest.ReadOn(plantest.MadeWith(2*time.Hour+time.Duration(i)*24*time.Hour), "db1", "0a1b2c3d4e5f")
		if b.Data[0].NodeID = plantest.IDOf("w1"); i > 6 {
			b.Data[0].Node = "w1"
		}
		list = append(list, b)
	}
	in := plantest.Database(t, 7, list...)
	in.State = plantest.Observed(3)
	plantest.Keep(in.State, list...)
	in.State.Host("w1").Name, in.Config.Nodes[3].Name, in.Config.Backups[0].Data[0].Node = "db1", "db1", "db1"
	if said := plantest.ToldBy(plantest.Built(t, in.Config, in.State), diag.KeptForData); said != "" {
		t.Errorf("the same volume is in 7 newer backups, and each night this is said:\n%s", said)
	}
}

// TestACopyThatComesKeepsTheLastOfADeadNode: offsite was away last night, and gets the newest backup now. What is to go there is
// judged with that.
func TestACopyThatComesKeepsTheLastOfADeadNode(t *testing.T) {
	real, nights := plantest.MadeWith(8*24*time.Hour), sevenNights("m2", "")
	in := plantest.Database(t, 3, append(slices.Clone(nights[:3]), real)...)
	in.Config.Backups[0].Data[0].Node, in.Config.Backups[0].Copies = "m2", []string{"local", "offsite"}
	in.Config.Repositories[0].Identity = "/root/requeen.key"
	offsite := in.Config.Repositories[0]
	offsite.Name, offsite.URL = "offsite", "file:///mnt/offsite"
	in.Config.Repositories = append(in.Config.Repositories, offsite)
	in.State.Repositories = append(in.State.Repositories, state.Repository{Name: "offsite", URL: offsite.URL, Looked: state.Present, Backups: append(slices.Clone(nights[1:5]), real)})
	p := plantest.Built(t, in.Config, in.State)
	if !slices.Contains(plantest.KindsOf(p), document.CopyBackup) {
		t.Fatalf("nothing is copied:\n%s", plantest.InLines(p))
	}
	if ids := removed(p); slices.Contains(ids, real.ID) {
		t.Errorf("%s has the only copy of what was on w1, and to be removed are %v", real.ID, ids)
	}
}

// TestACopyGoesOnlyWithTheNewestOfItsMachine: two backups have what was on w1. Before the older one goes, the run has to look
// whether the newer one is whole, and not one of m2, which has another database.
func TestACopyGoesOnlyWithTheNewestOfItsMachine(t *testing.T) {
	newer, older := plantest.MadeWith(8*24*time.Hour), plantest.MadeWith(9*24*time.Hour)
	in := plantest.Database(t, 7, append(sevenNights("m2", ""), newer, older)...)
	in.Config.Backups[0].Data[0].Node = "m2"
	p := plantest.Built(t, in.Config, in.State)
	at := slices.IndexFunc(p.Steps, func(s document.Step) bool { return s.Prune != nil })
	if at < 0 || !slices.Equal(removed(p), []string{older.ID}) {
		t.Fatalf("removed are %v, want %s", removed(p), older.ID)
	}
	now, err := keeping.PruneNow(p, p.Steps[at], in.State)
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Contains(now.Holders[older.ID], newer.ID) {
		t.Errorf("%s goes whether or not %s is whole; looked at are %v", older.ID, newer.ID, now.Holders[older.ID])
	}
}
