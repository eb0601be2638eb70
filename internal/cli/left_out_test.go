package cli

import (
	"io"
	"testing"
	"time"

	"github.com/requeen/requeen/plan"
)

// TestTheSameRestoreWithoutAVolumeIsAnotherOne: somebody types apply -restore=ID, sees that the
// database comes back too, which is well, and presses Ctrl-C before anything was replaced. With
// -exclude=volume.pgdata he asks for another restore, and his codes approve no more than that.
func TestTheSameRestoreWithoutAVolumeIsAnotherOne(t *testing.T) {
	at := time.Now().UTC().Add(-time.Minute).Truncate(time.Second)
	id := at.Format("20060102T150405Z") + "-cccccc"
	data := plan.DataRestore{ID: id, Backup: newestBackup, Services: []string{"db", "shop"}}
	volume := func(step int, name string) plan.Step {
		d := data
		d.Kind, d.Name, d.Volume, d.Replace = "volume", name, name, true
		return plan.Step{ID: step, Kind: plan.RestoreVolume, Node: "w1", Repository: "nas", Risk: plan.Destructive, DataRestore: &d, Recovery: id}
	}
	s := withCutRun(t, io.Discard, &plan.Plan{Summary: "1 recovery, from backup " + newestBackup + "; restore volume.pgdata and volume.uploads", PlannedAt: at, Asked: plan.AskedBy(newestBackup, nil, nil),
		Recovery: &plan.Recovery{ID: id, Rung: plan.RungRestore, Node: "m1", Repository: "nas", Backup: newestBackup, Asked: true, Expires: at.Add(time.Hour)},
		Hazards:  []plan.Hazard{{Code: "RQ131", Step: 2}, {Code: "RQ131", Step: 3}, {Code: "RQ135", Step: 4}, {Code: "RQ135", Step: 5}},
		Steps: []plan.Step{{ID: 1, Kind: plan.Prepare, Node: "m1", Risk: plan.Safe, Recovery: id},
			{ID: 2, Kind: plan.Restore, Node: "m1", Risk: plan.Destructive, Recovery: id},
			{ID: 3, Kind: plan.Init, Node: "m1", Risk: plan.Destructive, Recovery: id},
			volume(4, "pgdata"), volume(5, "uploads"),
			{ID: 6, Kind: plan.Resume, Node: "m1", Risk: plan.Safe, DataRestore: &data, Recovery: id}},
	}, `"type":"begin"`, `"type":"intent","step":1`)
	runs, err := s.cutRuns()
	if err != nil || len(runs) != 1 || runs[0].broken != nil || runs[0].replaced() {
		t.Fatalf("%+v, %v", runs, err)
	}
	f := applyFlags{configFlags: configFlags{lock: true}, wish: wish{restore: newestBackup, exclude: []string{"volume.pgdata"}}, auto: true, approve: []string{"RQ131", "RQ135"}}
	if goes, err := s.stillGood(t.Context(), f, runs[0]); goes {
		t.Errorf("apply -restore=%s -exclude=volume.pgdata begins with %q (%v)", newestBackup, runs[0].plan.Summary, err)
	}
}
