//go:build slow

package repository

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/store/storetest"
	"github.com/requeen/requeen/internal/state"
)

// rowsOf is a night's content, which shares no chunk with that of another.
func rowsOf(n int) []byte { return storetest.Content(uint64(n), 100_000) }

// nights is a repository with a backup of rowsOf for each night.
type nights struct {
	*Repository
	t              *testing.T
	root, password string
	last           state.StoredObject
}

func newNights(t *testing.T, count int) *nights {
	t.Helper()
	r, root := newRepository(t)
	n := &nights{Repository: r, t: t, root: root, password: nightsPassword}
	for i := 1; i <= count; i++ {
		n.backUp(i)
	}
	return n
}

var nightsPassword = restic.NewPassword()

// emptyRestic is made once, since restic init takes seconds.
var emptyRestic = sync.OnceValues(func() (restic.Repository, error) {
	repo := restic.Repository{Store: newMemoryStore("some/place/"), Prefix: "empty/", Password: nightsPassword}
	return repo, repo.Create(ctx)
})

// begin gives the source its first restic repository.
func (n *nights) begin() {
	if len(n.files("")) == 0 {
		empty, err := emptyRestic()
		succeeds(n.t, err)
		succeeds(n.t, n.resticRepository(nodeResticNamePrefix("w1")+shortFingerprint(n.password)+"."+testID, "").CreateWithKeysOf(ctx, empty))
	}
}

func (n *nights) backUp(i int) state.StoredObject {
	n.t.Helper()
	n.begin()
	n.last = backUpOrders(n.t, n.Repository, night(i), n.password, rowsOf(i))
	return n.last
}

// upload stores a snapshot that no backup names.
func (n *nights) upload(i int) (*NodeResticRepository, state.Snapshot) {
	n.t.Helper()
	n.begin()
	in, err := n.OpenOrCreateNodeRestic(ctx, "w1", n.password)
	succeeds(n.t, err)
	s, err := putStream(in, ordersDump, bytes.NewReader(rowsOf(i)))
	succeeds(n.t, err)
	return in, s
}

// files returns the paths below the restic repositories that match a pattern.
func (n *nights) files(pattern string) []string {
	found, _ := filepath.Glob(filepath.Join(n.root, "prod.restic", "*", pattern))
	return found
}

func (n *nights) size() (total int64) {
	objects, err := n.store.List(ctx, n.resticKeyPrefix())
	succeeds(n.t, err)
	for _, o := range objects {
		total += o.Size
	}
	return total
}

// holdsNights fails unless the restic repositories have the size of so many nights.
func (n *nights) holdsNights(count int64) {
	n.t.Helper()
	if size := n.size(); size/100_000 != count {
		n.t.Errorf("%d bytes are stored, where %d nights should be", size, count)
	}
}

func (n *nights) prune() string {
	n.t.Helper()
	notes, err := n.PruneSnapshots(ctx, true)
	succeeds(n.t, err)
	return strings.Join(notes, "\n")
}

func (n *nights) restores(i int, want []byte) {
	n.t.Helper()
	if !bytes.Equal(readSource(n.t, n.Repository, night(i)), want) {
		n.t.Errorf("night %d has other bytes than were stored", i)
	}
}

func (n *nights) after(d time.Duration) { n.clock.Now = func() time.Time { return time.Now().Add(d) } }

func TestPruneRemovesWhatNoManifestNames(t *testing.T) {
	t.Parallel()
	n := newNights(t, 3)
	before := n.files("index/*")
	if notes := n.prune(); notes != "" || !slices.Equal(before, n.files("index/*")) {
		t.Errorf("restic has run though nothing was released: %s", notes)
	}
	unfinished := n.files("data/*/*")[0] + ".0a1b.tmp"
	succeeds(t, os.WriteFile(unfinished, nil, 0o600))
	succeeds(t, n.Remove(ctx, night(3)))
	n.after(2 * time.Hour)
	n.prune()
	n.holdsNights(2)
	if !absent(unfinished) {
		t.Error("an unfinished file stays")
	}
	n.restores(1, rowsOf(1))
	n.restores(2, rowsOf(2))

	n.identity = ""
	succeeds(t, n.Remove(ctx, night(1)))
	if notes := n.prune(); !strings.Contains(notes, "needs the identity, or an answer from w1") {
		t.Errorf("without a password: %q", notes)
	}
	n.holdsNights(2)
	n.opts.HostPasswords = func(_ context.Context, node, prefix string) []string {
		if node != "w1" || !strings.HasPrefix(n.HostPasswordFileName("w1"), prefix) {
			return nil
		}
		return []string{restic.NewPassword(), n.password}
	}
	n.prune()
	n.holdsNights(1)

	n.opts.HostPasswords = nil
	succeeds(t, n.Remove(ctx, night(2)))
	if n.prune(); len(n.files("")) > 0 {
		t.Errorf("after the last backup there are %q", tree(t, filepath.Join(n.root, "prod.restic")))
	}
}

