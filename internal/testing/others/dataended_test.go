package others

import (
	"errors"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/plan/document"
)

// TestARestoreThatWasEndedStaysEnded: a restore was cut when it came to its data, and somebody lets
// the services run on what is there, by the plan that he was told to make, or by their labels. No
// later requeen apply on the first machine puts the old data back, or fails over them.
func TestARestoreThatWasEndedStaysEnded(t *testing.T) {
	root := journalRoot(t)
	ways := map[string]func(*scene, *user) error{
		"a plan": func(_ *scene, u *user) error {
			_, err := u.applyFile(wish{exclude: []string{"volume.pgdata", "directory.etc"}})
			return err
		},
		"a plan elsewhere": func(s *scene, _ *user) error {
			_, err := s.user("colleague").apply(wish{exclude: []string{"volume.pgdata", "directory.etc"}})
			return err
		},
		"their labels": func(s *scene, _ *user) error {
			for _, a := range s.w.Apps {
				a.Waits = ""
			}
			return nil
		},
	}
	for _, name := range []string{"data", "rollback"} {
		k := works[slices.IndexFunc(works, func(k work) bool { return k.name == name })]
		for way, end := range ways {
			s := k.scene(t, filepath.Join(root, name, way))
			called := s.w.Hook
			s.w.Hook = func(c applytest.Call) error {
				if c.Port == "UnpackData" && c.Stage == applytest.Before {
					panic(cut{})
				}
				return called(c)
			}
			u := s.user("operator")
			if _, err := u.apply(k.wish); !errors.Is(err, errCut) {
				t.Fatalf("%s was not cut: %v", name, err)
			}
			s.w.Hook = called
			s.w.Clock.Advance(10 * time.Minute)
			if err := end(s, u); err != nil {
				t.Errorf("%s, ended by %s: %v", name, way, err)
			}
			for range 2 {
				s.w.Clock.Advance(25 * time.Hour)
				if _, err := u.apply(wish{}); err != nil {
					t.Errorf("%s, ended by %s; later: %v", name, way, err)
				}
			}
			if a, holds := s.w.Apps["db"], s.w.Places[database].Holds; a.Scale != 1 || a.Waits != "" || holds != "rows" {
				t.Errorf("%s, ended by %s: the database is %+v, and %q is in its place", name, way, a, holds)
			}
		}
	}
}

// TestARestoreThatEndedIsNotBegunAnew: a restore was cut, and so was the run by which somebody lets its
// services run on what is there. The next requeen apply finishes that run, which ends the restore
// too, and does not begin the restore from its start.
func TestARestoreThatEndedIsNotBegunAnew(t *testing.T) {
	k := works[slices.IndexFunc(works, func(k work) bool { return k.name == "data" })]
	s := k.scene(t, journalRoot(t))
	s.cfg.Backup("state").MaxAge = 90 * 24 * time.Hour // so that no plan has other steps
	called, u := s.w.Hook, s.user("operator")
	cutAt := func(port string, run func(wish) (*document.Plan, error), asked wish) {
		t.Helper()
		s.w.Hook = func(c applytest.Call) error {
			if c.Port == port && c.Stage == applytest.Before {
				panic(cut{})
			}
			return called(c)
		}
		if _, err := run(asked); !errors.Is(err, errCut) {
			t.Fatalf("not cut at %s: %v", port, err)
		}
		s.w.Hook = called
		s.w.Clock.Advance(10 * time.Minute)
	}
	cutAt("UnpackData", u.apply, k.wish)
	cutAt("Released", u.applyFile, wish{exclude: []string{"volume.pgdata", "directory.etc"}})
	if _, err := u.apply(wish{}); err != nil {
		t.Error(err)
	}
	if a, holds := s.w.Apps["db"], s.w.Places[database].Holds; a.Scale != 1 || a.Waits != "" || holds != "rows" {
		t.Errorf("the database is %+v, and %q is in its place", a, holds)
	}
}

// TestLeavingDataOutKeepsNoOldToken: a restore was cut before it had made the join tokens anew, and its journal
// is closed, as requeen apply -exclude does.
func TestLeavingDataOutKeepsNoOldToken(t *testing.T) {
	k := works[slices.IndexFunc(works, func(k work) bool { return k.name == "rollback" })]
	s := k.scene(t, journalRoot(t))
	called, made := s.w.Hook, 0
	s.w.Hook = func(c applytest.Call) error {
		if c.Port == "RotateJoinTokens" && c.Stage == applytest.Before {
			panic(cut{})
		}
		return called(c)
	}
	u := s.user("operator")
	if _, err := u.apply(k.wish); !errors.Is(err, errCut) {
		t.Fatalf("it was not cut: %v", err)
	}
	s.w.Hook = func(c applytest.Call) error {
		if c.Port == "RotateJoinTokens" && c.Stage == applytest.After {
			made++
		}
		return called(c)
	}
	s.w.Clock.Advance(10 * time.Minute)
	runs, err := u.cutRuns()
	if err != nil || len(runs) != 1 {
		t.Fatalf("%d runs, %v", len(runs), err)
	}
	err = u.close(runs[0])
	for range 2 {
		_, again := u.apply(wish{exclude: []string{"volume.pgdata", "directory.etc"}})
		err = errors.Join(err, again)
	}
	if err != nil || made == 0 {
		t.Errorf("the join tokens of the backup's time are valid: %v", err)
	}
}
