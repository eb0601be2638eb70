package apply_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// TestACutRestoreStaysOpenBesideABackup: a restore of data is cut once its services were scaled to
// 0, and nothing was replaced. A backup that is made from the same machine leaves it, for it needs an
// approval. requeen abandon then has to find it, and to let the services run again.
func TestACutRestoreStaysOpenBesideABackup(t *testing.T) {
	w := runtest.WithPlaces()
	w.Places["m2 directory.etc"].Holds = "older"
	q := runtest.Request(runtest.RestorePlan(w, true), t.TempDir())
	runtest.KillAfter(w, "Withheld")
	if _, _, killed := runtest.Start(w.Process(), q); !killed {
		t.Fatal("not cut")
	}
	w.Hook = nil
	w.Clock.Advance(2 * time.Minute)
	backup := runtest.Request(runtest.ThePlan(w), q.JournalRoot)
	backup.Digest = "sha256:" + strings.Repeat("cd", 32)
	if _, err, _ := runtest.Start(w.Process(), backup); err != nil {
		t.Fatal(err)
	}
	if open, err := apply.Unfinished(q.JournalRoot, applytest.ClusterName); err != nil || len(open) != 1 {
		t.Errorf("the journal of the cut restore is not open any more: %v, %v", open, err)
	}
	if err := apply.GiveUp(t.Context(), w.Process().Ports(), q); err != nil {
		t.Error(err)
	}
	if db := w.Apps["db"]; db.Scale != 2 || db.Waits != "" {
		t.Errorf("given up, and db is at %d, waiting for %q", db.Scale, db.Waits)
	}
}

// TestLabelsAreReplacedDuringABackup: a pipeline sets the labels of a service while its data are
// read, and leaves its scale alone, as Ansible's docker_swarm_service does without replicas, and
// docker service update --label-rm. The run took the tasks away, and has to bring them back, or to
// say that it did not.
func TestLabelsAreReplacedDuringABackup(t *testing.T) {
	w, p := runtest.WithData(nil)
	w.Hook = func(c applytest.Call) error {
		if c.Port == "StoreData" && c.Stage == applytest.After {
			w.Apps["db"].Recorded = ""
		}
		return nil
	}
	process := w.Process()
	_, err, _ := runtest.Start(process, runtest.Request(p, t.TempDir()))
	if wrong := w.AtScale(); len(wrong) > 0 {
		t.Errorf("the run ended with %v, and %v\n%s", err, wrong, runtest.Texts(process, ports.Note))
	}
	st := w.State()
	if at := st.Swarm.Service("db"); at.Replicas == 0 {
		t.Errorf("the next plan knows these as at rest: %v", plan.AtRest(st))
	}
}

// TestARestoreThatWasEndedWhileItUnpacked: unpacking an archive takes hours, and whoever sees that it
// is the wrong backup ends the run by a second Ctrl-C. The data are as they were: nothing has been
// replaced. A day later no apply, and no schedule, may replace them without being asked, and
// requeen abandon has to let the services run again.
func TestARestoreThatWasEndedWhileItUnpacked(t *testing.T) {
	ended := func() (*applytest.World, apply.Request) {
		w := runtest.WithPlaces()
		w.Places["m2 directory.etc"].Holds = "older"
		q := runtest.Request(runtest.RestorePlan(w, true), t.TempDir())
		runtest.KillAfter(w, "UnpackData")
		if _, _, killed := runtest.Start(w.Process(), q); !killed {
			t.Fatal("not cut")
		}
		w.Hook = nil
		if held := w.Places["m1 volume.pgdata"].Holds; held != "now" {
			t.Fatalf("the volume holds %q already", held)
		}
		w.Clock.Advance(24 * time.Hour)
		return w, q
	}
	t.Run("apply", func(t *testing.T) {
		w, q := ended()
		open, found, err := apply.Resume(q.JournalRoot, q.Plan.Cluster)
		if err != nil || !found {
			t.Fatal(found, err)
		}
		if q.Plan.Replaced(open.Intended) {
			t.Error("requeen apply and backup run take it for one that has replaced something, and ask nobody")
		}
		_, err, _ = runtest.Start(w.Process(), q)
		if held := w.Places["m1 volume.pgdata"].Holds; held != "now" {
			t.Errorf("a day after it was ended the restore has replaced the volume by %s (%v)", held, err)
		}
	})
	t.Run("abandon", func(t *testing.T) {
		w, q := ended()
		if err := apply.GiveUp(t.Context(), w.Process().Ports(), q); err != nil || w.Apps["db"].Scale == 0 {
			t.Errorf("db has the scale %d: %v", w.Apps["db"].Scale, err)
		}
	})
}

