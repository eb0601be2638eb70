package backup_test

import (
	"slices"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/keeping"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan/document"
)

// With the rules that init writes, a bad night on 31 January leaves January its newest good copy.
func TestABadNightAtTheEndOfAMonth(t *testing.T) {
	for name, c := range map[string]struct {
		missing, torn bool
		stay          []int // days of January
	}{"good": {stay: []int{31}}, "missing": {missing: true, stay: []int{31, 30}}, "torn": {torn: true, stay: []int{31, 30}}} {
		backups := plantest.Dailies(0, 69) // from 10 March back to 1 January
		for i := range backups {
			d := state.BackupData{Kind: state.DataVolume, Name: "db", Node: "w1", Files: 9}
			if backups[i].TakenAt.Format(time.DateOnly) == "2025-01-31" {
				d.Missing, d.Disturbed = c.missing, c.torn
			}
			backups[i].Data = []state.BackupData{d}
		}
		m := cluster.Measure{Cluster: "prod", Block: "state", SwarmID: plantest.SwarmID, Now: plantest.ObservedAt}
		verdicts, err := keeping.Judge(m, document.KeepRules{Last: 3, Daily: 7, Weekly: 4, Monthly: 6}, backups)
		if err != nil {
			t.Fatal(err)
		}
		var stay []int
		for _, v := range verdicts {
			if v.Keep && v.At.Month() == time.January {
				stay = append(stay, v.At.Day())
			}
		}
		if !slices.Equal(stay, c.stay) {
			t.Errorf("%s: the days %v of January stay, want %v", name, stay, c.stay)
		}
	}
}
