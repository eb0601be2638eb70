package repository

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/lock"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/store/object"
	"github.com/requeen/requeen/internal/testing/seed"
)

// requestLog is a bucket that records its reads and listings.
type requestLog struct {
	*object.Store
	mu       sync.Mutex
	requests []string
	// afterList, if set, runs once between the storage's answer to a listing and its arrival.
	afterList func()
}

func (l *requestLog) add(request string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.requests = append(l.requests, request)
}

// take returns the requests since its last call.
func (l *requestLog) take() (requests []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	requests, l.requests = l.requests, nil
	slices.Sort(requests)
	return requests
}

func (l *requestLog) Open(ctx context.Context, key string) (io.ReadCloser, error) {
	l.add("read " + key)
	return l.Store.Open(ctx, key)
}

func (l *requestLog) OpenRange(ctx context.Context, key string, offset, length int64) (io.ReadCloser, int64, error) {
	l.add("read " + key)
	return l.Store.OpenRange(ctx, key, offset, length)
}

func (l *requestLog) List(ctx context.Context, prefix string) ([]store.Object, error) {
	l.add("list " + prefix)
	objects, err := l.Store.List(ctx, prefix)
	if after := l.afterList; after != nil {
		l.afterList = nil
		after()
	}
	return objects, err
}

func (l *requestLog) ListNames(ctx context.Context, prefix string) ([]string, error) {
	l.add("names " + prefix)
	return l.Store.ListNames(ctx, prefix)
}

// newBucket returns a repository without a view, and a log of the requests to its bucket that inNewCommand makes.
func newBucket(t *testing.T) (*Repository, *requestLog) {
	r, _ := newRepository(t)
	bucket := newMemoryStore("place/")
	r.store, r.opts.CopiesDir = bucket, t.TempDir()
	return r, &requestLog{Store: bucket}
}

// inNewCommand returns the repository as the next command opens it.
func inNewCommand(r *Repository, bucket store.Store) *Repository {
	next := *r
	next.opts.View, next.opts.Reuse = new(View), ReuseAnswers
	next.store = next.withView(bucket)
	return &next
}

func TestAViewListsTheCommandsOwnChanges(t *testing.T) {
	seed.Check(t, func(rt *rapid.T) {
		compareViewWithStorage(t, rt, rand.New(rand.NewPCG(rapid.Uint64().Draw(rt, "seed"), 0)))
	})
}

func compareViewWithStorage(t *testing.T, rt *rapid.T, random *rand.Rand) {
	prefixes := []string{"p/", "p/a/", "p/b/", "p/a/a/", "p/b/a/"}
	pick := func(list ...string) string { return list[random.IntN(len(list))] }
	sizes := func(objects []store.Object) string {
		return fmt.Sprint(lists.Map(objects, func(o store.Object) string { return fmt.Sprint(o.Key, o.Size) }))
	}
	r, bucket := newBucket(t)
	cached := inNewCommand(r, bucket)
	s, listings := cached.store, 0
	change := func() {
		if key := pick(prefixes...) + pick("x", "y"); random.IntN(2) == 0 {
			succeeds(t, store.WriteAll(ctx, s, key, make([]byte, random.IntN(9))))
		} else {
			succeeds(t, cached.uncached().store.Remove(ctx, key))
		}
	}
	for range 200 {
		switch prefix := pick(prefixes...); random.IntN(12) {
		case 0: // Somebody else changes the storage, and the command asks again.
			succeeds(t, store.WriteAll(ctx, r.store, prefix+"z", make([]byte, random.IntN(9))))
			store.Forget(s, prefix)
		case 1:
			succeeds(t, r.store.Remove(ctx, prefix+"z"))
			bucket.afterList = change
			store.Relist(ctx, s, prefix)
		case 2, 3, 4:
			change()
		case 5, 6, 7:
			got, err := s.ListNames(ctx, prefix)
			want, _ := r.store.ListNames(ctx, prefix)
			if listings++; err != nil || !slices.Equal(got, want) {
				rt.Fatalf("%s has the names %v, not %v: %v", prefix, want, got, err)
			}
		default:
			got, err := s.List(ctx, prefix)
			want, _ := r.store.List(ctx, prefix)
			if listings++; err != nil || sizes(got) != sizes(want) {
				rt.Fatalf("%s has %s, not %s: %v", prefix, sizes(want), sizes(got), err)
			}
		}
	}
	if requests := len(bucket.take()); requests >= listings {
		rt.Errorf("%d listings have made %d requests", listings, requests)
	}
}

