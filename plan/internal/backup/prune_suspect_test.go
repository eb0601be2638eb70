package backup_test

import (
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/keeping"
	"github.com/requeen/requeen/internal/rules/retention"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan/document"
)

func TestASuspectBackupStaysWhileItHasTheNewestGoodCopy(t *testing.T) {
	for name, c := range map[string]struct {
		spoil func(*state.BackupData)
		stays bool
	}{
		"the later copy is good":    {func(*state.BackupData) {}, false},
		"the later copy is missing": {func(d *state.BackupData) { d.Missing = true }, true},
		"the later copy is torn":    {func(d *state.BackupData) { d.Disturbed = true }, true},
		"the later copy is empty":   {func(d *state.BackupData) { d.Files = 1 }, true},
	} {
		later, suspect, first := plantest.HeldData(5*time.Hour), plantest.HeldData(29*time.Hour), plantest.HeldData(53*time.Hour)
		suspect.Suspect = []string{"it holds 1 service, backup " + first.ID + " held 9"}
		c.spoil(&later.Data[0])
		m := cluster.Measure{Cluster: later.Cluster, Block: later.Backup, SwarmID: later.SwarmID, Now: plantest.ObservedAt}
		verdicts, err := keeping.Judge(m, document.KeepRules{Last: 1}, []state.Backup{later, suspect, first})
		v := lists.Find(verdicts, func(v retention.Verdict) bool { return v.ID == suspect.ID })
		if err != nil || v.ID == "" || v.Keep != c.stays {
			t.Errorf("%s: %+v, %v", name, v, err)
		}
	}
}
