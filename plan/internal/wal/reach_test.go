package wal_test

import (
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan/document"
)

func TestRecoveryTakesTheCopyThatReachesFurthest(t *testing.T) {
	for name, edit := range map[string]func(newest *state.Backup){
		"no WAL can be replayed on the newest copy": func(b *state.Backup) { b.Data[0].Databases[0].WAL = nil },
		"the newest copy is damaged":                func(b *state.Backup) { b.AddDamage(state.Damage{Sources: []string{"volume.pg"}}) },
	} {
		g := plantest.AllWiped("recovery", "")
		storeHistory(g.State)
		edit(&g.State.Repositories[0].Backups[0])
		p := planWithBlock(t, g)
		replay, backup := onlyReplay(p)
		if backup != plantest.Aged(29*time.Hour).ID || !replay.StoredUntil.Equal(ago(time.Hour)) {
			t.Errorf("%s: the replay is %+v on backup %q", name, replay, backup)
		}
		if plantest.Warns(p, diag.OlderCopyUsed, "") || !plantest.Warns(p, diag.OlderHoldsData, "has all commits of the newer backup") {
			t.Errorf("%s:\n%s", name, plantest.AllWords(p))
		}
	}
}

func TestOlderFilesBesideTheDatabaseNeedApproval(t *testing.T) {
	g := plantest.AllWiped("recovery", "")
	storeHistory(g.State)
	for _, b := range g.State.Repositories[0].Backups {
		b.Data[0].Databases[0].Directory = "./pgdata"
	}
	g.State.Repositories[0].Backups[0].Data[0].Databases[0].WAL = nil
	p := planWithBlock(t, g)
	if _, base := onlyReplay(p); base != plantest.Aged(29*time.Hour).ID || !plantest.Warns(p, diag.OlderCopyUsed, "volume.pg") {
		t.Errorf("the base backup is %q:\n%s", base, plantest.AllWords(p))
	}
}

func TestOnlyTheDatabaseGoesBackToAnOlderBase(t *testing.T) {
	g := plantest.AllWiped("recovery", "")
	storeHistory(g.State)
	backups := g.State.Repositories[0].Backups
	for i := range backups {
		uploads := plantest.WithFound(g.State, time.Hour, "volume.uploads w1")
		backups[i].Data, backups[i].Stored = append(backups[i].Data, uploads.Data...), append(backups[i].Stored, uploads.Stored...)
	}
	backups[0].Data[0].Databases[0].WAL = nil
	g.Restore = state.TimeArgument(ago(2 * time.Hour))
	p := planWithBlock(t, g)
	replay, base := onlyReplay(p)
	uploads := lists.Find(p.Steps, func(s document.Step) bool { return s.RestoresSource() && s.DataRestore.Name == "uploads" })
	if base != backups[1].ID || !replay.Target.Equal(ago(2*time.Hour)) || uploads.DataRestore == nil {
		t.Fatalf("the replay is %+v on backup %q; %s", replay, base, plantest.UnmetText(p))
	}
	if uploads.DataRestore.Backup != backups[0].ID {
		t.Errorf("the uploads come from backup %s", uploads.DataRestore.Backup)
	}
}
