//go:build slow

package repository

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/lock"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store/storetest"
)

// A copy that was cut anywhere is no backup, and is finished by copying again.
func TestEveryFaultWhileCopying(t *testing.T) {
	from, _ := newRepository(t)
	storedIn(t, from)
	everyFault(t, faultKinds, func(t *testing.T, f *faulty, to *Repository) {
		to.recipients = from.recipients
		_, err := to.Copy(ctx, from, testID, nil)
		to.store = f.Store
		b, found := to.GetBackup(ctx, testID)
		switch {
		case err == nil && (found != nil || b.Problem != nil):
			t.Fatalf("copied, and there is none: %v, %+v", found, b.Problem)
		case err != nil && found == nil && b.Problem != nil:
			t.Fatalf("a part of it counts as a backup: %+v", b.Problem)
		}
		if _, err := to.Copy(ctx, from, testID, nil); err != nil {
			t.Fatalf("again: %v", err)
		}
		if err := to.VerifyObjects(ctx, testID); err != nil {
			t.Fatal(err)
		}
	})
}

// Wherever storing fails there is no manifest, nothing partial counts as a
// backup, and trying again works.
func TestEveryFaultWhileStoring(t *testing.T) {
	t.Parallel()
	objects := map[string][]byte{"swarm.tar": storetest.Content(5, 200_000)}
	everyFault(t, faultKinds, func(t *testing.T, f *faulty, r *Repository) {
		err := tryStore(ctx, r, testID, objects)
		healthy := f.Store
		r.store = healthy
		if f.failed == "" {
			if err != nil {
				t.Fatal(err)
			}
			return
		}
		if err == nil {
			t.Fatalf("%s failed, and nobody noticed", f.failed)
		}
		if errors.Is(f.err, syscall.ENOSPC) != errors.Is(err, repoerr.ErrNoSpace) {
			t.Errorf("%s: the error is %v", f.failed, err)
		}
		left := storetest.Keys(t, healthy, "prod/")
		list, listErr := r.List(ctx)
		if len(list) == 1 && f.sticky && strings.Contains(err.Error(), "can't be removed either") {
			// The store died right after the manifest: a backup, and all of it.
			if err := r.VerifyObjects(ctx, testID); err != nil {
				t.Error(err)
			}
			return
		}
		if listErr != nil || len(list) > 0 {
			t.Fatalf("%s: listed %v, %v", f.failed, list, listErr)
		}
		if left != "" && !f.sticky {
			t.Errorf("%s: left %s", f.failed, left)
		}
		if err := r.RemoveIncomplete(ctx, testID); err != nil {
			t.Fatal(err)
		}
		if err := tryStore(ctx, r, testID, objects); err != nil {
			t.Fatalf("%s: trying again: %v", f.failed, err)
		}
		if got := readObject(t, r, testID, "swarm.tar"); !bytes.Equal(got, objects["swarm.tar"]) {
			t.Error("it comes back otherwise")
		}
	})
}

// Wherever taking the lock fails, nobody holds it afterwards, or its object
// goes stale; a second run never gets it beside the first.
func TestEveryFaultWhileLocking(t *testing.T) {
	t.Parallel()
	everyFault(t, faultKinds, func(t *testing.T, f *faulty, r *Repository) {
		h, err := r.Lock().Acquire(ctx, lock.Options{Run: "one"})
		r.store = f.Store
		if f.failed != "" && (err != nil || !f.late) { // a lost answer may be no loss
			if err == nil {
				t.Fatalf("%s failed, and nobody noticed", f.failed)
			}
			left := storetest.Keys(t, r.store, "prod/")
			if strings.Contains(left, ".json") && !f.sticky {
				t.Errorf("%s: left %s", f.failed, left)
			}
			if f.sticky {
				return
			}
			if h, err = r.Lock().Acquire(ctx, lock.Options{Run: "one"}); err != nil {
				t.Fatalf("%s: trying again: %v", f.failed, err)
			}
		}
		if err != nil {
			t.Fatal(err)
		}
		if other, err := r.Lock().Acquire(ctx, lock.Options{Run: "two"}); !errors.Is(err, repoerr.ErrLocked) {
			t.Fatalf("a second run: %v, %v", other, err)
		}
		if err := h.Release(ctx); err != nil && f.failed == "" {
			t.Fatal(err)
		}
	})
}