// TestLabelsAreReplacedDuringARestore: the same while data are unpacked. The swarm's own spec has
// the scale still, and the run forgets it at its end.
func TestLabelsAreReplacedDuringARestore(t *testing.T) {
	w := runtest.WithPlaces()
	w.Hook = func(c applytest.Call) error {
		if c.Port == "UnpackData" && c.Stage == applytest.After {
			w.Apps["db"].Recorded, w.Apps["db"].Waits = "", ""
		}
		return nil
	}
	_, err, _ := runtest.Start(w.Process(), runtest.Request(runtest.RestorePlan(w, true), t.TempDir()))
	if db := w.Apps["db"]; db.Scale != 2 {
		st := w.State()
		t.Errorf("the run ended with %v, and db is at %d; the next plan knows of %v and %v", err, db.Scale, st.Swarm.Restores, plan.AtRest(st))
	}
}

// TestACutReturnOfObjectsStaysOpen: secrets and services were being brought back when the run was cut, which
// said: run requeen apply to finish. A plan file that somebody else applies closes that run.
func TestACutReturnOfObjectsStaysOpen(t *testing.T) {
	w := applytest.New(3)
	q := runtest.Request(runtest.BringsBack(w), t.TempDir())
	cut := &runtest.Points{At: 22, Do: func() error { panic(runtest.Kill{}) }}
	if _, _, killed := runtest.Start(w.Process(), cut.Attach(w, q)); !killed {
		t.Fatal("not cut")
	}
	w.Hook = nil
	w.Clock.Advance(2 * time.Minute)
	if _, err, _ := runtest.Start(w.Process(), runtest.SecondRequest(runtest.ThePlan(w), q.JournalRoot)); err != nil {
		t.Fatal(err)
	}
	if _, found, err := apply.Resume(q.JournalRoot, q.Plan.Cluster); err != nil || !found {
		t.Errorf("there is nothing to finish any more, and back are only %v (%v)", w.Objects.Made, err)
	}
}

// TestARunThatEndsWhileItIsLookedAt: a restore was at work when another process listed the runs, and is
// interrupted before that one opens its journal. That it was at work approves nothing then.
func TestARunThatEndsWhileItIsLookedAt(t *testing.T) {
	w := runtest.WithPlaces()
	w.Places["m2 directory.etc"].Holds = "older"
	q := runtest.Request(runtest.RestorePlan(w, true), t.TempDir())
	runtest.KillAfter(w, "Withheld")
	if _, _, killed := runtest.Start(w.Process(), q); !killed {
		t.Fatal("not cut")
	}
	w.Hook = nil
	for i, s := range q.Plan.Steps {
		if s.Kind == document.RestoreVolume {
			q.Plan.Steps[i].Risk = document.Destructive
		}
	}
	q.Approval = apply.Approval{Typed: true, AtWork: true}
	_, err, _ := runtest.Start(w.Process(), q)
	var missing *apply.NotApprovedError
	if held := w.Places["m1 volume.pgdata"].Holds; !errors.As(err, &missing) || held != "now" {
		t.Errorf("the volume holds %q: %v", held, err)
	}
}

