package formats

import (
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
)

func TestRestoreRecordsAreRead(t *testing.T) {
	ofData := state.RestoreRecord{
		ID: "20260105T100432Z-d2a198", Backup: "20260105T100215Z-a80c62", Repository: "backups", Replace: true,
		Sources: []string{"directory.settings", "volume.shop_data"}, Gone: []string{"directory.settings"},
		Services: map[string]string{"shop": "2"}, WithheldAt: time.Date(2026, time.January, 5, 10, 4, 32, 0, time.UTC),
	}
	ofRollback := ofData
	ofRollback.Stopped = []string{"5f0c9a1e7b3d"}
	ofRollback.Rollback = &state.RollbackRecord{ID: ofData.ID, Parts: []string{"-only=application.shop"}}
	ofReplay := state.RestoreRecord{
		ID: "20270106T060701Z-058ba9", Backup: walBase, Repository: "backups", Replace: true,
		Sources: []string{"volume.shop_pgdata"}, Targets: map[string]string{"volume.shop_pgdata": "m1"},
		Services: map[string]string{"shop_db": "1"}, WithheldAt: walTime(7, 22),
		ReplayTo: map[string]time.Time{"shop_db": walTime(6, 25)},
	}
	for file, want := range map[string]state.RestoreRecord{
		"format-1.json": ofData, "format-2.json": ofRollback, "format-3.json": ofReplay,
	} {
		records := state.RestoreRecords(decode[map[string]string](t, readFile(t, testdata, "restore-records", file)))
		expectEqual(t, file, records, []state.RestoreRecord{want})

		name, value := records[0].Label() // a run that continues the restore writes the record again
		expectEqual(t, file+", rewritten", state.RestoreRecords(map[string]string{name: value}), records)
	}
}

func TestTheAdviceOfAStoredFaultIsRead(t *testing.T) {
	fault := decode[state.Fault](t, readFile(t, testdata, "restore-records", "fault-advice.json"))
	stored := fault.Text
	fault.Text = ""
	expectEqual(t, "the text", fault.Rechecked(nil).Text, stored)
}

func TestStateRecordWithUnfinishedMaintenanceIsRead(t *testing.T) {
	type node struct {
		Name, Availability string
		NodeID             string `json:"node_id"`
		Services           []string
	}
	type maintenance struct {
		BeganAt string `json:"began_at"`
		Run     string
		Boots   map[string]string
		Current node
	}
	type home struct{ Service, ID, Since string }
	type observation struct {
		Maintenance maintenance
		Swarm       struct{ Homes []home }
	}
	killedReboot.simulate(t, func(t *testing.T, s simulation) {
		s.succeed("observe -out observation.json")
		observed := decode[observation](t, readFile(t, "observation.json"))
		expectEqual(t, "the maintenance", observed.Maintenance, maintenance{
			BeganAt: "2026-01-05T10:03:02Z",
			Run:     "sha256:95b5342202d482cb8bf5e24c98774d170cf9e444a9507316199ee3b2c3996e86",
			Boots:   map[string]string{"w1": "7902699be42c8a8e46fbbb4501726517"},
			Current: node{Name: "w1", Availability: "active", NodeID: "2c624232cdd221771294dfbb3", Services: []string{"shop"}},
		})
		expectEqual(t, "the homes", observed.Swarm.Homes, []home{{"shop", "volume.shop_data", "20260105T100215Z"}})
	})
}
