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

func TestARecoveryNamesASourceThatOnlyASuspectBackupHas(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(*state.BackupData)
		isNamed bool
	}{
		"with files":  {func(*state.BackupData) {}, true},
		"empty":       {func(d *state.BackupData) { d.Files = 1 }, false},
		"not read":    {func(d *state.BackupData) { d.Missing = true }, false},
		"left behind": {func(d *state.BackupData) { d.IsLeftBehind = true }, false},
	} {
		p, older, newer := planAfterLoss(t, true, func(b *state.Backup) {
			added := b.Data[0]
			added.Name = "wiki"
			c.change(&added)
			b.Suspect, b.Data = []string{emptied}, append(b.Data, added)
		})
		h := lists.Find(p.Hazards, func(h document.Hazard) bool { return h.Code == diag.OlderCopyUsed })
		hasTimes := strings.Contains(h.Text, words.Time(older.TakenAt)) && strings.Contains(h.Text, words.Time(newer.TakenAt))
		isNamed := hasTimes && h.Task.Commands == "requeen apply -restore="+newer.ID+" -only=volume.wiki"
		if isNamed != c.isNamed || slices.Contains(document.CodesNeedingApproval(p), diag.OlderCopyUsed) != c.isNamed {
			t.Errorf("%s: %+v", name, p.Hazards)
		}
	}
}

// failSource records a drill in which the swarm came back, and the command of one source failed.
func failSource(b *state.Backup, source string) {
	b.Drilled(state.Drill{At: b.TakenAt, Node: "w1", Problem: source + ": status 1",
		Data: []state.DrillData{{Source: source, Files: 3, Problem: "status 1"}}})
}

func TestAFailedSourceDoesNotDisqualifyTheSwarmState(t *testing.T) {
	p, older, newer := planAfterLoss(t, true, func(b *state.Backup) { failSource(b, "volume.pg") })
	if p.Recovery.Backup != newer.ID || !slices.Equal(sourcesFrom(p, older.ID), []string{"pg"}) {
		t.Errorf("the swarm comes from %s, and the data from %v", p.Recovery.Backup, restoredFrom(p))
	}
	if !plantest.Warns(p, diag.OlderCopyUsed, "it failed a drill") {
		t.Errorf("%+v", p.Hazards)
	}
}

func TestARecoverySaysThatItPassesOverANewerSwarmState(t *testing.T) {
	for name, c := range doubts {
		p, _, newer := planAfterLoss(t, true, c.spoil)
		if !plantest.Warns(p, diag.OlderHoldsData, "requeen plan -restore="+newer.ID) {
			t.Errorf("%s: %+v", name, p.Hazards)
		}
	}
}

func TestLatestPassesOverAFailedSourceWithoutAFurtherApproval(t *testing.T) {
	older := plantest.HeldData(25 * time.Hour)
	in := plantest.Given(t, plantest.HeldCase("doubts", "", []string{"volume.pgdata"}, func(_ *state.State, b *state.Backup) {
		failSource(b, "volume.pgdata")
	}))
	in.State.Repositories[0].Backups = append(in.State.Repositories[0].Backups, older)
	p, err := plan.Build(in)
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(restoredFrom(p), []string{older.ID}) || !plantest.Warns(p, diag.OlderHoldsData, "it failed a drill") {
		t.Errorf("the data come from %v; %+v", restoredFrom(p), p.Hazards)
	}
}

func TestATimeReportsNewerCopiesWithoutAnApproval(t *testing.T) {
	older := plantest.HeldData(25 * time.Hour)
	in := plantest.Given(t, plantest.HeldCase("time", "", []string{"volume.pgdata"}, func(*state.State, *state.Backup) {}))
	newer := in.State.Repositories[0].Backups[0]
	in.State.Repositories[0].Backups = append(in.State.Repositories[0].Backups, older)
	in.Restore = older.TakenAt.Add(time.Hour).Format(time.RFC3339)
	p, err := plan.Build(in)
	if err != nil {
		t.Fatal(err)
	}
	isOffered := plantest.Warns(p, diag.OlderHoldsData, "requeen apply -restore="+newer.ID+" -only=volume.pgdata")
	if !isOffered || !slices.Equal(document.CodesNeedingApproval(p), []string{diag.DataReplaced}) {
		t.Errorf("%+v", p.Hazards)
	}
}
