package others

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/plan/document"
)

// cutAt ends the first run once it has made a call.
func (s *scene) cutAt(port string) {
	called, done := s.w.Hook, false
	s.act = func() {}
	s.w.Hook = func(c applytest.Call) error {
		if c.Port == port && c.Stage == applytest.After && !done {
			done = true
			panic(cut{})
		}
		return called(c)
	}
}

// interrupted gives an operator whose command was ended at a call, three minutes ago.
func (s *scene) interrupted(t *testing.T, port string, w wish) *user {
	t.Helper()
	s.cutAt(port)
	u := s.user("operator")
	if _, err := u.apply(w); !errors.Is(err, errCut) {
		t.Fatalf("not cut: %v", err)
	}
	s.w.Clock.Advance(3 * time.Minute)
	return u
}

// fails has a call fail on a node until that is mended.
func (s *scene) fails(port, node, why string) (mend func()) {
	called, broken := s.w.Hook, true
	s.w.Hook = func(c applytest.Call) error {
		if c.Port == port && c.Node == node && c.Stage == applytest.Before && broken {
			return errors.New(why)
		}
		return called(c)
	}
	return func() { broken = false }
}

// TestLatestIsFromBeforeTheCommand: somebody makes a backup before an upgrade, sees that the database is broken, and
// presses Ctrl-C. He types apply -restore=latest -only=volume.pgdata. The backup is finished first, out of the broken
// database, and is the latest then: the database is restored to what is broken.
func TestLatestIsFromBeforeTheCommand(t *testing.T) {
	s := newScene(t, journalRoot(t))
	s.past(3)
	s.cutAt("QuiesceService")
	good := newestOf(s.w, "offsite", "state")
	u := s.user("operator")
	if _, err := u.apply(wish{}); !errors.Is(err, errCut) {
		t.Fatalf("not cut: %v", err)
	}
	s.w.Clock.Advance(3 * time.Minute)
	s.w.Places[database].Holds = "broken"
	p, err := u.apply(wish{restore: "latest", only: []string{"volume.pgdata"}})
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range p.Steps {
		if r := step.DataRestore; r != nil && r.Backup[:15] != good.UTC().Format("20060102T150405Z")[:15] {
			t.Fatalf("restored from backup %s, which was made after the command was typed; it was to be that of %s\n    %s", r.Backup, good, s.story())
		}
	}
	if s.w.Places[database].Holds == "broken" {
		t.Errorf("nothing is restored\n    %s", s.story())
	}
}

// TestTheSameBackupTypedAgainIsMadeOnce: apply -backup is interrupted at its first backup, and typed again out of the
// shell's history. The run is finished, and then every backup is made once more: each application goes down twice.
func TestTheSameBackupTypedAgainIsMadeOnce(t *testing.T) {
	s := newScene(t, journalRoot(t))
	s.past(3)
	u := s.interrupted(t, "QuiesceService", wish{backup: true})
	if _, err := u.apply(wish{backup: true}); err != nil || s.w.Stops() != len(s.cfg.Backups) {
		t.Errorf("for %d backups managers were stopped %d times (%v)\n    %s", len(s.cfg.Backups), s.w.Stops(), err, s.story())
	}
}

// TestNoPruneBeforeTheRestoreOfWhatItRemoves: the backups since Wednesday hold a broken database. A run was interrupted
// that was to remove older ones at its end. Whoever types apply -restore=ID for the last good one has that run finished
// first, and with it the backup removed that he has just asked for.
func TestNoPruneBeforeTheRestoreOfWhatItRemoves(t *testing.T) {
	const good = "20260225T030000Z-00000a"
	k := works[slices.IndexFunc(works, func(k work) bool { return k.name == "copies" })]
	s := k.scene(t, journalRoot(t))
	s.cutAt("QuiesceService")
	u := s.user("operator")
	if _, err := u.apply(k.wish); !errors.Is(err, errCut) {
		t.Fatalf("not cut: %v", err)
	}
	if !slices.Contains(s.w.Backups("offsite"), good) {
		t.Fatalf("there is no such backup: %v", s.w.Backups("offsite"))
	}
	s.w.Clock.Advance(3 * time.Minute)
	_, err := u.apply(wish{restore: good, only: []string{"volume.pgdata"}})
	if holds := s.w.Places[database].Holds; err != nil || holds != good {
		t.Errorf("the database holds %q, and offsite %v: %v\n    %s", holds, s.w.Backups("offsite"), err, s.story())
	}
}

