package lock

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/store/storetest"
)

type versionCounter struct {
	store.Store
	versions map[string]int
}

func (c versionCounter) Create(ctx context.Context, key string) (store.Writer, error) {
	c.versions[key]++
	return c.Store.Create(ctx, key)
}

func TestALongRunMakesFewVersionsOfEachKey(t *testing.T) {
	a, b, _ := twoRuns(t)
	versions := map[string]int{}
	a.store = versionCounter{a.store, versions}
	h := acquire(t, a, Options{HeartbeatEvery: time.Hour})
	var before Sight
	for beat := range 2*beatsPerNumber + 5 {
		if err := h.beat(ctx); err != nil {
			t.Fatal(err)
		}
		seen, err := b.Sight(ctx, before)
		if err != nil || seen.content == before.content {
			t.Fatalf("heartbeat %d does not show: %v", beat, err)
		}
		before = seen
	}
	for key, n := range versions {
		if n > 500 {
			t.Errorf("%s has %d versions", key, n)
		}
	}
	if held, err := b.ReadLock(ctx); err != nil || held.Number != h.Number() {
		t.Errorf("the lock is %+v: %v", held, err)
	}
	if err, left := h.Release(ctx), storetest.Keys(t, b.store, "prod/"); err != nil || left != "prod/lock/000003.released" {
		t.Errorf("left: %s: %v", left, err)
	}
}

func TestALockOfGarbageBecomesStale(t *testing.T) {
	a, _, _ := twoRuns(t)
	for _, suffix := range []string{lockSuffix, heartbeatSuffix} {
		if err := store.WriteAll(ctx, a.store, a.lockKey(1, suffix), make([]byte, store.MaxMetadataObjectBytes+1)); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := a.Acquire(ctx, Options{}); !errors.Is(err, repoerr.ErrLocked) {
		t.Errorf("at once: %v", err)
	}
	if err := acquire(t, a, Options{FindDead: true}).Release(ctx); err != nil {
		t.Error(err)
	}
}
