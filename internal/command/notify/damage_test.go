package notify

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/operation/assessment"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
)

func TestNotifyDamage(t *testing.T) {
	n := newNotified(t)
	earlier := n.backup()
	earlier.ID = "20260228T031012Z-abcdef"
	n.result.LatestObservation = &state.State{Repositories: []state.Repository{{Name: "offsite", Looked: state.Present, Backups: []state.Backup{earlier}}}}
	n.result.Damage = append(n.result.Damage, repository.ResticDamageFinding{ResticName: "offsite", Node: "w1", Cause: "a pack is missing",
		DamageByBackupID: map[string]state.Damage{earlier.ID: {Sources: []string{"volume.shop_db"}}}})
	n.run(nil, n.backup())
	n.expect("Stored data of w1 is damaged in repository \"offsite\"\nA pack is missing. That affects volume.shop_db in 1 backup.\nThe new backup is intact.", true)
	n.result.Made = nil
	n.run(diag.Diagnostic{Severity: diag.Error, Summary: "The disk is full"})
	n.expect("shop is not backed up: The disk is full\nLast good backup: none", false)
}

func TestNotifyDamagedWAL(t *testing.T) {
	n := newNotified(t)
	n.result.WALDamage = []assessment.WALDamage{{Repository: "offsite", Database: "shop_db", Batches: []*repository.WALDamageError{{}}}}
	n.run(nil, n.backup())
	n.expect("Stored WAL of shop_db is damaged in repository \"offsite\"\nThat affects 1 batch.", true)
}

func TestAPartialTraceDoesNotRuleOutLoss(t *testing.T) {
	for _, isPartial := range []bool{true, false} {
		text := assessment.DamageDetail(repository.ResticDamageFinding{Cause: "a pack has changed", IsScanPartial: isPartial})
		if strings.Contains(text, "No backup has lost data") == isPartial || strings.Contains(text, "-read-all") != isPartial {
			t.Errorf("partial %v: %s", isPartial, text)
		}
	}
}

func TestTheAllClearNamesDamageThatStays(t *testing.T) {
	n := newNotified(t)
	earlier := n.backup()
	earlier.ID, earlier.TakenAt = "20260228T031012Z-abcdef", earlier.TakenAt.AddDate(0, 0, -1)
	earlier.AddDamage(state.Damage{Sources: []string{"volume.shop_db"}})
	n.result.LatestObservation = &state.State{Repositories: []state.Repository{{Name: "offsite", Looked: state.Present, Backups: []state.Backup{earlier}}}}
	n.result.Damage = append(n.result.Damage, repository.ResticDamageFinding{ResticName: "offsite", Node: "w1", Cause: "a pack is missing"})
	for _, message := range []string{"Stored data of w1", "prod: backup state is good again, but earlier backups are still damaged\n" +
		"1 earlier backup has damaged data in repository \"offsite\".\nCheck the storage's disk. After a break-in, -as-of", ""} {
		n.run(nil, n.backup())
		n.expect(message, true)
		n.result.Damage = nil
	}
}

func TestALossSuggestsNoOldSightingAsItsTime(t *testing.T) {
	n := newNotified(t)
	lost := []state.Absence{{ID: "a", SeenAt: n.Now().AddDate(0, -3, 0)}, {ID: "b", SeenAt: n.Now()}}
	n.result.LatestObservation = &state.State{Repositories: []state.Repository{{Name: "offsite", URL: "s3://b", Looked: state.Present, Lost: lost}}}
	n.run(nil, n.backup())
	n.expect("At least 2 backups have vanished from repository \"offsite\"\nThe newest known is b, last seen "+words.Time(lost[1].SeenAt)+
		".\nA bucket with versioning still has them. To find the time for -as-of:\nrequeen backup list\n", false)
}
