package repository

import (
	"context"
	"errors"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/lock"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/store/storetest"
)

// fullStore has no room for anything new until enough was removed.
type fullStore struct {
	store.Store
	lacks   int // removals that make room
	removed []string
	roomy   func() // called when there is room for the first time
}

func (s *fullStore) Remove(ctx context.Context, key string) error {
	s.removed = append(s.removed, key[strings.LastIndex(key, "/")+1:])
	err := s.Store.Remove(ctx, key)
	if s.lacks--; s.lacks == 0 && s.roomy != nil {
		s.roomy()
	}
	return err
}

func (s *fullStore) Create(ctx context.Context, key string) (store.Writer, error) {
	if s.lacks > 0 {
		return nil, syscall.ENOSPC
	}
	return s.Store.Create(ctx, key)
}

func (s *fullStore) CreateOnce(ctx context.Context, key string, data []byte) error {
	if s.lacks > 0 {
		return syscall.ENOSPC
	}
	return s.Store.CreateOnce(ctx, key, data)
}

// TestRemoveWithoutRoom: a backup goes from a full repository, and the lock is held as soon as there is
// room for one, so that no other run takes it meanwhile.
func TestRemoveWithoutRoom(t *testing.T) {
	for lacks := 1; lacks <= 4; lacks++ {
		r, _ := newRepository(t)
		store1(t, r, testID, map[string][]byte{"swarm.tar": []byte("x"), "config.tar": []byte("y")})
		full := &fullStore{Store: r.store, lacks: lacks}
		r.store = full
		if _, err := r.Lock().Acquire(ctx, lock.Options{}); !errors.Is(err, repoerr.ErrNoSpace) {
			t.Fatalf("a lock was to be had: %v", err)
		}
		if err := r.RemoveWithoutRoom(ctx, testID, lock.Options{Run: "removal"}); err != nil {
			t.Fatalf("room after %d: %v", lacks, err)
		}
		if names, err := r.store.ListNames(ctx, "prod/"); err != nil || slices.Contains(names, testID) {
			t.Errorf("room after %d: left %v, %v", lacks, names, err)
		}
		held, err := r.Lock().ReadLock(ctx)
		if locks := storetest.Keys(t, r.store, "prod/lock/"); err != nil || held != nil || (locks != "") != (lacks < 3) { // a manifest and two archives
			t.Errorf("room after %d: locks %s, %v", lacks, locks, err)
		}
	}
}

// TestRemoveWithoutRoomBeaten: another run takes the lock once there is room. Nothing more goes then.
func TestRemoveWithoutRoomBeaten(t *testing.T) {
	r, _ := newRepository(t)
	store1(t, r, testID, map[string][]byte{"swarm.tar": []byte("x"), "config.tar": []byte("y")})
	other := *r
	full := &fullStore{Store: r.store, lacks: 1}
	full.roomy = func() {
		held, err := other.Lock().Acquire(ctx, lock.Options{Owner: "bob@ci pid 7", HeartbeatEvery: 10 * time.Millisecond})
		if err != nil {
			t.Error(err)
			return
		}
		t.Cleanup(func() { _ = held.Release(ctx) })
	}
	r.store = full
	err := r.RemoveWithoutRoom(ctx, testID, lock.Options{})
	if !errors.Is(err, repoerr.ErrLocked) || !strings.Contains(err.Error(), "bob@ci pid 7") {
		t.Errorf("it says %v", err)
	}
	if !slices.Equal(full.removed, []string{layout.ManifestName}) {
		t.Errorf("removed %q", full.removed)
	}
}
