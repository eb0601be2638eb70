package restore_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

const emptied = "it holds 0 services, backup x held 9"

func failDrill(b *state.Backup, isDamaged bool, results ...state.DrillData) {
	b.Drilled(state.Drill{At: b.TakenAt, Node: "w1", Problem: "something is missing", Damaged: isDamaged, Data: results})
}

// doubts are faults of a backup of volume.pg and volume.blog, with the sources that must then come from an older one.
var doubts = map[string]struct {
	spoil func(*state.Backup)
	older []string
}{
	"emptied":                           {func(b *state.Backup) { b.Suspect = []string{emptied} }, nil},
	"fewer nodes":                       {func(b *state.Backup) { b.Suspect = []string{"it holds 1 node, backup x held 9"} }, nil},
	"the drill of the swarm has failed": {func(b *state.Backup) { failDrill(b, false) }, nil},
	"the drill of a source has failed": {func(b *state.Backup) {
		failDrill(b, false, state.DrillData{Source: "volume.pg", Problem: "status 1"})
	}, []string{"pg"}},
	"damage in an unknown object": {func(b *state.Backup) { failDrill(b, true) }, []string{"blog", "pg"}},
	"emptied, and a source has shrunk": {func(b *state.Backup) {
		b.Suspect, b.Data[0].ShrunkFrom = []string{emptied}, 1<<40
	}, []string{"pg"}},
	"emptied, and a source is from another machine": {func(b *state.Backup) {
		b.Suspect, b.Data[0].Machine = []string{emptied}, "another"
	}, []string{"pg"}},
	"another swarm": {func(b *state.Backup) {
		b.Suspect = []string{"the swarm was created at another time", emptied}
	}, []string{"blog", "pg"}},
	"gone back":  {func(b *state.Backup) { b.Suspect = []string{"its log ends at term 1"} }, []string{"blog", "pg"}},
	"unverified": {func(b *state.Backup) { b.Verified = "" }, []string{"blog", "pg"}},
}

// planAfterLoss plans a recovery, or the replacement of the worker that had the data.
func planAfterLoss(t *testing.T, isSwarmLost bool, spoil func(*state.Backup)) (p *document.Plan, older, newer state.Backup) {
	t.Helper()
	keep := func(st *state.State) {
		older = plantest.WithFound(st, 25*time.Hour, "volume.pg w1", "volume.blog w1")
		newer = plantest.WithFound(st, 5*time.Hour, "volume.pg w1", "volume.blog w1")
		for i := range older.Data {
			older.Data[i].Machine, newer.Data[i].Machine = "former", "former"
		}
		spoil(&newer)
		plantest.Keep(st, newer, older)
	}
	g := plantest.ReplacedWorker(keep)
	if isSwarmLost {
		g = plantest.Of("doubts", "", func(st *state.State) {
			keep(st)
			plantest.Lost(st)
			for _, node := range []string{"m1", "m2", "m3"} {
				plantest.Wiped(st, node)
			}
		}).With(plantest.Ruled(3, plantest.AllRungs, ""))
	}
	return plantest.Protected(t, g, ""), older, newer
}

// sourcesFrom returns the names of the sources that a plan restores from a backup, sorted.
func sourcesFrom(p *document.Plan, backup string) (names []string) {
	for _, s := range p.Steps {
		if s.Kind == document.RestoreVolume && s.DataRestore.Backup == backup {
			names = append(names, s.DataRestore.Name)
		}
	}
	slices.Sort(names)
	return names
}