// A sweep that is cut goes on where it was, and never touches a backup.
func TestEveryFaultWhileSweeping(t *testing.T) {
	t.Parallel()
	everyFault(t, faultKinds[:2], func(t *testing.T, f *faulty, r *Repository) {
		healthy := f.Store
		r.store = healthy
		store1(t, r, testID, map[string][]byte{"swarm.tar": []byte("x")})
		for i := range 4 {
			id := fmt.Sprintf("20260301T04050%dZ-ffffff", i)
			w, err := r.Create(ctx, id)
			if err != nil {
				t.Fatal(err)
			}
			for _, name := range []string{"swarm.tar", "config.tar"} {
				if _, err := w.Put(ctx, name, strings.NewReader("y"), nil); err != nil {
					t.Fatal(err)
				}
			}
		}
		r.store = f
		later := time.Now().Add(48 * time.Hour)
		if _, err := r.Sweep(ctx, nil, time.Hour, later); (err == nil) != (f.failed == "") {
			t.Fatalf("%s: %v", f.failed, err)
		}
		r.store = healthy
		if _, err := r.Sweep(ctx, nil, time.Hour, later); err != nil {
			t.Fatal(err)
		}
		if err := r.VerifyObjects(ctx, testID); err != nil {
			t.Error(err)
		}
		if names, err := healthy.ListNames(ctx, "prod/"); err != nil || len(names) != 1 {
			t.Errorf("%v, %v", names, err)
		}
	})
}

// Whatever fails, the backup is as good as before.
func TestEveryFaultWhileRecording(t *testing.T) {
	t.Parallel()
	for _, kind := range faultKinds {
		for n := 1; ; n++ {
			r, _ := newRepository(t)
			if err := tryStore(ctx, r, testID, map[string][]byte{"swarm.tar": storetest.Content(5, 1000)}); err != nil {
				t.Fatal(err)
			}
			healthy := r.store
			f := &faulty{Store: r.store, fail: n, faultKind: kind}
			r.store = f
			err := r.RecordChecked(ctx, testID, "", true, openedAt)
			r.store = healthy
			if f.failed == "" {
				if err != nil || n < 4 {
					t.Errorf("after %d operations: %v", n, err)
				}
				break
			}
			b, unread := r.GetBackup(ctx, testID)
			if err == nil && (!strings.HasPrefix(f.failed, "remove "+checksPrefix) || !b.OpenedAt.Equal(openedAt)) { // a note that stays does no harm
				t.Errorf("%s failed, and nobody noticed", f.failed)
			}
			err = unread
			if err != nil || b.Problem != nil || r.VerifyObjects(ctx, testID) != nil {
				t.Errorf("%s: the backup is %+v, %v", f.failed, b, err)
			}
			if left := storetest.Keys(t, healthy, "prod/"); strings.Contains(left, "tmp") {
				t.Errorf("%s: left %s", f.failed, left)
			}
		}
	}
}

// Whatever fails, the backup is whole, and either pinned or not; an error never hides a pin that is off.
func TestEveryFaultWhilePinning(t *testing.T) {
	t.Parallel()
	for _, kind := range faultKinds {
		for _, pins := range []bool{true, false} {
			for n := 1; ; n++ {
				r, _ := newRepository(t)
				storedIn(t, r)
				act := func() error { return r.Pin(ctx, testID, upgrade) }
				if !pins {
					if err := act(); err != nil {
						t.Fatal(err)
					}
					act = func() error { return r.Unpin(ctx, testID) }
				}
				healthy := r.store
				f := &faulty{Store: r.store, fail: n, faultKind: kind}
				r.store = f
				err := act()
				r.store = healthy
				if have := pinIn(t, r) != nil; err == nil && have != pins {
					t.Errorf("%s failed, and nobody noticed: pinned is %v", f.failed, have)
				}
				if err := r.VerifyObjects(ctx, testID); err != nil {
					t.Errorf("%s: %v", f.failed, err)
				}
				if err := act(); err != nil || (pinIn(t, r) != nil) != pins {
					t.Errorf("after %s failed it can't be done again: %v", f.failed, err)
				}
				if f.failed == "" {
					break
				}
			}
		}
	}
}
