package others

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/testing/applytest"
)

func kindOf(name string) work {
	return works[slices.IndexFunc(works, func(k work) bool { return k.name == name })]
}

// clustersMade counts the new clusters that are made from now on.
func (s *scene) clustersMade() *int {
	called, n := s.w.Hook, 0
	s.w.Hook = func(c applytest.Call) error {
		if c.Port == "Force" && c.Stage == applytest.After {
			n++
		}
		return called(c)
	}
	return &n
}

// TestAnotherManagerIsTakenForABrokenOne: apply -restore=latest has set the state of m1 and m2 aside,
// and fails on m3, whose disk is broken. The same with -onto=m2 does not try m3 again, and brings the
// swarm back.
func TestAnotherManagerIsTakenForABrokenOne(t *testing.T) {
	k := kindOf("rollback")
	s := k.scene(t, journalRoot(t))
	s.act = func() {}
	s.fails("Swap", "m3", "input/output error")
	u := s.user("operator")
	if _, err := u.apply(k.wish); err == nil || u.look().Swarm != nil {
		t.Fatalf("the restore did not fail with the swarm down: %v", err)
	}
	s.w.Clock.Advance(3 * time.Minute)
	if _, err := u.apply(wish{restore: "latest", onto: "m2"}); err != nil || u.look().Swarm == nil {
		t.Errorf("apply -restore=latest -onto=m2 ends with %v, and the swarm is up: %v\n    %s", err, u.look().Swarm != nil, s.story())
	}
}

// TestASwarmIsRolledBackOnce: a restore of the whole swarm was cut once it had begun to replace it, and
// its command is typed again with one word more, which leaves the database out. The cut run is finished
// without the database, and that is all.
func TestASwarmIsRolledBackOnce(t *testing.T) {
	for name, c := range map[string]struct {
		work  string
		again wish
		holds string
	}{
		"with -exclude=volume.pgdata":           {"rollback", wish{restore: "latest", exclude: []string{"volume.pgdata"}}, "rows"},
		"with -only=swarm":                      {"rollback", wish{restore: "latest", only: []string{"swarm"}}, "rows"},
		"a recovery that plain apply had begun": {"restore", wish{restore: "latest"}, "20260227T030000Z-00000a"},
	} {
		t.Run(name, func(t *testing.T) {
			k := kindOf(c.work)
			s := k.scene(t, journalRoot(t))
			u := s.interrupted(t, "Swap", k.wish)
			made := s.clustersMade()
			_, err := u.apply(c.again)
			if holds := s.w.Places[database].Holds; err != nil || *made != 1 || holds != c.holds {
				t.Errorf("the swarm was made anew %d times, and the database holds %q, not %q: %v\n    %s", *made, holds, c.holds, err, s.story())
			}
		})
	}
}

// TestARestoreOfHoursIsDoneOnce: the second of two volumes takes 90 minutes to unpack, and the laptop
// is closed before it is in its place. The same command means the same restore, however old the
// journal's last line is: the services have waited all the time.
func TestARestoreOfHoursIsDoneOnce(t *testing.T) {
	k := kindOf("data")
	s := k.scene(t, journalRoot(t))
	called, unpacked := s.w.Hook, 0
	s.w.Hook = func(c applytest.Call) error {
		if c.Port == "UnpackData" && c.Stage == applytest.After {
			if unpacked++; unpacked == 2 {
				s.w.Clock.Advance(90 * time.Minute)
				panic(cut{})
			}
		}
		return called(c)
	}
	u := s.user("operator")
	if _, err := u.apply(k.wish); !errors.Is(err, errCut) {
		t.Fatalf("not cut: %v", err)
	}
	s.w.Hook = called
	s.w.Clock.Advance(time.Minute)
	if _, err := u.apply(k.wish); err != nil {
		t.Fatal(err)
	}
	if asides := s.w.Places[database].Asides; len(asides) != 1 {
		t.Errorf("the database was replaced %d times, and set aside are %q\n    %s", len(asides), asides, s.story())
	}
}

// TestNoRestoreIsLeftHalfDone: a restore of two places was cut between them, and somebody takes the
// whole swarm back to a backup that has no data. The new swarm does not know of the cut restore, so
// that this is finished before.
func TestNoRestoreIsLeftHalfDone(t *testing.T) {
	k := kindOf("data")
	s := k.scene(t, journalRoot(t))
	u := s.interrupted(t, "RestoreData", k.wish)
	const withoutData = "20260101T000000Z-000002"
	if _, err := u.apply(wish{restore: withoutData}); err != nil {
		t.Fatal(err)
	}
	if _, err := u.apply(wish{}); err != nil {
		t.Fatal(err)
	}
	if a, b := s.w.Places[database].Holds, s.w.Places[settings].Holds; a != b {
		t.Errorf("one place holds %q, the other %q, and no plan finds that\n    %s", a, b, s.story())
	}
}

