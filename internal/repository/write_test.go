package repository

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/lock"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/store/storetest"
	"github.com/requeen/requeen/internal/state"
)

func TestIDs(t *testing.T) {
	at := time.Date(2026, 3, 1, 5, 5, 6, 7, time.FixedZone("", 3600))
	id := layout.NewBackupID(at, bytes.NewReader([]byte{0x0a, 0x1b, 0x2c}))
	if id != testID {
		t.Error(id)
	}
	if got, err := layout.ParseBackupIDTime(id); err != nil || !got.Equal(taken) {
		t.Error(got, err)
	}
	if first := layout.NewBackupID(at, rand.Reader); first == layout.NewBackupID(at, rand.Reader) {
		t.Error("two backups of one second have one ID")
	}
	for _, bad := range []string{"", "lock", "20261301T040506Z-0a1b2c", "20260301T040506Z-0A1B2C", testID + "/", testID + "\n", "../" + testID} {
		if _, err := layout.ParseBackupIDTime(bad); err == nil {
			t.Errorf("%q is an ID", bad)
		}
	}
	defer func() {
		if recover() == nil {
			t.Error("an ID without randomness")
		}
	}()
	layout.NewBackupID(at, iotest.ErrReader(io.ErrUnexpectedEOF))
}

func TestCreateRefusesWhatIsThere(t *testing.T) {
	r, _ := newRepository(t)
	if _, err := r.Create(ctx, "latest"); !errors.Is(err, repoerr.ErrManifest) {
		t.Error(err)
	}
	w, err := r.Create(ctx, testID)
	if err != nil {
		t.Fatal(err)
	}
	for _, bad := range []string{"", "swarm", "../x.tar", "a/b.tar", ".tar", "manifest.json"} {
		if _, err := w.Put(ctx, bad, strings.NewReader("x"), nil); !errors.Is(err, repoerr.ErrManifest) {
			t.Errorf("%q: %v", bad, err)
		}
	}
	if err := w.Commit(ctx, manifest()); !errors.Is(err, repoerr.ErrManifest) {
		t.Errorf("a backup of nothing: %v", err)
	}
	if _, err := w.Put(ctx, "swarm.tar", strings.NewReader("x"), nil); err != nil {
		t.Fatal(err)
	}
	if _, err := w.Put(ctx, "swarm.tar", strings.NewReader("x"), nil); !errors.Is(err, repoerr.ErrExists) {
		t.Errorf("the same object again: %v", err)
	}
	if _, err := r.Create(ctx, testID); !errors.Is(err, repoerr.ErrIncomplete) {
		t.Errorf("beside leftovers: %v", err)
	}
	for name, spoilt := range map[string]func(*state.Backup){
		"another ID": func(b *state.Backup) { b.ID = "20260301T040506Z-000000" }, "another cluster": func(b *state.Backup) { b.Cluster = "test" },
		"no kind": func(b *state.Backup) { b.Kind = "" }, "no time": func(b *state.Backup) { b.TakenAt = time.Time{} },
		"a problem": func(b *state.Backup) { b.Problem = &state.Problem{Text: "p"} },
	} {
		m := manifest()
		spoilt(&m)
		if err := w.Commit(ctx, m); !errors.Is(err, repoerr.ErrManifest) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if err := w.Commit(ctx, manifest()); err != nil {
		t.Fatal(err)
	}
	if err := w.Commit(ctx, manifest()); !errors.Is(err, repoerr.ErrManifest) {
		t.Errorf("a second Commit: %v", err)
	}
	if _, err := w.Put(ctx, "late.tar", strings.NewReader("x"), nil); !errors.Is(err, repoerr.ErrExists) {
		t.Errorf("after the Commit: %v", err)
	}
	if err := w.Abort(ctx); err != nil {
		t.Error(err)
	}
	if _, err := r.Create(ctx, testID); !errors.Is(err, repoerr.ErrExists) {
		t.Errorf("over a backup: %v", err)
	}
	if err := r.RemoveIncomplete(ctx, testID); !errors.Is(err, repoerr.ErrExists) {
		t.Errorf("a backup counts as incomplete: %v", err)
	}
	if err := r.VerifyObjects(ctx, testID); err != nil {
		t.Errorf("Abort or RemoveIncomplete touched a backup: %v", err)
	}
}

// What changed between Put and Commit is noticed before there is a manifest.
func TestCommitLooksAgain(t *testing.T) {
	for name, change := range map[string]func(dir string) error{
		"removed":    func(dir string) error { return os.Remove(filepath.Join(dir, "swarm.tar.zst.age")) },
		"cut":        func(dir string) error { return os.Truncate(filepath.Join(dir, "swarm.tar.zst.age"), 3) },
		"added":      func(dir string) error { return os.WriteFile(filepath.Join(dir, "volume-x.tar.zst.age"), nil, 0o600) },
		"a manifest": func(dir string) error { return os.WriteFile(filepath.Join(dir, layout.ManifestName), nil, 0o600) },
	} {
		r, root := newRepository(t)
		w, err := r.Create(ctx, testID)
		if err == nil {
			_, err = w.Put(ctx, "swarm.tar", strings.NewReader("x"), nil)
		}
		if err == nil {
			err = change(filepath.Join(root, "prod", testID))
		}
		if err != nil {
			t.Fatal(err)
		}
		if err := w.Commit(ctx, manifest()); err == nil {
			t.Errorf("%s: nobody noticed", name)
		}
	}
}

// lying is a store on which what is read differs from what was written.
type lying struct{ store.Store }

func (l lying) Open(ctx context.Context, key string) (io.ReadCloser, error) {
	r, err := l.Store.Open(ctx, key)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	data, err := io.ReadAll(r)
	if len(data) > 0 {
		data[len(data)/2] ^= 1
	}
	return io.NopCloser(bytes.NewReader(data)), err
}

func TestObjectsAreReadBack(t *testing.T) {
	r, _ := newRepository(t)
	honest := r.store
	r.store = lying{honest}
	if err := tryStore(ctx, r, testID, map[string][]byte{"swarm.tar": []byte("x")}); !errors.Is(err, repoerr.ErrDigest) {
		t.Errorf("an object that reads back otherwise: %v", err)
	}
	r.store = honest
	w, err := r.Create(ctx, testID)
	if err == nil {
		_, err = w.Put(ctx, "swarm.tar", strings.NewReader("x"), nil)
	}
	if err != nil {
		t.Fatal(err)
	}
	r.store = lying{honest}
	if err := w.Commit(ctx, manifest()); !errors.Is(err, repoerr.ErrDigest) {
		t.Errorf("a manifest that reads back otherwise: %v", err)
	}
	r.store = honest
	if list, err := r.List(ctx); err != nil || len(list) != 0 {
		t.Errorf("%v, %v", list, err)
	}
}

// A source that fails, or a run that is interrupted, leaves nothing.
func TestPutThatFailsLeavesNothing(t *testing.T) {
	r, root := newRepository(t)
	w, err := r.Create(ctx, testID)
	if err != nil {
		t.Fatal(err)
	}
	broken := errors.New("the host went away")
	src := io.MultiReader(bytes.NewReader(storetest.Content(1, 400_000)), iotest.ErrReader(broken))
	if _, err := w.Put(ctx, "swarm.tar", src, nil); !errors.Is(err, broken) {
		t.Errorf("a source that fails: %v", err)
	}
	ended, cancel := context.WithCancel(ctx)
	progress := func(n int64) {
		if n > 100_000 {
			cancel()
		}
	}
	if _, err := w.Put(ended, "swarm.tar", bytes.NewReader(storetest.Content(1, 400_000)), progress); !errors.Is(err, context.Canceled) {
		t.Errorf("an interrupt: %v", err)
	}
	if got := storetest.Keys(t, r.store, "prod/"); got != "" {
		t.Errorf("left: %s", got)
	}
	if err := w.Abort(ended); err != nil {
		t.Error(err)
	}
	if got := tree(t, filepath.Join(root, "prod")); len(got) != 0 {
		t.Errorf("left after Abort: %v", got)
	}
}

// Another run has taken the lock over and finished the same backup out of the copy that lies on its host,
// while this one read back what it had stored. It fails then, and takes nothing out of a backup that is whole.
func TestStoringLeavesWhatAnotherRunHasFinished(t *testing.T) {
	r, _ := newRepository(t)
	other, err := Open(ctx, r.opts)
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	objects := map[string][]byte{"swarm.tar": storetest.Content(1, 200_000)}
	call, cancel := context.WithCancel(ctx)
	defer cancel()
	r.opts.Reads = func(int64) {
		if call.Err() != nil {
			return
		}
		cancel()
		if err := errors.Join(other.RemoveIncomplete(ctx, testID), tryStore(ctx, other, testID, objects)); err != nil {
			t.Errorf("the other run: %v", err)
		}
	}
	if err := tryStore(call, r, testID, objects); !errors.Is(err, context.Canceled) {
		t.Errorf("the first run ends with: %v", err)
	}
	if err := other.VerifyObjects(ctx, testID); err != nil {
		t.Errorf("the other run's backup: %v", err)
	}
}

// meanwhile is the end of a source, before which something else happens.
type meanwhile func()

func (f meanwhile) Read([]byte) (int, error) {
	f()
	return 0, io.EOF
}

// A machine sleeps while it stores a backup, and another run takes the lock over and stores the same one. What
// the first writes once it wakes up does not take the place of what the other has stored, also in a storage that
// can't hold a lock.
func TestARunThatWakesUpWritesOverNothing(t *testing.T) {
	for _, locks := range []bool{true, false} {
		server := &storetest.FakeS3Server{Objects: map[string][]byte{}}
		r := s3Server(t, server.ServeHTTP)
		other, err := Open(ctx, r.opts)
		if err != nil {
			t.Fatal(err)
		}
		defer other.Close()
		var held *lock.Held
		if locks {
			held = acquire(t, r, lock.Options{Run: "one"})
		}
		first, err := r.Create(ctx, testID)
		if err != nil {
			t.Fatal(err)
		}
		var second *Writer
		finish := func() {
			if err := second.Commit(ctx, manifest()); err != nil {
				t.Fatal(err)
			}
		}
		sleeps := meanwhile(func() {
			if locks {
				if err := held.Release(ctx); err != nil {
					t.Fatal(err)
				}
			}
			if second, err = other.Create(ctx, testID); err != nil {
				t.Fatal(err)
			}
			if _, err := second.Put(ctx, "swarm.tar", bytes.NewReader(storetest.Content(2, 200_000)), nil); err != nil {
				t.Fatal(err)
			}
			if !locks {
				finish()
			}
		})
		if _, err := first.Put(ctx, "swarm.tar", io.MultiReader(bytes.NewReader(storetest.Content(1, 200_000)), sleeps), nil); !errors.Is(err, lock.ErrBeaten) {
			t.Errorf("with a lock: %v; the first run ends with: %v", locks, err)
		}
		if locks {
			finish()
		}
		if err := other.VerifyObjects(ctx, testID); err != nil {
			t.Errorf("with a lock: %v; the other run's backup: %v", locks, err)
		}
	}
}

// Nor does it take back the manifest of the other run, which has given the lock back by then.
func TestTheManifestOfAnotherRunStays(t *testing.T) {
	r, _ := newRepository(t)
	held := acquire(t, r, lock.Options{Run: "one"})
	w, err := r.Create(ctx, testID)
	if err != nil {
		t.Fatal(err)
	}
	if err := held.Release(ctx); err != nil {
		t.Fatal(err)
	}
	store1(t, r, testID, map[string][]byte{"swarm.tar": storetest.Content(1, 1000)})
	if err := w.drop(ctx, r.backupFileKey(testID, layout.ManifestName)); !errors.Is(err, lock.ErrBeaten) {
		t.Errorf("it is taken back: %v", err)
	}
	if _, err := r.GetBackup(ctx, testID); err != nil {
		t.Error(err)
	}
}

// BenchmarkPut is the whole way of an archive into a directory: compressed,
// encrypted, hashed, synced and read back.
func BenchmarkPut(b *testing.B) {
	root := b.TempDir()
	r, err := Open(ctx, Options{Name: "offsite", URL: "file://" + root, Cluster: "prod",
		Recipients: []string{"age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p"}})
	if err != nil {
		b.Fatal(err)
	}
	defer r.Close()
	data := halfNoise(3, 64<<20)
	b.SetBytes(int64(len(data)))
	for b.Loop() {
		w, err := r.Create(ctx, testID)
		if err == nil {
			_, err = w.Put(ctx, "swarm.tar", bytes.NewReader(data), nil)
		}
		if err == nil {
			err = w.Abort(ctx)
		}
		if err != nil {
			b.Fatal(err)
		}
	}
}