func TestPruneWaitsForAManifestThatMayNameAnything(t *testing.T) {
	t.Parallel()
	n := newNights(t, 2)
	path := filepath.Join(n.root, "prod", night(1), layout.ManifestName)
	whole, err := os.ReadFile(path)
	succeeds(t, err)
	for _, content := range [][]byte{whole[:50], bytes.Replace(whole, []byte(`"format_version": 4`), []byte(`"format_version": 5`), 1)} {
		succeeds(t, os.WriteFile(path, content, 0o600))
		if notes := n.prune(); !strings.Contains(notes, night(1)) {
			t.Errorf("the notes are %q", notes)
		}
	}
	succeeds(t, os.WriteFile(path, whole, 0o600))
	succeeds(t, n.Remove(ctx, night(2)))
	n.verify = append(n.verify, make([]byte, 32))
	if notes := n.prune(); !strings.Contains(notes, night(1)) {
		t.Errorf("with an unsigned manifest the notes are %q", notes)
	}
	n.holdsNights(2)
}

func TestPruneLeavesAnInterruptedBackup(t *testing.T) {
	t.Parallel()
	n := newNights(t, 0)
	n.upload(1)
	n.after(6 * 24 * time.Hour)
	n.prune()
	n.holdsNights(1)
	n.after(8 * 24 * time.Hour)
	n.prune()
	n.holdsNights(0)

	n.backUp(1)
	in, s := n.upload(2)
	ahead, err := in.PutUncommittedSnapshot(ctx, night(2), s)
	succeeds(t, err)
	n.prune()
	n.holdsNights(2)

	succeeds(t, os.Remove(n.files("snapshots/" + s.ID)[0]))
	if _, err := n.Continue(ctx, night(2), []state.StoredObject{ahead}); !errors.Is(err, repoerr.ErrDigest) {
		t.Errorf("a backup goes on without its snapshot: %v", err)
	}
}

func TestStraySnapshotsAreBoundedWithoutKeepRules(t *testing.T) {
	t.Parallel()
	n := newNights(t, 0)
	_, warm := n.upload(9)
	n.backUp(1)
	for i := range unreferencedPruneThreshold {
		_, err := n.PruneSnapshots(ctx, false)
		succeeds(t, err)
		if i < unreferencedPruneThreshold-1 {
			n.holdsNights(2)
			succeeds(t, os.WriteFile(filepath.Join(n.files("snapshots")[0], fmt.Sprintf("%064x", i)), []byte(warm.ID), 0o600))
		}
	}
	n.holdsNights(1)
}

func TestPruneKeepsTheNextParent(t *testing.T) {
	t.Parallel()
	n := newNights(t, 0)
	_, parent := n.upload(9)
	in, s := n.upload(1)
	s.Parent = parent.ID
	ahead, err := in.PutUncommittedSnapshot(ctx, night(1), s)
	succeeds(t, err)
	w, err := n.Continue(ctx, night(1), []state.StoredObject{ahead})
	succeeds(t, err)
	succeeds(t, w.Commit(ctx, manifest()))
	n.prune()
	if len(n.files("snapshots/"+parent.ID)) != 1 {
		t.Error("the parent that a backup of format 3 names is gone")
	}
}

func TestAMissingSnapshotCostsNoOther(t *testing.T) {
	t.Parallel()
	n := newNights(t, 3)
	succeeds(t, os.Remove(n.files("snapshots/" + n.last.Snapshot.ID)[0]))
	succeeds(t, n.Remove(ctx, night(1)))
	if notes := n.prune(); !strings.Contains(notes, "is missing") {
		t.Errorf("the notes are %q", notes)
	}
	n.restores(2, rowsOf(2))
}

// refusing is a store in which refuse judges each change.
type refusing struct {
	store.Store
	refuse func(removes bool, key string) error
}

func (s refusing) Create(ctx context.Context, key string) (store.Writer, error) {
	if err := s.refuse(false, key); err != nil {
		return nil, err
	}
	return s.Store.Create(ctx, key)
}