// TestAnotherManagerIsTakenOnceTheFirstDoesNotStart: apply has put the backup's state on m3, whose Docker does not start any
// more. The swarm is down. apply -restore=latest -onto=m2 says what to do with m3, and then brings the swarm back on m2.
func TestAnotherManagerIsTakenOnceTheFirstDoesNotStart(t *testing.T) {
	for _, kind := range []string{"restore", "rollback"} {
		t.Run(kind, func(t *testing.T) {
			k := kindOf(kind)
			s := k.scene(t, journalRoot(t))
			s.act = func() {}
			s.fails("Lift", "m3", "dockerd: input/output error")
			u := s.user("operator")
			if _, err := u.apply(k.wish); err == nil || u.look().Swarm != nil {
				t.Fatalf("the restore did not fail with the swarm down: %v", err)
			}
			s.w.Clock.Advance(3 * time.Minute)
			onM2 := wish{restore: "latest", onto: "m2"}
			p, err := u.apply(onM2)
			if err != nil || len(p.Unmet) == 0 || !strings.Contains(p.Unmet[0].Remedy, "switch m3 off instead, and restore on another manager: requeen plan -restore=latest -onto=m2") {
				t.Fatalf("it does not say what to do: %v, %+v", err, p)
			}
			s.w.Crash("m3")
			if _, err := u.apply(onM2); err != nil || u.look().Swarm == nil {
				t.Errorf("m1 and m2 are well, and the swarm stays down: %v\n    %s", err, s.story())
			}
		})
	}
}

// TestALivingSwarmIsNotRolledBackForAVolume: somebody wants his database back, forgets -only, reads
// that managers are stopped, and presses Ctrl-C. Of 5 managers one is set aside and one held: the swarm
// lives. With -only=volume.pgdata it keeps its managers.
func TestALivingSwarmIsNotRolledBackForAVolume(t *testing.T) {
	for name, again := range map[string]wish{
		"with -only=volume.pgdata": {restore: "latest", only: []string{"volume.pgdata"}},
		"with -exclude=swarm":      {restore: "latest", exclude: []string{"swarm"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSceneOf(t, journalRoot(t), 5)
			s.past(2)
			u := s.interrupted(t, "Fence", wish{restore: "latest"})
			if list, err := u.cutRuns(); err != nil || len(list) != 1 || !list[0].p.Stands(u.look()) {
				t.Fatalf("the swarm does not stand: %v", err)
			}
			made := s.clustersMade()
			if _, err := u.apply(again); err != nil || *made != 0 {
				t.Errorf("a volume is asked for, and the swarm was replaced %d times: %v", *made, err)
			}
		})
	}
}

// TestASwarmIsRolledBackOnceWhileItsDataAreUnpacked: the restore of a whole swarm has brought it back,
// and unpacks the database, which was well. Somebody presses Ctrl-C, and types the same with
// -exclude=volume.pgdata. The database stays as it is, and the swarm is not replaced again.
func TestASwarmIsRolledBackOnceWhileItsDataAreUnpacked(t *testing.T) {
	for _, kind := range []string{"rollback", "restore"} {
		t.Run(kind, func(t *testing.T) {
			k := kindOf(kind)
			s := k.scene(t, journalRoot(t))
			u := s.interrupted(t, "UnpackData", k.wish)
			had, made := s.w.Places[database].Holds, s.clustersMade()
			_, err := u.apply(wish{restore: "latest", exclude: []string{"volume.pgdata"}})
			if holds := s.w.Places[database].Holds; err != nil || *made != 0 || holds != had {
				t.Errorf("the restored swarm was replaced again %d times, and the database holds %q, not %q: %v", *made, holds, had, err)
			}
		})
	}
}

// TestADatabaseThatIsNotAskedForIsNotReplaced: as above, with -only=swarm. Nothing of the database was
// touched yet, and it stays as it is.
func TestADatabaseThatIsNotAskedForIsNotReplaced(t *testing.T) {
	k := kindOf("rollback")
	s := k.scene(t, journalRoot(t))
	u := s.interrupted(t, "UnpackData", k.wish)
	_, err := u.apply(wish{restore: "latest", only: []string{"swarm"}})
	if holds := s.w.Places[database].Holds; err != nil || holds != "rows" {
		t.Errorf("apply -restore=latest -only=swarm ends with %v, and the database holds %q", err, holds)
	}
}

