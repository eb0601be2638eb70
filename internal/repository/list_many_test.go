package repository

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/repository/store"
)

// slow lets nobody read a manifest before enough are being read.
type slow struct {
	store.Store
	mu      sync.Mutex
	waiting int
	enough  chan struct{}
}

func (s *slow) Open(ctx context.Context, key string) (io.ReadCloser, error) {
	s.mu.Lock()
	if s.waiting++; s.waiting == store.MaxConcurrentReads {
		close(s.enough)
	}
	s.mu.Unlock()
	select {
	case <-s.enough:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	return s.Store.Open(ctx, key)
}

// A repository of thousands of backups is listed before an observation gives it up:
// what each manifest waits for the others wait for at the same time.
func TestManifestsAreReadSideBySide(t *testing.T) {
	t.Parallel()
	r, _ := newRepository(t)
	storeMany(t, r, store.MaxConcurrentReads+3)
	r.store = &slow{Store: r.store, enough: make(chan struct{})}
	call, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	list, err := r.List(call)
	if err != nil || len(list) != store.MaxConcurrentReads+3 {
		t.Fatalf("%d are listed (%v)", len(list), err)
	}
	for i := 1; i < len(list); i++ {
		if list[i].Problem != nil || !list[i-1].TakenAt.After(list[i].TakenAt) {
			t.Errorf("%s follows %s: %+v", list[i].ID, list[i-1].ID, list[i].Problem)
		}
	}
}

// storeMany makes backups, a second apart.
func storeMany(t *testing.T, r *Repository, n int) {
	t.Helper()
	for i := range n {
		id := fmt.Sprintf("20260301T0310%02dZ-0a1b2c", i)
		w, err := r.Create(ctx, id)
		if err == nil {
			_, err = w.Put(ctx, "swarm.tar", strings.NewReader("x"), nil)
		}
		m := manifest()
		m.TakenAt = taken.Add(time.Duration(i) * time.Second)
		if err == nil {
			err = w.Commit(ctx, m)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// tired is a store that gives no object before a key in time.
type tired struct {
	store.Store
	first string
}

func (s *tired) Open(ctx context.Context, key string) (io.ReadCloser, error) {
	if key < s.first {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return s.Store.Open(ctx, key)
}

// A storage that is too slow for all that it holds gives the newest backups: whether one is
// due is known, and the others are neither damaged nor gone.
func TestTheNewestManifestsAreReadFirst(t *testing.T) {
	r, _ := newRepository(t)
	storeMany(t, r, 2*store.MaxConcurrentReads)
	newest := "20260301T031014Z-0a1b2c"
	r.store = &tired{Store: r.store, first: r.backupKeyPrefix(newest)}
	call, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	list, err := r.List(call)
	if err != nil || len(list) != 2*store.MaxConcurrentReads {
		t.Fatalf("%d are listed (%v)", len(list), err)
	}
	for _, b := range list {
		if b.ID >= newest && b.Problem != nil || b.ID < newest && (b.Problem == nil || b.Problem.Code != diag.BackupUnread) {
			t.Errorf("%s: %+v", b.ID, b.Problem)
		}
	}
	call, stop := context.WithCancel(ctx)
	stop()
	if _, err := r.List(call); !errors.Is(err, context.Canceled) {
		t.Errorf("who gives up gets %v", err)
	}
}
