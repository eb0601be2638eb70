package backup_test

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// TestASuspectBackupKeepsNoDataWaiting: the newest backup is suspect, and was made without a volume
// that can be read now. Nobody's word is needed for a backup that holds it.
func TestASuspectBackupKeepsNoDataWaiting(t *testing.T) {
	for held, want := range map[bool]int{true: 0, false: 1} {
		suspect := plantest.Aged(time.Hour)
		suspect.Suspect = []string{"it counts 3 services, the backup before 41"}
		suspect.Raft.Objects.Services = 3
		suspect.Data = []state.BackupData{{Kind: "volume", Name: "pgdata", Node: "w1", Object: "volume-pgdata.tar.zst", Missing: !held}}
		in := plantest.Holding("data-fresh", "", plantest.Pgdata, nil).Input(t)
		plantest.Keep(in.State, suspect, plantest.Aged(30*time.Hour))
		in.State.Swarm.Objects.Services = 3
		p, err := plan.Build(in)
		if err != nil {
			t.Fatal(err)
		}
		read := 0
		for _, s := range p.Steps {
			if s.Kind == document.ArchiveData {
				read++
			}
		}
		if read != want {
			t.Errorf("the suspect backup holds the volume: %v; planned are %s; %+v", held, p.Summary, p.Unmet)
		}
		// Whatever is planned, no backup counts: status and metrics go on to say so.
		if f := plan.Freshnesses(cluster.Join(in.Config, in.State), in.Now)[0]; !f.Due || f.Unsure || strings.Contains(f.Reason, "not known whether") {
			t.Errorf("the suspect backup holds the volume: %v; the block passes for fresh: %+v", held, f)
		}
	}
}
