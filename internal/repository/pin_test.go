package repository

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/store/storetest"
	"github.com/requeen/requeen/internal/state"
)

var upgrade = state.Pin{At: openedAt, Reason: "before the upgrade"}

func pinIn(t *testing.T, r *Repository) *state.Pin {
	t.Helper()
	list, err := r.List(ctx)
	if err != nil || len(list) != 1 || list[0].Problem != nil {
		t.Fatalf("%+v, %v", list, err)
	}
	return list[0].Pinned
}

func TestPin(t *testing.T) {
	t.Parallel()
	r, root := newRepository(t)
	if err := r.Pin(ctx, testID, upgrade); !errors.Is(err, repoerr.ErrNotFound) {
		t.Errorf("a backup that is not there was pinned: %v", err)
	}
	b := storedIn(t, r)
	before := strings.Join(tree(t, root), "\n")
	if pinIn(t, r) != nil {
		t.Error("a new backup is pinned")
	}
	for _, pin := range []state.Pin{upgrade, {At: openedAt, Reason: "another reason"}} {
		if err := r.Pin(ctx, testID, pin); err != nil {
			t.Fatal(err)
		}
		if have := pinIn(t, r); have == nil || *have != pin {
			t.Errorf("the pin is %+v, not %+v", have, pin)
		}
	}
	if err := r.RecordChecked(ctx, testID, "", true, openedAt); err != nil || pinIn(t, r) == nil {
		t.Errorf("a check takes the pin off: %v", err)
	}
	for range 2 {
		if err := r.Unpin(ctx, testID); err != nil || pinIn(t, r) != nil {
			t.Errorf("it is still pinned: %v", err)
		}
	}
	if after := strings.Join(tree(t, root), "\n"); after != before {
		t.Errorf("before it was pinned:\n%s\nafterwards:\n%s", before, after)
	}
	if err := r.Pin(ctx, testID, upgrade); err != nil {
		t.Fatal(err)
	}
	if err := r.Remove(ctx, b.ID); err != nil || storetest.Keys(t, r.store, "prod/"+testID+"/") != "" {
		t.Errorf("the pin outlives its backup: %v", err)
	}
}

// A pin counts by its name: one that can't be read keeps the backup.
func TestPinThatCantBeRead(t *testing.T) {
	t.Parallel()
	r, _ := newRepository(t)
	storedIn(t, r)
	if err := r.store.CreateOnce(ctx, r.backupFileKey(testID, pinPrefix+openedAt.Format(checksTime)), []byte("{")); err != nil {
		t.Fatal(err)
	}
	if pin := pinIn(t, r); pin == nil || !pin.At.Equal(openedAt) {
		t.Errorf("%+v", pin)
	}
}

// Where a storage lets nobody remove an object the newest word counts, also that of a clock behind.
func TestPinOfWhatIsRetained(t *testing.T) {
	a, b, f := retainedRuns(t)
	storedIn(t, a)
	for range 3 {
		if err := a.Pin(ctx, testID, upgrade); err != nil || pinIn(t, b) == nil {
			t.Fatalf("it is not pinned: %v", err)
		}
		f.Now = f.Now.Add(-time.Minute)
		if err := b.Unpin(ctx, testID); err != nil || pinIn(t, a) != nil {
			t.Fatalf("it is still pinned: %v", err)
		}
	}
}

func TestCopyIsPinnedToo(t *testing.T) {
	t.Parallel()
	from, _ := newRepository(t)
	storedIn(t, from)
	to, _ := beside(t, from, func(*Options) {})
	for _, pinned := range []bool{false, true} { // and one that was there before its pin
		if pinned {
			if err := from.Pin(ctx, testID, upgrade); err != nil {
				t.Fatal(err)
			}
		}
		b, err := to.Copy(ctx, from, testID, nil)
		if err != nil || (b.Pinned != nil) != pinned || (pinIn(t, to) != nil) != pinned {
			t.Errorf("pinned: %v, the copy is %+v, %v", pinned, b.Pinned, err)
		}
	}
}

// unconditional refuses conditional writes, as Backblaze does.
type unconditional struct{ store.Store }

func (unconditional) CreateOnce(context.Context, string, []byte) error {
	return repoerr.ErrNoConditionalWrites
}

func TestPinWithoutConditionalWrites(t *testing.T) {
	t.Parallel()
	r, _ := newRepository(t)
	storedIn(t, r)
	r.store = unconditional{r.store}
	if err := r.Pin(ctx, testID, upgrade); err != nil || pinIn(t, r) == nil {
		t.Fatalf("it is not pinned: %v", err)
	}
	if err := r.Unpin(ctx, testID); err != nil || pinIn(t, r) != nil {
		t.Errorf("it is still pinned: %v", err)
	}
}