// TestNoApplicationStaysDownForTheWrongVolume: somebody restores pgdata, sees that he has named the
// wrong part, and presses Ctrl-C while it is unpacked. He restores the right one, and db runs again as
// well.
func TestNoApplicationStaysDownForTheWrongVolume(t *testing.T) {
	s := newScene(t, journalRoot(t))
	s.past(3)
	u := s.interrupted(t, "UnpackData", wish{restore: "latest", only: []string{"volume.pgdata"}})
	p, err := u.apply(wish{restore: "latest", only: []string{"directory.etc"}})
	if err == nil && len(p.Unmet) == 0 && s.w.Apps["db"].Scale == 0 {
		t.Errorf("the restore of directory.etc ends well, and db is down\n    %s", s.story())
	}
}

// TestWhatWasLeftOutStaysLeftOut: a rollback fails, since Docker does not start on m3. It is tried with
// -exclude=volume.pgdata, and fails again. Once m3 is mended, requeen apply finishes it, and still
// leaves the database as it is.
func TestWhatWasLeftOutStaysLeftOut(t *testing.T) {
	k := kindOf("rollback")
	s := k.scene(t, journalRoot(t))
	s.act = func() {}
	mend := s.fails("Lift", "m3", "no space left on device")
	u := s.user("operator")
	for _, typed := range []wish{k.wish, {exclude: []string{"volume.pgdata"}}} {
		if _, err := u.apply(typed); err == nil || !strings.Contains(err.Error(), "continue: requeen apply)") {
			t.Fatalf("it does not say how to go on: %v", err)
		}
		s.w.Clock.Advance(3 * time.Minute)
	}
	mend()
	_, err := u.apply(wish{})
	if holds := s.w.Places[database].Holds; err != nil || holds != "rows" {
		t.Errorf("it was left out, and requeen apply ends with %v, and the database holds %q", err, holds)
	}
}

// TestWhatAColleagueHasFinishedIsNotDoneAgain: the laptop loses its network in the middle of a restore,
// and a colleague finishes it. Ten minutes later the same command is typed on the laptop: there is
// nothing left to restore.
func TestWhatAColleagueHasFinishedIsNotDoneAgain(t *testing.T) {
	for _, kind := range []string{"rollback", "data"} {
		t.Run(kind, func(t *testing.T) {
			k := kindOf(kind)
			s := k.scene(t, journalRoot(t))
			u := s.interrupted(t, "RestoreData", k.wish)
			if _, err := s.user("colleague").apply(wish{}); err != nil || len(s.w.AtScale()) > 0 {
				t.Fatalf("the colleague has not finished it: %v %v", err, s.w.AtScale())
			}
			s.w.Clock.Advance(10 * time.Minute)
			made := s.clustersMade()
			_, err := u.apply(k.wish)
			if asides := s.w.Places[database].Asides; err != nil || *made != 0 || len(asides) != 1 {
				t.Errorf("the swarm was replaced %d times more, and the database %d times in all: %v", *made, len(asides), err)
			}
		})
	}
}

// TestWhatIsAskedForAgainIsRestored: a restore fails, since Docker does not start on m3. It is tried
// with -exclude=volume.pgdata, and fails again. Once m3 is mended, the first command restores all that
// it names, the database too.
func TestWhatIsAskedForAgainIsRestored(t *testing.T) {
	for _, kind := range []string{"rollback", "restore"} {
		t.Run(kind, func(t *testing.T) {
			k := kindOf(kind)
			s := k.scene(t, journalRoot(t))
			s.act = func() {}
			mend := s.fails("Lift", "m3", "no space left on device")
			u, whole := s.user("operator"), wish{restore: "latest"}
			for _, typed := range []wish{whole, {restore: "latest", exclude: []string{"volume.pgdata"}}} {
				if _, err := u.apply(typed); err == nil || !strings.Contains(err.Error(), "continue: requeen apply)") {
					t.Fatalf("it does not say how to go on: %v", err)
				}
				s.w.Clock.Advance(3 * time.Minute)
			}
			mend()
			_, err := u.apply(whole)
			if holds := s.w.Places[database].Holds; err != nil || holds != "20260227T030000Z-00000a" {
				t.Errorf("apply -restore=latest ends with %v, and the database holds %q\n    %s", err, holds, s.story())
			}
		})
	}
}