func TestAListingAnswersForAMinute(t *testing.T) {
	r, bucket := newBucket(t)
	synctest.Test(t, func(t *testing.T) {
		s := inNewCommand(r, bucket).store
		for _, requests := range []int{1, 0, 1} {
			_, err := s.List(ctx, "prod/")
			if got := bucket.take(); err != nil || len(got) != requests {
				t.Errorf("%v: %v", got, err)
			}
			time.Sleep(40 * time.Second)
		}
	})
}

func TestALongCommandOpensABucketAgain(t *testing.T) {
	first, second := newMemoryStore(""), newMemoryStore("")
	synctest.Test(t, func(t *testing.T) {
		var view View
		if view.sharedBucket("url", first) != first || view.sharedBucket("url", second) != first {
			t.Error("the connections are not shared")
		}
		if time.Sleep(maxBucketAge); view.sharedBucket("url", second) != second {
			t.Error("renewed credentials are not read")
		}
	})
}

func TestACopyIsUsedOnlyForAnUnchangedObject(t *testing.T) {
	const key = "prod/a/manifest.json"
	r, bucket := newBucket(t)
	write := func(s store.Store, text string) { succeeds(t, store.WriteAll(ctx, s, key, []byte(text))) }
	copies := func() []string { files, _ := filepath.Glob(filepath.Join(r.opts.CopiesDir, "*", "*")); return files }
	afterListing := func() store.Store {
		s := inNewCommand(r, bucket).store
		store.Relist(ctx, s, "prod/")
		return s
	}
	reads := func(s store.Store, want string, downloads int) {
		t.Helper()
		bucket.take()
		got, err := store.ReadAll(ctx, s, key, 10)
		if requests := bucket.take(); string(got) != want || len(requests) != downloads {
			t.Errorf("%q after %v: %v", got, requests, err)
		}
	}
	write(r.store, "one")
	reads(afterListing(), "one", 1)
	reads(afterListing(), "one", 0)
	reads(store.Uncached(afterListing()), "one", 1)
	reads(inNewCommand(r, bucket).store, "one", 1)
	succeeds(t, os.WriteFile(copies()[0], []byte("bad"), 0o600))
	reads(afterListing(), "one", 1)
	reads(afterListing(), "one", 0)
	s := afterListing()
	write(s, "own")
	reads(store.Uncached(s), "own", 1) // a read-back
	reads(s, "own", 0)
	write(r.store, "two")
	store.Relist(ctx, s, "prod/")
	reads(s, "two", 1)
	r.clock.Now = func() time.Time { return time.Now().Add(24 * time.Hour) }
	if reads(afterListing(), "two", 1); len(copies()) != 1 {
		t.Errorf("the next day has the copies %v", copies())
	}
	succeeds(t, r.store.Remove(ctx, key))
	reads(afterListing(), "", 1)
}

func TestAnObservationListsAgainButReadsNoManifestTwice(t *testing.T) {
	r, bucket := newBucket(t)
	ids := []string{"20260101T000000Z-000001", "20260102T000000Z-000002", "20260103T000000Z-000003"}
	for _, id := range ids {
		store1(t, r, id, map[string][]byte{"swarm.tar": []byte("raft")})
	}
	observe := func(r *Repository, backups int) []string {
		t.Helper()
		list, _, err := r.ListWithNotes(ctx)
		_, lockErr := r.Lock().ReadLock(ctx)
		_, proofsErr := r.Proofs(ctx)
		if err = errors.Join(err, lockErr, proofsErr); err != nil || len(list) != backups {
			t.Fatalf("%d backups: %v", len(list), err)
		}
		return bucket.take()
	}
	observe(inNewCommand(r, bucket), 3)
	command, want := inNewCommand(r, bucket), []string{"list prod/", "names prod.restic/"}
	if requests := observe(command, 3); !slices.Equal(requests, want) {
		t.Errorf("with copies on the disk: %v", requests)
	}
	succeeds(t, r.Remove(ctx, ids[0]))
	if requests := observe(command, 2); !slices.Equal(requests, want) {
		t.Errorf("again: %v", requests)
	}
}