func (s refusing) Remove(ctx context.Context, key string) error {
	if err := s.refuse(true, key); err != nil {
		return err
	}
	return s.Store.Remove(ctx, key)
}

// sharingNights has the second of two nights left, whose chunks share a pack with some that are unused.
func sharingNights(t *testing.T) (_ *nights, second []byte) {
	t.Helper()
	n, second := newNights(t, 0), storetest.Content(1, 9<<20) // more than the largest chunk
	n.begin()
	backUpOrders(t, n.Repository, night(1), n.password, slices.Concat(second, storetest.Content(2, 4<<20)))
	n.last = backUpOrders(t, n.Repository, night(2), n.password, second)
	succeeds(t, n.Remove(ctx, night(1)))
	return n, second
}

func TestPruneMayEndAtEveryChange(t *testing.T) {
	t.Parallel()
	original, rows := sharingNights(t)
	for last, isReached := int64(0), true; isReached; last++ {
		n, options := *original, original.opts
		n.root = filepath.Join(t.TempDir(), "repo")
		succeeds(t, os.CopyFS(n.root, os.DirFS(original.root)))
		options.URL = "file://" + n.root
		var err error
		n.Repository, err = Open(ctx, options)
		succeeds(t, err)

		plain, changes := n.store, new(atomic.Int64)
		n.store = refusing{plain, func(bool, string) error {
			if changes.Add(1) > last {
				return fs.ErrClosed
			}
			return nil
		}}
		_, err = n.PruneSnapshots(ctx, true)
		if n.store, isReached = plain, changes.Load() > last; isReached != (err != nil) {
			t.Fatalf("after %d changes: %v", last, err)
		}
		succeeds(t, n.resticRepository(n.last.Snapshot.Repository, n.password).CheckSnapshotStructure(ctx, n.last.Snapshot.ID))
		if notes := n.prune(); notes != "" || n.size() > 10<<20 {
			t.Errorf("the prune after %d changes leaves %d bytes: %s", last, n.size(), notes)
		}
		n.restores(2, rows)
		succeeds(t, os.RemoveAll(n.root))
	}
}

func TestPruneWithoutRoomForPacks(t *testing.T) {
	t.Parallel()
	n, rows := sharingNights(t)
	before := n.size()
	n.store = refusing{n.store, func(removes bool, key string) error {
		if !removes && strings.Contains(key, "/data/") {
			return syscall.ENOSPC
		}
		return nil
	}}
	if n.prune(); n.size() >= before {
		t.Errorf("%d of %d bytes stay", n.size(), before)
	}
	n.restores(2, rows)
}

func TestPruneWhereTheStorageKeepsFiles(t *testing.T) {
	t.Parallel()
	for _, kept := range []string{"/", "/index/"} {
		n := newNights(t, 2)
		succeeds(t, n.Remove(ctx, night(1)))
		n.store = refusing{n.store, func(removes bool, key string) error {
			if removes && strings.Contains(key, kept) {
				return store.ErrChangeDeclined
			}
			return nil
		}}
		n.prune()
		n.holdsNights(2)
		succeeds(t, n.resticRepository(n.last.Snapshot.Repository, n.password).CheckSnapshotStructure(ctx, n.last.Snapshot.ID))
	}
}

func TestARetentionPolicyBeginsANewResticRepository(t *testing.T) {
	t.Parallel()
	n := newNights(t, 0)
	f := &storetest.FakeTime{Now: time.Now()}
	n.clock, n.store = f.Clock(), &lockedRetaining{RetentionStore: storetest.RetentionStore{Store: n.store, Clock: f.Clock(), RetainedUntil: map[string]time.Time{}}}
	first := n.backUp(1).Snapshot.Repository
	f.Now = f.Now.Add(maxResticAgeUnderRetention + time.Hour)
	if n.backUp(2).Snapshot.Repository != first || n.backUp(3).Snapshot.Repository == first {
		t.Error("the source does not begin anew after a month, or does so earlier")
	}
	succeeds(t, n.Remove(ctx, night(1)))
	n.prune()
	n.holdsNights(3)
	f.Now = f.Now.Add(25 * time.Hour)
	succeeds(t, n.Remove(ctx, night(2)))
	n.prune()
	n.holdsNights(1)
	n.restores(3, rowsOf(3))
}

// lockedRetaining is a Retaining for restic, which writes side by side.
type lockedRetaining struct {
	storetest.RetentionStore
	mu sync.Mutex
}

func (s *lockedRetaining) Create(ctx context.Context, key string) (store.Writer, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.RetentionStore.Create(ctx, key)
}