// TestNobodyGoesHomeWithHisApplicationsDown: the laptop loses its network while a whole swarm is
// restored, as Docker starts on the first manager. A colleague types requeen apply, whose plan can't
// know that services wait for data. The run fails, and says what to type.
func TestNobodyGoesHomeWithHisApplicationsDown(t *testing.T) {
	k := kindOf("rollback")
	s := k.scene(t, journalRoot(t))
	s.cutAt("Lift")
	if _, err := s.user("operator").apply(k.wish); !errors.Is(err, errCut) {
		t.Fatalf("not cut: %v", err)
	}
	s.w.Clock.Advance(3 * time.Minute)
	colleague := s.user("colleague")
	if _, err := colleague.apply(wish{}); err == nil || !strings.Contains(err.Error(), "had one: requeen apply") {
		t.Fatalf("requeen apply ends with %v, and %s\n    %s", err, strings.Join(s.w.AtScale(), "; "), s.story())
	}
	if _, err := colleague.apply(wish{}); err != nil || len(s.w.AtScale()) > 0 {
		t.Errorf("the next one ends with %v, and %s\n    %s", err, strings.Join(s.w.AtScale(), "; "), s.story())
	}
}

// TestNoApplicationRunsOnHalfOfItsRestore: db keeps its rows in pgdata and its files in /etc/app, and
// the connection breaks once the first is restored. Somebody goes on with his next application:
// -only=volume.wiki. That leaves nothing out of the cut restore: db gets its files, too.
func TestNoApplicationRunsOnHalfOfItsRestore(t *testing.T) {
	const wiki = "w1 volume.wiki"
	s := newScene(t, journalRoot(t))
	other := s.cfg.Backups[1].Data[0]
	other.Name, other.Volume, other.Quiesce = "wiki", "wiki", []string{"proxy"}
	data := append(s.cfg.Backups[1].Data[:2:2], other)
	data[1].Quiesce = []string{"db"}
	s.cfg.Backups[1].Data = data
	s.w.Places[wiki] = &applytest.Place{Holds: "pages"}
	s.w.Apps["proxy"].Uses = wiki
	s.past(3)
	s.w.AddBackupOf("offsite", "state", s.w.Clock.Now().Format("20060102T150405Z")+"-00000b", database, settings, wiki)
	s.w.Clock.Advance(time.Hour)
	u := s.interrupted(t, "RestoreData", wish{restore: "latest", only: []string{"volume.pgdata", "directory.etc"}})
	_, err := u.apply(wish{restore: "latest", only: []string{"volume.wiki"}})
	if a, b := s.w.Places[database].Holds, s.w.Places[settings].Holds; a != b && s.w.Apps["db"].Scale > 0 {
		t.Errorf("apply ends with %v, and db runs on %q and %q\n    %s", err, a, b, s.story())
	}
}

// TestNoApplicationRunsOnAnEmptyDirectory: all disks are lost. apply -restore=latest has brought the
// swarm back and unpacks the database, when the connection breaks. Somebody asks for what is missing
// most: -only=volume.pgdata. The directory of proxy comes back all the same.
func TestNoApplicationRunsOnAnEmptyDirectory(t *testing.T) {
	s := kindOf("restore").scene(t, journalRoot(t))
	s.w.Places[settings].Holds = ""
	u := s.interrupted(t, "FillTogether", wish{restore: "latest"})
	_, err := u.apply(wish{restore: "latest", only: []string{"volume.pgdata"}})
	if s.w.Places[settings].Holds == "" && s.w.Apps["proxy"].Scale > 0 {
		t.Errorf("apply ends with %v, and proxy runs on nothing\n    %s", err, s.story())
	}
}

// TestWhatOnlyLeavesOutIsNotReplacedByTheWrongBackup: the whole swarm is being taken back to the newest
// backup, when somebody sees that an older one is the right one, and that the database is well. With
// -restore=OLDER -only=swarm no backup replaces the database.
func TestWhatOnlyLeavesOutIsNotReplacedByTheWrongBackup(t *testing.T) {
	for _, port := range []string{"Swap", "UnpackData"} {
		t.Run(port, func(t *testing.T) {
			s := newScene(t, journalRoot(t))
			s.past(3)
			s.cutAt(port)
			older := s.w.Backups("offsite")[1]
			u := s.user("operator")
			if _, err := u.apply(wish{restore: "latest"}); !errors.Is(err, errCut) {
				t.Fatalf("not cut: %v", err)
			}
			s.w.Clock.Advance(3 * time.Minute)
			_, err := u.apply(wish{restore: older, only: []string{"swarm"}})
			if holds := s.w.Places[database].Holds; holds != "rows" {
				t.Errorf("apply -restore=%s -only=swarm ends with %v, and the database holds %q\n    %s", older, err, holds, s.story())
			}
		})
	}
}
