package backup_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// A repository goes away right before a backup is copied into it, and stays away; the run
// fails there, or is cut. Its journal is closed, at the next try at the latest: else no
// backup would be made any more, in no repository, until that one is back.
func TestNoBackupWaitsForACopy(t *testing.T) {
	for how, cut := range map[string]bool{"fails": false, "is cut": true} {
		t.Run(how, func(t *testing.T) {
			w, planned := runtest.TwoPlaces(t)
			q := runtest.Request(planned(), t.TempDir())
			w.Hook = func(c applytest.Call) error {
				if c.Port == "Copy.objects" && c.Stage == applytest.Before {
					w.SetAway("nas", "it is not mounted")
					if cut {
						panic(runtest.Kill{})
					}
				}
				return nil
			}
			_, err, killed := runtest.Start(w.Process(), q)
			if killed != cut || !cut && err == nil {
				t.Fatalf("killed %v: %v", killed, err)
			}
			w.Hook = nil
			if cut {
				_, err, _ := runtest.Start(w.Process(), q)
				var stale *apply.StaleError
				if !errors.As(err, &stale) || !stale.Closed {
					t.Errorf("the next try: %v", err)
				}
			}
			if open, err := apply.Unfinished(q.JournalRoot, q.Plan.Cluster); err != nil || len(open) > 0 {
				t.Errorf("unfinished is %v, %v", open, err)
			}
			w.SetAway("nas", "")
			if have := runtest.StepWords(planned()); have != "copy nas" {
				t.Errorf("then planned is %s", have)
			}
		})
	}
}

// A copy takes longer than systemd lets the run of a schedule take, and is cut there. The run of the
// next night does not begin with that copy, which would be cut again: it makes the backup that is due.
func TestNoBackupWaitsForACopyThatTakesTooLong(t *testing.T) {
	w, planned := runtest.TwoPlaces(t)
	q := runtest.Request(planned(), t.TempDir())
	runtest.Once(w, "Copy.objects", applytest.Before, func() { panic(runtest.Kill{}) })
	if _, _, killed := runtest.Start(w.Process(), q); !killed {
		t.Fatal("nothing was copied")
	}
	w.Clock.Advance(24 * time.Hour)
	_, err, _ := runtest.Start(w.Process(), q)
	var stale *apply.StaleError
	if !errors.As(err, &stale) || !stale.Closed || len(w.Backups("nas")) > 0 {
		t.Errorf("the copy is begun anew: %v; in the second repository are %v", err, w.Backups("nas"))
	}
	if open, err := apply.Unfinished(q.JournalRoot, q.Plan.Cluster); err != nil || len(open) > 0 {
		t.Errorf("unfinished is %v, %v", open, err)
	}
	if have := runtest.StepWords(planned()); !strings.HasPrefix(have, "stop ") || !strings.HasSuffix(have, ", copy nas") {
		t.Errorf("then planned is %s", have)
	}
}

// A repository that only gets copies is away for a while, as when its server is restarted, while
// a backup is stored in the other one. It is made all the same, and copied once the repository
// is back.
func TestABackupGoesOnWhileACopysPlaceIsAway(t *testing.T) {
	for _, port := range []string{"Store.fetch", "Store.store", "Store.manifest"} {
		for _, back := range []bool{true, false} {
			w, planned := runtest.TwoPlaces(t)
			runtest.Once(w, port, applytest.Before, func() {
				w.SetAway("nas", "it is being restarted")
				w.Clock.Advance(2 * time.Minute)
				if w.State(); back {
					w.SetAway("nas", "")
				}
			})
			q := runtest.Request(planned(), t.TempDir())
			_, err, _ := runtest.Start(w.Process(), q)
			if (err == nil) != back || !back && !strings.Contains(err.Error(), `stays in repository "offsite"`) || len(w.Backups("offsite")) != 1 {
				t.Errorf("away at %s, back %v: %v; in the first are %v", port, back, err, w.Backups("offsite"))
			}
			if open, _ := apply.Unfinished(q.JournalRoot, q.Plan.Cluster); len(open) > 0 {
				t.Errorf("away at %s, back %v: the run is open", port, back)
			}
			if back {
				runtest.ExpectBoth(t, w)
				runtest.MustEnd(t, w, 2)
			}
		}
	}
}

