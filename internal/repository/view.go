package repository

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/state"
)

// View is shared by all repositories that one command opens. It keeps their connections, and what the command has
// learnt about their storages; README.md has the rules. The zero value is ready to use, and is safe for concurrent use.
type View struct {
	manifests manifestCache

	mu            sync.Mutex
	bucketsByURL  map[string]openedBucket
	storagesByURL map[string]*store.View
	copiesDay     string // the day for which the copies of other days have been deleted
}

// Reuse says how much of a View a repository uses. Each value includes the ones before it.
type Reuse int

const (
	// ReuseConnections sends every request to the storage.
	ReuseConnections Reuse = iota
	// ReuseDecoding decodes a manifest only if its bytes are new. Listings then share Backup.Data.
	ReuseDecoding
	// ReuseAnswers lets earlier listings and copies of small objects answer, except for checks and deletions.
	ReuseAnswers
)

// maxBucketAge is how long a bucket's store is given to further repositories. A long command then reads the credentials
// again, which somebody may have renewed in their file.
const maxBucketAge = 5 * time.Minute

type openedBucket struct {
	store.Bucket
	at time.Time
}

// sharedBucket returns the store that was recently opened for a URL, with its credentials and connections. v may be nil.
func (v *View) sharedBucket(url string, opened store.Bucket) store.Bucket {
	if v == nil {
		return opened
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.bucketsByURL == nil {
		v.bucketsByURL = map[string]openedBucket{}
	}
	if time.Since(v.bucketsByURL[url].at).Abs() >= maxBucketAge {
		v.bucketsByURL[url] = openedBucket{opened, time.Now().Round(0)}
	}
	return v.bucketsByURL[url].Bucket
}

func (v *View) storage(url string) *store.View {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.storagesByURL == nil {
		v.storagesByURL = map[string]*store.View{}
	}
	if v.storagesByURL[url] == nil {
		v.storagesByURL[url] = new(store.View)
	}
	return v.storagesByURL[url]
}

// todaysCopiesDir returns the directory below root for today's copies, and deletes those of other days. So damage that
// no listing shows is hidden for a day at most.
func (v *View) todaysCopiesDir(root string, now time.Time) string {
	today := now.UTC().Format(time.DateOnly)
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.copiesDay != today {
		v.copiesDay = today
		days, _ := os.ReadDir(root)
		for _, day := range days {
			if day.Name() != today {
				_ = os.RemoveAll(filepath.Join(root, day.Name()))
			}
		}
	}
	return filepath.Join(root, today)
}

// withView connects a store to the command's view. A local directory gains nothing from that, and the read-only stores
// show other objects than the storage has.
func (r *Repository) withView(s store.Store) store.Store {
	_, isDirectory := store.As[store.FileSystemStore](s)
	_, isRemote := store.As[store.Remote](s)
	switch o := r.opts; {
	case o.View == nil || isDirectory && !isRemote || o.writeRefusal() != nil:
		return s
	case o.Reuse < ReuseAnswers:
		return o.View.storage(o.URL).Recording(s)
	default:
		return o.View.storage(o.URL).Cached(s, store.ViewPolicy{IsImmutable: r.isImmutable, CopiesDir: r.copiesDir})
	}
}

func (r *Repository) isImmutable(key string, content []byte) bool {
	return strings.HasPrefix(key, r.resticKeyPrefix()) && restic.IsImmutableFile(key, content)
}

// copiesDir returns the directory for the copy of an object, or "". A backup's check reads restic's files, so these are
// kept only for a schedule that checks its data once a day.
func (r *Repository) copiesDir(key string) string {
	isKept := strings.HasPrefix(key, r.clusterKeyPrefix()) || r.opts.Upkeep != "" && strings.HasPrefix(key, r.resticKeyPrefix())
	if !isKept || r.opts.CopiesDir == "" || strings.HasPrefix(key, r.lockKeyPrefix()) {
		return ""
	}
	return r.opts.View.todaysCopiesDir(r.opts.CopiesDir, r.clock.Now())
}

func (r *Repository) lockKeyPrefix() string { return r.clusterKeyPrefix() + layout.LockDir + "/" }

// uncached returns a copy of the repository that sends every request to the storage. It need not be closed.
func (r *Repository) uncached() *Repository {
	direct := *r
	direct.store, direct.opts.Reuse = store.Uncached(r.store), min(r.opts.Reuse, ReuseDecoding)
	return &direct
}

// GetBackupIfListed is GetBackup for a backup that is probably not stored yet. It asks the storage again unless the
// command's view shows that it is not.
func (r *Repository) GetBackupIfListed(ctx context.Context, id string) (state.Backup, error) {
	b, err := r.GetBackup(ctx, id)
	if store.IsCached(r.store) && !errors.Is(err, repoerr.ErrNotFound) {
		return r.uncached().get(ctx, id)
	}
	return b, err
}

// manifests returns the cache of decoded manifests, or nil if the repository uses none.
func (r *Repository) manifests() *manifestCache {
	if r.opts.View == nil || r.opts.Reuse < ReuseDecoding {
		return nil
	}
	return &r.opts.View.manifests
}

// relistResticNames begins to list the restic repositories again, and returns the function that waits for that.
func (r *Repository) relistResticNames(ctx context.Context) (wait func()) {
	var listing sync.WaitGroup
	if store.IsCached(r.store) {
		listing.Go(func() { _, _ = store.Uncached(r.store).ListNames(ctx, r.resticKeyPrefix()) }) // Who needs them asks again.
	}
	return listing.Wait
}

// RenewView forgets all that was listed before the lock was claimed, and lists the backups again in the background.
func (r *Repository) RenewView(ctx context.Context) {
	store.Forget(r.store, "")
	if store.IsCached(r.store) {
		go func() { _, _ = r.store.List(ctx, r.clusterKeyPrefix()) }()
		go func() { _, _ = r.store.ListNames(ctx, r.resticKeyPrefix()) }()
	}
}