// emptyPlace is a world in which the volume of db is lost with its disk, and the approved plan that restores
// it beside data that are there.
func emptyPlace(t *testing.T) (*applytest.World, apply.Request) {
	t.Helper()
	w := runtest.WithPlaces()
	w.Places["m1 volume.pgdata"].Holds = ""
	w.Places["m2 directory.etc"].Holds = "older"
	q := runtest.Request(runtest.RestorePlan(w, true), t.TempDir())
	for i, s := range q.Plan.Steps {
		if s.Kind != document.RestoreVolume {
			continue
		}
		q.Plan.Steps[i].DataRestore.Gone = s.Node == "m1"
		if s.Node == "m2" {
			q.Plan.Steps[i].Risk = document.Destructive
		}
	}
	q.Approval = apply.Approval{Typed: true}
	return w, q
}

// TestNobodyIsStartedOnNothing: a restore is cut while it unpacks a volume that was lost. It has replaced
// nothing, and still its services have nothing to run on: an engine would make an empty volume, and the
// database a new cluster in it. requeen abandon does that, and by itself so does requeen apply once the
// plan's hour is over, or once another restore is asked for.
func TestNobodyIsStartedOnNothing(t *testing.T) {
	w, q := emptyPlace(t)
	runtest.KillAfter(w, "UnpackData")
	if _, _, killed := runtest.Start(w.Process(), q); !killed {
		t.Fatal("not cut")
	}
	w.Hook = nil
	w.Clock.Advance(2 * time.Hour)
	open, found, err := apply.Resume(q.JournalRoot, q.Plan.Cluster)
	if err != nil || !found {
		t.Fatal(found, err)
	}
	changes, err := apply.Outdated(t.Context(), w.Process().Ports(), q)
	t.Logf("taken for one that has replaced something: %v; changes by which requeen apply gives it up: %v (%v)", q.Plan.Replaced(open.Intended), changes, err)
	err = apply.GiveUp(t.Context(), w.Process().Ports(), q)
	if db, place := w.Apps["db"], w.Places["m1 volume.pgdata"]; db.Scale > 0 && place.Holds == "" {
		t.Errorf("db runs with %d tasks, and its volume is empty (%v)", db.Scale, err)
	}
}

// TestAnInterruptedRestoreStaysOpenBesideABackup: one Ctrl-C ends a restore before it has replaced
// anything, its services run again, and the run says: run requeen apply again, it goes on from here. The
// nightly backup comes first, and closes its journal as finished.
func TestAnInterruptedRestoreStaysOpenBesideABackup(t *testing.T) {
	w := runtest.WithPlaces()
	w.Places["m2 directory.etc"].Holds = "older"
	q := runtest.Request(runtest.RestorePlan(w, true), t.TempDir())
	interrupt := make(chan struct{})
	q.Interrupt = interrupt
	w.Hook = func(c applytest.Call) error {
		if c.Port == "Withheld" && c.Stage == applytest.After {
			w.Hook = nil
			close(interrupt)
		}
		return nil
	}
	_, said, _ := runtest.Start(w.Process(), q)
	if _, found, err := apply.Resume(q.JournalRoot, q.Plan.Cluster); err != nil || !found {
		t.Fatalf("interrupted: %v, %v, %v", said, found, err)
	}
	w.Clock.Advance(2 * time.Minute)
	if _, err, _ := runtest.Start(w.Process(), runtest.SecondRequest(runtest.ThePlan(w), q.JournalRoot)); err != nil {
		t.Fatal(err)
	}
	if _, found, err := apply.Resume(q.JournalRoot, q.Plan.Cluster); err != nil || !found {
		t.Errorf("the run said %q, and there is nothing to go on with any more (%v)", said, err)
	}
}