// TestABackupTypedAgainHoldsWhatWasWrittenSince: apply -backup is interrupted once the database is read. 50 minutes later
// somebody types it again, right before an upgrade. The old run is finished with the data of 50 minutes ago, and "3 backups
// are fresh". If the upgrade fails, what was written since is in no backup.
func TestABackupTypedAgainHoldsWhatWasWrittenSince(t *testing.T) {
	s := newScene(t, journalRoot(t))
	s.past(3)
	s.cutAt("ResumeService")
	u := s.user("operator")
	if _, err := u.apply(wish{backup: true}); !errors.Is(err, errCut) {
		t.Fatalf("not cut: %v", err)
	}
	s.w.Clock.Advance(50 * time.Minute)
	typed := s.w.Clock.Now()
	if _, err := u.apply(wish{backup: true}); err != nil {
		t.Fatal(err)
	}
	var read time.Time
	for _, b := range s.w.Kept()["nas"] {
		for _, d := range b.Data {
			if d.TakenAt.After(read) {
				read = d.TakenAt
			}
		}
	}
	if typed.Sub(read) > 10*time.Minute {
		t.Errorf("apply -backup at %s ends well, and the newest copy of the database in nas is of %s\n    %s", typed.Format("15:04"), read.Format("15:04"), s.story())
	}
}

// TestNobodyStaysDownAfterARestore: a backup is reading what proxy writes, proxy is at 0, and the machine that makes it is
// restarted. The database turns out to be broken, and somebody restores it: there, from his own machine, or by a plan that he
// has read. The restore does not finish the backup, and has to give proxy its tasks back all the same.
func TestNobodyStaysDownAfterARestore(t *testing.T) {
	asked := wish{restore: "latest", only: []string{"volume.pgdata"}}
	for name, restore := range map[string]func(s *scene, m3 *user) (*document.Plan, error){
		"on the same machine":  func(_ *scene, m3 *user) (*document.Plan, error) { return m3.apply(asked) },
		"from another machine": func(s *scene, _ *user) (*document.Plan, error) { return s.user("operator").apply(asked) },
		"by a reviewed plan":   func(_ *scene, m3 *user) (*document.Plan, error) { return m3.applyFile(asked) },
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t, journalRoot(t))
			s.past(3)
			s.act = func() {}
			called, done := s.w.Hook, false
			s.w.Hook = func(c applytest.Call) error {
				if !done && s.w.Apps["proxy"].Scale == 0 {
					done = true
					panic(cut{})
				}
				return called(c)
			}
			m3 := s.user("m3")
			if _, err := m3.apply(wish{}); !errors.Is(err, errCut) {
				t.Fatalf("not cut: %v", err)
			}
			s.w.Clock.Advance(3 * time.Minute)
			if _, err := restore(s, m3); err != nil {
				t.Fatal(err)
			}
			for _, wrong := range s.w.AtScale() {
				t.Errorf("the restore ended well, and %s\n    %s", wrong, s.story())
			}
		})
	}
}

// TestABackupOfThisMorningIsNotTheOneThatIsAskedFor: apply -backup is interrupted before it has read
// anything, and the schedules make their backups an hour later. In the evening somebody types apply
// -backup right before an upgrade. He gets backups of the evening.
func TestABackupOfThisMorningIsNotTheOneThatIsAskedFor(t *testing.T) {
	s := newScene(t, journalRoot(t))
	s.past(3)
	s.cutAt("QuiesceService")
	u := s.user("operator")
	if _, err := u.apply(wish{backup: true}); !errors.Is(err, errCut) {
		t.Fatalf("not cut: %v", err)
	}
	s.w.Clock.Advance(time.Hour)
	for _, b := range s.cfg.Backups {
		if err := s.user("schedule").backup(b.Name); err != nil {
			t.Fatal(err)
		}
	}
	s.w.Clock.Advance(8 * time.Hour)
	typed := s.w.Clock.Now()
	if _, err := u.apply(wish{backup: true}); err != nil {
		t.Fatal(err)
	}
	for _, b := range s.cfg.Backups {
		if newest := newestOf(s.w, b.Repository, b.Name); newest.Before(typed) {
			t.Errorf("apply -backup at %s ends well, and the newest backup %s is of %s\n    %s", typed.Format("15:04"), b.Name, newest.Format("15:04"), s.story())
		}
	}
}

