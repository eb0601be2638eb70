package repository

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/lock"
	"github.com/requeen/requeen/internal/repository/store"
)

type downloadCounter struct {
	store.Store
	downloads int
}

func (c *downloadCounter) OpenRange(ctx context.Context, key string, offset, length int64) (io.ReadCloser, int64, error) {
	c.downloads++
	return c.Store.OpenRange(ctx, key, offset, length)
}

func TestACopyIsUsedOnlyForAnUnchangedObject(t *testing.T) {
	const key = "prod/a/manifest.json"
	bucket, dir := &downloadCounter{Store: newMemoryStore("place/")}, t.TempDir()
	write := func(s store.Store, text string) { succeeds(t, store.WriteAll(ctx, s, key, []byte(text))) }
	copies := func() []string { files, _ := filepath.Glob(filepath.Join(dir, "*")); return files }
	nextRun := func() store.Store {
		for _, file := range copies() { // the file system's clock is coarse
			succeeds(t, os.Chtimes(file, time.Time{}, time.Now()))
		}
		s := store.WithCache(bucket, dir)
		store.RefreshCachedListing(ctx, s, "prod/")
		return s
	}
	reads := func(s store.Store, want string, downloads int) {
		t.Helper()
		bucket.downloads = 0
		if got, err := store.ReadAll(ctx, s, key, 10); string(got) != want || bucket.downloads != downloads {
			t.Errorf("%q with %d downloads: %v", got, bucket.downloads, err)
		}
	}
	write(bucket, "one")
	reads(nextRun(), "one", 1)
	reads(nextRun(), "one", 0)
	reads(store.WithCache(bucket, dir), "one", 1) // without a listing
	succeeds(t, os.WriteFile(copies()[0], []byte("bad"), 0o600))
	reads(nextRun(), "one", 1)
	s := nextRun()
	write(s, "one")
	reads(s, "one", 1) // a read-back
	write(bucket, "two")
	reads(nextRun(), "two", 1)
	succeeds(t, bucket.Remove(ctx, key))
	reads(nextRun(), "", 1)
}

func TestACachedStoreShowsALostLock(t *testing.T) {
	r, _ := newRepository(t)
	other := *r
	other.store = newMemoryStore("place/")
	r.store = store.WithCache(other.store, t.TempDir())
	held, err := r.Lock().Acquire(ctx, lock.Options{})
	succeeds(t, err)
	w, err := r.Create(ctx, testID)
	succeeds(t, errors.Join(err, other.Lock().ForceUnlock(ctx, held.Number())))
	if err := w.complete(ctx); !errors.Is(err, lock.ErrBeaten) {
		t.Errorf("the manifest may be written: %v", err)
	}
	held, err = r.Lock().Acquire(ctx, lock.Options{})
	succeeds(t, err)
	succeeds(t, errors.Join(held.Check(ctx), other.Lock().ForceUnlock(ctx, held.Number())))
	if held.Check(ctx) == nil {
		t.Error("a guard passes")
	}
}