// TestGivingUpSeesWhatAColleagueHasReplaced: a restore is cut while it unpacks. A colleague goes on with it
// from another machine, and is cut himself once the first of two places has its data of the backup. The
// journal here knows nothing of that: given up here, the services run on one half of the backup and one half
// of what was there.
func TestGivingUpSeesWhatAColleagueHasReplaced(t *testing.T) {
	w := runtest.WithPlaces()
	w.Places["m2 directory.etc"].Holds = "older"
	q := runtest.Request(runtest.RestorePlan(w, true), t.TempDir())
	runtest.KillAfter(w, "UnpackData")
	if _, _, killed := runtest.Start(w.Process(), q); !killed {
		t.Fatal("not cut")
	}
	w.Hook = nil
	w.Clock.Advance(2 * time.Minute)
	p := runtest.RestorePlan(w, true) // the same restore, by what the swarm says of it
	other := runtest.SecondRequest(p, t.TempDir())
	runtest.KillAfter(w, "RestoreData")
	if _, err, killed := runtest.Start(w.Process(), other); !killed {
		t.Fatal("the colleague was not cut", err)
	}
	w.Hook = nil
	w.Clock.Advance(2 * time.Minute)
	err := apply.GiveUp(t.Context(), w.Process().Ports(), q)
	data, etc := w.Places["m1 volume.pgdata"].Holds, w.Places["m2 directory.etc"].Holds
	if w.Apps["db"].Scale > 0 && w.Apps["proxy"].Scale > 0 && data != "now" && etc == "older" {
		t.Errorf("the services run, with pgdata of backup %s and etc as it was (%v)", data, err)
	}
}

// TestOtherObjectsOfTheSameBackupFinishNothing: secrets and a service were being brought back when the run was
// cut. A plan file that brings one other network out of the same backup closes it as finished.
func TestOtherObjectsOfTheSameBackupFinishNothing(t *testing.T) {
	w := applytest.New(3)
	q := runtest.Request(runtest.BringsBack(w), t.TempDir())
	cut := &runtest.Points{At: 22, Do: func() error { panic(runtest.Kill{}) }}
	if _, _, killed := runtest.Start(w.Process(), cut.Attach(w, q)); !killed {
		t.Fatal("not cut")
	}
	w.Hook = nil
	w.Clock.Advance(2 * time.Minute)
	other := runtest.BringsBack(w)
	other.Steps = other.Steps[:1]
	other.Steps[0].Objects.Objects = []document.ObjectBack{{Name: "frontend", ID: "n2"}}
	if _, err, _ := runtest.Start(w.Process(), runtest.SecondRequest(other, q.JournalRoot)); err != nil {
		t.Fatal(err)
	}
	if _, found, err := apply.Resume(q.JournalRoot, q.Plan.Cluster); err != nil || !found {
		t.Errorf("there is nothing to finish any more, and back are only %v (%v)", w.Objects.Made, err)
	}
}

// TestNobodyIsStartedOnNothingThatIsOutOfSight: a volume was lost with its disk, and its restore is cut while it
// unpacks. Its host is away for a moment when the run is given up, as requeen apply does by itself once the plan's
// hour is over. The plan knows that nothing was in the place: the database starts on an empty volume when the
// host is back.
func TestNobodyIsStartedOnNothingThatIsOutOfSight(t *testing.T) {
	w, q := emptyPlace(t)
	runtest.KillAfter(w, "UnpackData")
	if _, _, killed := runtest.Start(w.Process(), q); !killed {
		t.Fatal("not cut")
	}
	w.Hook = nil
	w.Clock.Advance(2 * time.Minute)
	w.Crash("m1")
	w.Clock.Advance(2 * time.Minute)
	err := apply.GiveUp(t.Context(), w.Process().Ports(), q)
	if db, place := w.Apps["db"], w.Places["m1 volume.pgdata"]; db.Scale > 0 && place.Holds == "" {
		t.Errorf("db is to have %d tasks, and its volume is empty (%v)", db.Scale, err)
	}
}

