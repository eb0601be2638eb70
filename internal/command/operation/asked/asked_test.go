package asked_test

import (
	"slices"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/command/operation/asked"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// TestWhatIsLeftOutIsNotGoneOnWith: a restore of data was cut, and -exclude names what it would still put back. Nothing else closes
// its journal. A recovery goes on, and leaves it out.
func TestWhatIsLeftOutIsNotGoneOnWith(t *testing.T) {
	data := asked.Cut{Plan: &document.Plan{Steps: []document.Step{
		{ID: 1, Kind: document.Quiesce, DataRestore: &document.DataRestore{ID: "r", Services: []string{"db"}}},
		{ID: 2, Kind: document.RestoreVolume, DataRestore: &document.DataRestore{ID: "r", Kind: "volume", Name: "pgdata"}}}}}
	running, recovery := data, asked.Cut{Plan: &document.Plan{Recovery: &document.Recovery{}, Steps: data.Plan.Steps}}
	running.Running = true
	left := asked.Wish{Exclude: []string{"volume.pgdata"}}
	if !left.LeavesOut(data) || left.LeavesOut(running) || left.LeavesOut(recovery) || (asked.Wish{}).LeavesOut(data) || (asked.Wish{Exclude: []string{"volume.other"}}).LeavesOut(data) {
		t.Error("volume.pgdata is restored though it was left out, or a run is closed that is at work, is a recovery, or restores what is wanted")
	}
	if unwanted := left.Unwanted(recovery.Plan); !slices.Equal(unwanted, left.Exclude) {
		t.Errorf("a recovery leaves out %v", unwanted)
	}
}

// TestStackIsGoneOnWith: apply -only=stack.shop was cut after its secrets, and the same command is typed again. If it
// is taken for another restore, latest may be a backup that was made in between, which has the secrets of the stack
// and no service, and the swarm "already has all of it".
func TestStackIsGoneOnWith(t *testing.T) {
	const backup = "20260301T030000Z-bbbbbb"
	step := func(id int, kind document.Kind, risk document.Risk, of, name string) document.Step {
		return document.Step{ID: id, Kind: kind, Risk: risk, Objects: &document.ObjectsBack{Backup: backup, Kind: of, Objects: []document.ObjectBack{{Name: name, ID: name}}}}
	}
	made := []document.Step{step(1, document.CreateObjects, document.Safe, "secret", "shop_key"), step(2, document.CreateObjects, document.Safe, "service", "shop_web")}
	updated := []document.Step{made[0], step(2, document.UpdateService, document.Destructive, "service", "shop_web")}
	replaces := []document.Hazard{{Code: "RQ135", Step: 2}}
	for _, only := range []string{"stack.shop", "missing"} {
		for _, restore := range []string{backup, "latest"} {
			wanted := asked.Wish{Restore: restore, Only: []string{only}}
			flags := plan.AskedBy(wanted.Restore, wanted.Only, nil)
			if !wanted.Same(asked.Cut{Plan: &document.Plan{Asked: flags, Steps: made}}) {
				t.Errorf("-restore=%s -only=%s typed again is taken for another restore", restore, only)
			}
			for _, other := range []asked.Wish{{Restore: restore, Only: []string{"stack.blog"}}, {Restore: "20250101", Only: wanted.Only}, {Restore: restore, Only: wanted.Only, Exclude: []string{"service.shop_web"}}} {
				if other.Same(asked.Cut{Plan: &document.Plan{Asked: flags, Steps: made}}) {
					t.Errorf("%+v goes on with -restore=%s -only=%s", other, restore, only)
				}
			}
			if goes := wanted.Same(asked.Cut{Plan: &document.Plan{Asked: flags, Steps: updated, Hazards: replaces}}); goes != (restore == backup) {
				t.Errorf("-restore=%s -only=%s goes on with the change of a service: %v", restore, only, goes)
			}
		}
	}
}

// TestLatestIsNotAnOldBackup: somebody types apply -restore=OLD, sees that OLD is the wrong backup, and presses
// Ctrl-C before anything was replaced. Then he types -restore=latest with the code for it. The cut run of OLD
// passes for what he asks for, and the code approves it.
func TestLatestIsNotAnOldBackup(t *testing.T) {
	old := asked.Cut{Journal: apply.Journal{Tried: []int{1}}, Plan: &document.Plan{Hazards: []document.Hazard{{Code: "RQ135", Step: 2}}, Steps: []document.Step{
		{ID: 1, Kind: document.Quiesce, Risk: document.Interrupts, DataRestore: &document.DataRestore{ID: "r", Backup: "20250101T030000Z-aaaaaa", Services: []string{"db"}}},
		{ID: 2, Kind: document.RestoreVolume, Risk: document.Destructive, DataRestore: &document.DataRestore{ID: "r", Backup: "20250101T030000Z-aaaaaa", Kind: "volume", Name: "pgdata", Replace: true}}}}}
	wanted := asked.Wish{Restore: "latest", Only: []string{"volume.pgdata"}}
	if approved := apply.Check(old.Plan, "", apply.Approval{Codes: []string{"RQ135"}}) == nil; wanted.Same(old) && approved {
		t.Error("apply -restore=latest -approve=RQ135 goes on with the restore of a backup of 2025-01-01, for which the code was not typed")
	}
}

// TestOntoAnotherManagerIsAnotherRestore: a restore onto m1 was cut before it replaced anything, since m1 turned
// out to be broken. The same backup is asked for onto m2, with the codes for it.
func TestOntoAnotherManagerIsAnotherRestore(t *testing.T) {
	const backup = "20260301T030000Z-bbbbbb"
	onM1 := asked.Cut{Plan: &document.Plan{Recovery: &document.Recovery{ID: "r", Rung: document.RungRestore, Backup: backup, Node: "m1"}}}
	if (asked.Wish{Restore: backup, Onto: "m2"}).Same(onM1) {
		t.Error("apply -restore=ID -onto=m2 goes on with the restore onto m1")
	}
}

// TestWhatSchedulesHaveMadeIsNotWhatIsAskedFor: a run for three backups was cut. Finishing it finds one that a schedule has made
// since, makes one, and completes one whose data were read before.
func TestWhatSchedulesHaveMadeIsNotWhatIsAskedFor(t *testing.T) {
	typed := time.Date(2026, 3, 1, 18, 0, 0, 0, time.UTC)
	c := asked.Cut{Journal: apply.Journal{Intended: []int{3}}, Plan: &document.Plan{Steps: []document.Step{
		{ID: 1, Kind: document.Archive, Backup: "shop"}, {ID: 2, Kind: document.Archive, Backup: "state"}, {ID: 3, Kind: document.ArchiveData, Backup: "weekly"}, {ID: 4, Kind: document.Archive, Backup: "weekly"}}}}
	has := []state.Backup{{Backup: "shop", TakenAt: typed.Add(-time.Hour)}, {Backup: "state", TakenAt: typed.Add(time.Minute)}, {Backup: "weekly", TakenAt: typed.Add(time.Minute)}}
	if made := (asked.Wish{Backup: true}).BackedUpBy(c, has, typed); !slices.Equal(made, []string{"state"}) {
		t.Errorf("%v are taken for what apply -backup asks for; only state was read since", made)
	}
}