func TestEachSourceIsChosenSeparatelyAndAnOlderCopyNeedsApproval(t *testing.T) {
	for name, c := range doubts {
		for _, isSwarmLost := range []bool{true, false} {
			p, older, newer := planAfterLoss(t, isSwarmLost, c.spoil)
			if !slices.Equal(sourcesFrom(p, older.ID), c.older) || len(restoredFrom(p)) != 2 || isSwarmLost && p.Recovery.Backup != older.ID {
				t.Errorf("%s, swarm lost %t: the data come from %v", name, isSwarmLost, restoredFrom(p))
			}
			if slices.Contains(document.CodesNeedingApproval(p), diag.OlderCopyUsed) != (len(c.older) > 0) {
				t.Errorf("%s, swarm lost %t: approvals %v", name, isSwarmLost, document.CodesNeedingApproval(p))
			}
			if plantest.Warns(p, diag.NewerBackupUsed, "swarm state is suspect") != (len(c.older) < 2) {
				t.Errorf("%s, swarm lost %t: %+v", name, isSwarmLost, p.Hazards)
			}
			for _, source := range c.older {
				h := lists.Find(p.Hazards, func(h document.Hazard) bool { return h.Code == diag.OlderCopyUsed })
				hasTimes := strings.Contains(h.Text, words.Time(older.TakenAt)) && strings.Contains(h.Text, words.Time(newer.TakenAt))
				if !hasTimes || !strings.Contains(h.Task.Commands, "-restore="+newer.ID) || !strings.Contains(h.Task.Commands, "volume."+source) {
					t.Errorf("%s, swarm lost %t: %+v", name, isSwarmLost, h)
				}
			}
		}
	}
}

func TestAnEmptyCopyOfAnEmptiedSwarmIsNamedButNotRestored(t *testing.T) {
	p, older, newer := planAfterLoss(t, true, func(b *state.Backup) { b.Suspect, b.Data[0].Files = []string{emptied}, 1 })
	if !slices.Equal(sourcesFrom(p, older.ID), []string{"pg"}) || !plantest.Warns(p, diag.OlderHoldsData, "-restore="+newer.ID) {
		t.Errorf("the data come from %v; %+v", restoredFrom(p), p.Hazards)
	}
}

func TestAnOlderReleaseGetsNoDataOfANewerOne(t *testing.T) {
	cfg, st := plantest.EmptyManagers()
	b := newTwoBackups(st)
	later := plantest.WithFound(st, time.Hour, "volume.shop m1", "volume.blog m1")
	b.night.TaskImages = []state.TaskImage{{Service: "shop_web", Reference: "shop:1"}}
	later.TaskImages, later.Suspect = []state.TaskImage{{Service: "shop_web", Reference: "shop:2"}}, []string{emptied}
	plantest.Keep(st, later, b.night)
	p := plantest.Restoring(t, cfg, st, "", "")
	if !slices.Equal(sourcesFrom(p, b.night.ID), []string{"shop"}) || !plantest.Warns(p, diag.OlderCopyUsed, "volume.shop comes") {
		t.Errorf("the data come from %v; %+v", restoredFrom(p), p.Hazards)
	}
}

func TestANamedBackupNeedsNoApprovalAndTheOfferedCommandIsAccepted(t *testing.T) {
	for name, c := range doubts {
		older := plantest.HeldData(25 * time.Hour)
		in := plantest.Given(t, plantest.HeldCase("doubts", "", []string{"volume.pgdata"}, func(_ *state.State, b *state.Backup) { c.spoil(b) }))
		in.Restore, in.State.Repositories[0].Backups = older.ID, append(in.State.Repositories[0].Backups, older)
		p, err := plan.Build(in)
		if err != nil {
			t.Fatal(err)
		}
		in.Restore = in.State.Repositories[0].Backups[0].ID
		isOffered := plantest.Warns(p, diag.OlderHoldsData, "requeen apply -restore="+in.Restore+" -only=volume.pgdata")
		if !isOffered || !slices.Equal(document.CodesNeedingApproval(p), []string{diag.DataReplaced}) {
			t.Errorf("%s: %+v", name, p.Hazards)
		}
		if p, err = plan.Build(in); err != nil || !slices.Equal(restoredFrom(p), []string{in.Restore}) {
			t.Errorf("%s: the offered command fails: %v, %+v", name, err, p)
		}
	}
}

func TestLatestTakesASourceThatOnlyASuspectBackupHas(t *testing.T) {
	in := plantest.Given(t, plantest.HeldCase("doubts", "", []string{"volume.pgdata"}, func(_ *state.State, b *state.Backup) { failDrill(b, false) }))
	if p, err := plan.Build(in); err != nil || len(restoredFrom(p)) != 1 {
		t.Errorf("%v, %+v", err, p)
	}
}