// A copy takes hours. Other backups are stored meanwhile in the repository that it is taken from,
// also where this run is still to remove old ones there: it does that where nobody is at work then,
// else the next plan does.
func TestACopyKeepsNobodyFromWhereItIsTaken(t *testing.T) {
	for _, busy := range []bool{false, true} {
		w, ids := days(5)
		w.AddRepository("nas")
		for _, id := range ids { // a backup that one of its repositories lacks is copied first
			w.AddBackup("nas", "state", id)
		}
		cfg := runtest.Config(w)
		cfg.Repositories = append(cfg.Repositories, schema.Repository{Name: "nas", URL: "file:///nas", Plaintext: true})
		cfg.Backups[0].Copies, cfg.Backups[0].Keep = []string{"offsite", "nas"}, &schema.Keep{Last: 3}
		p, err := plan.Build(plan.Input{Config: cfg, State: w.State(), Now: w.Clock.Now(), Backup: true})
		if err != nil {
			t.Fatal(err)
		}
		runtest.Once(w, "Copy.objects", applytest.Before, func() {
			for _, r := range w.State().Repositories {
				if (r.Lock != nil) != (r.Name == "nas") {
					t.Errorf("while the backup is copied into nas, the lock of %s is %+v", r.Name, r.Lock)
				}
			}
			if busy {
				w.Seize("offsite", "sha256:other")
			}
		})
		if _, err, _ := runtest.Start(w.Process(), runtest.Request(p, t.TempDir())); err != nil {
			t.Errorf("%s: %v", runtest.StepWords(p), err)
		}
		want := 3
		if busy {
			want = 6
		}
		if have := w.Backups("offsite"); len(have) != want {
			t.Errorf("another run is at work in offsite %v: it holds %v", busy, have)
		}
	}
}

// Two backups have the same two repositories. While one of them is copied into the second, the
// other is made all the same. It is copied there once the first is done, or with the next plan.
func TestABackupIsMadeWhileAnotherIsCopied(t *testing.T) {
	for _, takes := range []time.Duration{20 * time.Minute, 5 * time.Hour} {
		w, planned := runtest.TwoPlaces(t)
		lock, err := w.Process().Lock(t.Context(), "nas", "sha256:other", 0) // the cluster's is given back
		if err != nil {
			t.Fatal(err)
		}
		began := w.Clock.Now()
		w.Hook = func(c applytest.Call) error {
			if c.Port == "Lock" && c.Stage == applytest.Before && w.Clock.Now().Sub(began) > takes {
				w.Hook = nil
				return lock.Release(t.Context())
			}
			return nil
		}
		_, err, _ = runtest.Start(w.Process(), runtest.Request(planned(), t.TempDir()))
		if takes < time.Hour {
			if err != nil {
				t.Error(err)
			}
			runtest.ExpectBoth(t, w)
			continue
		}
		var held *ports.HeldError
		if err == nil || errors.As(err, &held) || !strings.Contains(err.Error(), `could not be copied to repository "nas"`) || len(w.Backups("offsite")) != 1 {
			t.Errorf("%v; in the first are %v", err, w.Backups("offsite"))
		}
		w.Hook = nil
		if err := lock.Release(t.Context()); err != nil {
			t.Fatal(err)
		}
		q := runtest.Request(planned(), t.TempDir())
		if have := runtest.StepWords(q.Plan); have != "copy nas" {
			t.Errorf("then planned is %s", have)
		}
		if _, err, _ := runtest.Start(w.Process(), q); err != nil {
			t.Error(err)
		}
		runtest.ExpectBoth(t, w)
	}
}