func TestNothingIsDeletedByAnOutdatedView(t *testing.T) {
	r, bucket := newBucket(t)
	w, err := r.Create(ctx, testID)
	succeeds(t, err)
	_, err = w.Put(ctx, "swarm.tar", strings.NewReader("raft"), nil)
	succeeds(t, err)
	image, err := r.PutSharedImage(ctx, testID, "app", strings.NewReader("layers"), nil)
	succeeds(t, err)
	w.stored = append(w.stored, image)
	for name, remove := range map[string]func(*Repository){
		"a sweep":    func(r *Repository) { _, _ = r.Sweep(ctx, nil, 0, time.Now().AddDate(10, 0, 0)) },
		"leftovers":  func(r *Repository) { _ = r.RemoveIncomplete(ctx, testID) },
		"a new try":  func(r *Repository) { _, _ = r.Continue(ctx, testID, nil) },
		"its images": func(r *Repository) { _ = r.removeUnusedSharedObjects(ctx, w.stored, r.store.Remove) },
		"an archive": func(r *Repository) { _, _ = r.PutAhead(ctx, testID, "swarm.tar", strings.NewReader("other"), nil) },
	} {
		command := inNewCommand(r, bucket)
		store.Relist(ctx, command.store, "prod/")
		succeeds(t, w.Commit(ctx, manifest()))
		remove(command)
		if err := r.VerifyObjects(ctx, testID); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		w.done = false
		succeeds(t, r.store.Remove(ctx, r.backupFileKey(testID, layout.ManifestName)))
	}
}

func TestAViewHidesNoLostLock(t *testing.T) {
	other, bucket := newBucket(t)
	r := inNewCommand(other, bucket)
	held, err := r.Lock().Acquire(ctx, lock.Options{})
	succeeds(t, err)
	w, err := r.Create(ctx, testID)
	succeeds(t, errors.Join(err, other.Lock().ForceUnlock(ctx, held.Number())))
	if _, err := w.Put(ctx, "swarm.tar", strings.NewReader("raft"), nil); !errors.Is(err, lock.ErrBeaten) {
		t.Errorf("an archive is stored: %v", err)
	}
	held, err = r.Lock().Acquire(ctx, lock.Options{})
	succeeds(t, err)
	succeeds(t, errors.Join(held.Check(ctx), other.Lock().ForceUnlock(ctx, held.Number())))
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

func TestAnOutdatedViewTakesNoLockThatIsHeld(t *testing.T) {
	for releases := range 3 {
		other, bucket := newBucket(t)
		r := inNewCommand(other, bucket)
		store.Relist(ctx, r.store, "prod/")
		for range releases {
			held, err := other.Lock().Acquire(ctx, lock.Options{})
			succeeds(t, err)
			succeeds(t, held.Release(ctx))
		}
		held, err := other.Lock().Acquire(ctx, lock.Options{})
		succeeds(t, err)
		if _, err := r.Lock().Acquire(ctx, lock.Options{}); !errors.Is(err, repoerr.ErrLocked) {
			t.Errorf("after %d releases: %v", releases, err)
		}
		succeeds(t, errors.Join(held.Check(ctx), held.Release(ctx)))
	}
}

func TestOnlyASmallBackupOpensBeforeItsCommit(t *testing.T) {
	r, bucket := newBucket(t)
	w, err := inNewCommand(r, bucket).Create(ctx, testID)
	succeeds(t, err)
	_, err = w.Put(ctx, "swarm.tar", strings.NewReader("raft"), nil)
	succeeds(t, err)
	bucket.take()
	got := readObject(t, w.Uncommitted(ctx, manifest()), testID, "swarm.tar")
	if requests := bucket.take(); string(got) != "raft" || len(requests) > 0 {
		t.Errorf("%q after %v", got, requests)
	}
	w.readBacks.reserve(maxReadBacksBytes - w.readBacks.bytes)
	_, err = w.Put(ctx, "config.tar", strings.NewReader("files"), nil)
	if succeeds(t, err); w.Uncommitted(ctx, manifest()) != nil {
		t.Error("an object that is not in memory would be read before the commit")
	}
}
