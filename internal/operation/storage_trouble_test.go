package operation

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
)

func TestNotifyDamage(t *testing.T) {
	n := newNotified(t)
	earlier := n.backup()
	earlier.ID = "20260228T031012Z-abcdef"
	n.seen = &state.State{Repositories: []state.Repository{{Name: "offsite", Looked: state.Present, Backups: []state.Backup{earlier}}}}
	n.reportDamage(repository.Finding{Repository: "offsite", Node: "w1", Cause: "a pack is missing",
		Backups: map[string]state.Damage{earlier.ID: {Sources: []string{"volume.shop_db"}}}})
	n.run(nil, n.backup())
	n.expect("Stored data of w1 are damaged in repository \"offsite\"\nA pack is missing. That affects volume.shop_db in 1 backup.\nThe new backup is whole.", true)
	n.made = nil
	n.run(diag.Diagnostic{Severity: diag.Error, Summary: "The disk is full"})
	n.expect("shop is not backed up: The disk is full\nLast good backup: none", false)
}

func TestAPartialTraceDoesNotRuleOutLoss(t *testing.T) {
	for _, isPartial := range []bool{true, false} {
		text := damageDetail(repository.Finding{Cause: "a pack has changed", IsPartial: isPartial})
		if strings.Contains(text, "No backup has lost data") == isPartial || strings.Contains(text, "-read-all") != isPartial {
			t.Errorf("partial %v: %s", isPartial, text)
		}
	}
}