// TestARestoreOfWeeksAgoIsNotTheOneThatIsAskedFor: a database was restored, and the laptop closed once
// its service had been let go. Two weeks later the database is broken again, and the same command is
// typed, out of the shell's history. It restores the newest backup.
func TestARestoreOfWeeksAgoIsNotTheOneThatIsAskedFor(t *testing.T) {
	k := works[slices.IndexFunc(works, func(k work) bool { return k.name == "data" })]
	s := k.scene(t, journalRoot(t))
	s.cutAt("Release")
	u := s.user("operator")
	if _, err := u.apply(k.wish); !errors.Is(err, errCut) {
		t.Fatalf("not cut: %v", err)
	}
	for range 14 {
		s.w.Clock.Advance(24 * time.Hour)
		for _, b := range s.cfg.Backups {
			if err := s.user("schedule").backup(b.Name); err != nil {
				t.Fatal(err)
			}
		}
	}
	good := newestOf(s.w, "offsite", "state")
	s.w.Places[database].Holds = "broken"
	_, err := u.apply(k.wish)
	if holds := s.w.Places[database].Holds; holds == "broken" || holds[:8] != good.UTC().Format("20060102") {
		t.Errorf("apply -restore=latest ends with %v, and the database holds %q; the newest backup is of %s\n    %s", err, holds, good, s.story())
	}
}

// TestWhatIsExcludedIsNotReplaced: a rollback of the whole swarm is interrupted while its managers are
// exchanged, since somebody sees that the database, which is well, comes back too. With requeen apply
// -exclude=volume.pgdata it stays as it is.
func TestWhatIsExcludedIsNotReplaced(t *testing.T) {
	k := works[slices.IndexFunc(works, func(k work) bool { return k.name == "rollback" })]
	for _, port := range []string{"Fence", "Swap"} {
		t.Run(port, func(t *testing.T) {
			s := k.scene(t, journalRoot(t))
			u := s.interrupted(t, port, k.wish)
			if sw := u.look().Swarm; sw != nil && len(sw.Restores) > 0 {
				t.Fatal("the swarm says already what its services wait for: TestDataAreLeftOutOfACutRecovery is of that")
			}
			_, err := u.apply(wish{exclude: []string{"volume.pgdata"}})
			if holds := s.w.Places[database].Holds; holds != "rows" {
				t.Errorf("apply -exclude=volume.pgdata ends with %v, and the database holds %q\n    %s", err, holds, s.story())
			}
		})
	}
}

// TestAWrongBackupIsNotUnpackedToItsEnd: somebody restores two volumes, sees after the first that he
// has chosen the wrong backup, and presses Ctrl-C. He types the right one, for the same volumes. No
// more of the wrong one is unpacked, and no application starts on it.
func TestAWrongBackupIsNotUnpackedToItsEnd(t *testing.T) {
	k := works[slices.IndexFunc(works, func(k work) bool { return k.name == "data" })]
	s := k.scene(t, journalRoot(t))
	u := s.interrupted(t, "RestoreData", k.wish)
	right := s.w.Backups("offsite")[1]
	called, unpacked, wrong := s.w.Hook, 0, ""
	s.w.Hook = func(c applytest.Call) error {
		if c.Stage == applytest.Before && c.Port == "UnpackData" {
			unpacked++
		}
		if holds := s.w.Places[database].Holds; c.Stage == applytest.After && s.w.Apps["db"].Scale > 0 && holds != right {
			wrong = holds
		}
		return called(c)
	}
	_, err := u.apply(wish{restore: right, only: k.wish.only})
	if holds := s.w.Places[database].Holds; err != nil || holds != right {
		t.Fatalf("the database holds %q: %v", holds, err)
	}
	if unpacked > 2 || wrong != "" {
		t.Errorf("apply -restore=%s unpacks %d archives for two volumes, and db runs on %q in between\n    %s", right, unpacked, wrong, s.story())
	}
}

// TestTheSameRestoreTypedAgainRestoresOnce: a restore of data was cut once it had unpacked, and the
// same command is typed again, out of the shell's history. The cut run is finished, and the services do
// not go down a second time for the same backup.
func TestTheSameRestoreTypedAgainRestoresOnce(t *testing.T) {
	k := works[slices.IndexFunc(works, func(k work) bool { return k.name == "data" })]
	s := k.scene(t, journalRoot(t))
	called := s.w.Hook
	s.w.Hook = func(c applytest.Call) error {
		if c.Port == "UnpackData" && c.Stage == applytest.After {
			panic(cut{})
		}
		return called(c)
	}
	u := s.user("operator")
	if _, err := u.apply(k.wish); !errors.Is(err, errCut) {
		t.Fatalf("not cut: %v", err)
	}
	s.w.Hook = called
	s.w.Clock.Advance(10 * time.Minute)
	if _, err := u.apply(k.wish); err != nil {
		t.Fatal(err)
	}
	if asides := s.w.Places[database].Asides; len(asides) != 1 {
		t.Errorf("typed %+v again, and set aside are %q:", k.wish, asides)
		for _, line := range s.log {
			t.Log(line)
		}
	}
}