// TestNobodyIsStartedOnWhatWasLostSince: the data were there when the restore was planned. It is cut, and then the
// disk is lost: the host is back with an empty one.
func TestNobodyIsStartedOnWhatWasLostSince(t *testing.T) {
	w := runtest.WithPlaces()
	w.Places["m2 directory.etc"].Holds = "older"
	q := runtest.Request(runtest.RestorePlan(w, true), t.TempDir())
	runtest.KillAfter(w, "Withheld")
	if _, _, killed := runtest.Start(w.Process(), q); !killed {
		t.Fatal("not cut")
	}
	w.Hook = nil
	w.Clock.Advance(2 * time.Minute)
	w.Places["m1 volume.pgdata"].Holds = ""
	err := apply.GiveUp(t.Context(), w.Process().Ports(), q)
	if db := w.Apps["db"]; db.Scale > 0 {
		t.Errorf("db is to have %d tasks, and its volume is empty (%v)", db.Scale, err)
	}
}

// copiedInto is a repository into which a colleague's run copies for hours. That run knows the cluster's lock, and
// has given it back.
type copiedInto struct{ ports.Archive }

func (copiedInto) Lock(_ context.Context, name, _ string, _ uint64) (ports.Lock, error) {
	return nil, &ports.HeldError{Repository: name, Lock: state.Lock{Number: 7, Owner: "colleague@desk 1", Run: "sha256:copy", Cluster: true}}
}

// TestACopyKeepsNoServiceDown: a restore was cut with its services down, and has replaced nothing. To give it up
// needs nothing of a repository, and has to wait until a colleague's upload there is at its end.
func TestACopyKeepsNoServiceDown(t *testing.T) {
	w := runtest.WithPlaces()
	w.Places["m2 directory.etc"].Holds = "older"
	q := runtest.Request(runtest.RestorePlan(w, true), t.TempDir())
	runtest.KillAfter(w, "Withheld")
	if _, _, killed := runtest.Start(w.Process(), q); !killed {
		t.Fatal("not cut")
	}
	w.Hook = nil
	w.Clock.Advance(2 * time.Minute)
	ports := w.Process().Ports()
	ports.Archive = copiedInto{ports.Archive}
	if err := apply.GiveUp(t.Context(), ports, q); w.Apps["db"].Scale == 0 {
		t.Errorf("db stays down: %v", err)
	}
}

// TestAScaleThatIsForgottenWhileTasksEnd: the tasks of a service take minutes to end, and a pipeline updates it
// twice meanwhile without its labels (after one update the engine still knows the spec before). The run takes the
// tasks away once more, and remembers 0 from then on.
func TestAScaleThatIsForgottenWhileTasksEnd(t *testing.T) {
	w, p := runtest.WithData(nil)
	runtest.Once(w, "ServiceQuiesced", applytest.Before, func() { w.Apps["db"].Recorded = "" })
	process := w.Process()
	_, err, _ := runtest.Start(process, runtest.Request(p, t.TempDir()))
	if db := w.Apps["db"]; db.Scale != 3 {
		t.Errorf("the run ended with %v, and db has the scale %d, and had 3; the next plan knows of %+v\n%s", err, db.Scale, w.State().Swarm.Services, runtest.Texts(process, ports.Note))
	}
}

// TestAScaleThatACutRunForgets: the same once the run was killed. Its journal does not have the scale.
func TestAScaleThatACutRunForgets(t *testing.T) {
	w, p := runtest.WithData(nil)
	q := runtest.Request(p, t.TempDir())
	runtest.KillAfter(w, "StoreData")
	if _, _, killed := runtest.Start(w.Process(), q); !killed {
		t.Fatal("not cut")
	}
	w.Hook = nil
	w.Clock.Advance(5 * time.Minute)
	w.Apps["db"].Recorded = ""
	_, err, _ := runtest.Start(w.Process(), q)
	if db := w.Apps["db"]; db.Scale != 3 {
		t.Errorf("the run was finished with %v, and db has the scale %d, and had 3", err, db.Scale)
	}
}
