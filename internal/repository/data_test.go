package repository

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/store/storetest"
	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/state"
)

// TestAheadObjectsBecomePartOfTheBackup: what was stored ahead is in the manifest, also
// after a first try to make the backup was given up; what a cut try left beside it is not.
func TestAheadObjectsBecomePartOfTheBackup(t *testing.T) {
	r, _ := newRepository(t)
	ctx := t.Context()
	put := func(name string, seed uint64) state.StoredObject {
		o, err := r.PutAhead(ctx, testID, name, bytes.NewReader(storetest.Content(seed, 5000)), nil)
		if err != nil {
			t.Fatal(err)
		}
		return o
	}
	put("volume-old.tar", 1)
	put("volume-a.tar", 2)
	ahead := []state.StoredObject{put("volume-a.tar", 3)}
	for _, giveUp := range []bool{true, false} {
		w, err := r.Continue(ctx, testID, ahead)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := w.Put(ctx, "swarm.tar", bytes.NewReader(storetest.Content(4, 100)), nil); err != nil {
			t.Fatal(err)
		}
		if giveUp {
			if err := w.Abort(ctx); err != nil {
				t.Fatal(err)
			}
			continue
		}
		if err := w.Commit(ctx, manifest()); err != nil {
			t.Fatal(err)
		}
	}
	if got := readObject(t, r, testID, "volume-a.tar"); !bytes.Equal(got, storetest.Content(3, 5000)) {
		t.Error("the archive is another")
	}
	list, err := r.List(ctx)
	if err != nil || len(list) != 1 || list[0].Problem != nil || len(list[0].Stored) != 2 {
		t.Errorf("%+v, %v", list, err)
	}
	if _, err := r.PutAhead(ctx, testID, "volume-a.tar", bytes.NewReader(nil), nil); !errors.Is(err, repoerr.ErrExists) {
		t.Errorf("a finished backup is written to: %v", err)
	}
}

func TestAheadObjectThatIsGone(t *testing.T) {
	r, _ := newRepository(t)
	gone := []state.StoredObject{{Name: "volume-a.tar.zst.age", Size: 100}}
	if _, err := r.Continue(t.Context(), testID, gone); !errors.Is(err, repoerr.ErrDigest) {
		t.Errorf("%v", err)
	}
}

// TestForeignFilesKeepNoBackupFromBeingMade: a NAS and a desktop put files of their own beside
// what is stored, also while it is being stored.
func TestForeignFilesKeepNoBackupFromBeingMade(t *testing.T) {
	r, root := newRepository(t)
	foreign := func(name string) string {
		path := filepath.Join(root, "prod", testID, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte("x"), 0o600)); err != nil {
			t.Fatal(err)
		}
		return path
	}
	desktop := foreign(".DS_Store")
	volume, err := r.PutAhead(t.Context(), testID, "volume-a.tar", bytes.NewReader(storetest.Content(1, 5000)), nil)
	if err != nil {
		t.Fatal(err)
	}
	w, err := r.Continue(t.Context(), testID, []state.StoredObject{volume})
	if err == nil {
		_, err = w.Put(t.Context(), "swarm.tar", bytes.NewReader(storetest.Content(2, 100)), nil)
	}
	if err != nil {
		t.Fatal(err)
	}
	foreign("@eaDir/swarm.tar.zst.age@SynoEAStream")
	if err := w.Commit(t.Context(), manifest()); err != nil {
		t.Fatal(err)
	}
	if b, err := r.GetBackup(t.Context(), testID); err != nil || b.Problem != nil || len(b.Stored) != 2 {
		t.Errorf("%+v, %v", b, err)
	}
	if _, err := os.Stat(desktop); err != nil {
		t.Errorf("somebody else's file was removed: %v", err)
	}
}

// TestAheadObjectThatWasChanged is found before it is a part of a backup.
func TestAheadObjectThatWasChanged(t *testing.T) {
	r, _ := newRepository(t)
	o, err := r.PutAhead(t.Context(), testID, "volume-a.tar", bytes.NewReader(storetest.Content(1, 5000)), nil)
	if err != nil {
		t.Fatal(err)
	}
	o.SHA256 = fmt.Sprintf("%064x", 0)
	if _, err := r.Continue(t.Context(), testID, []state.StoredObject{o}); !errors.Is(err, repoerr.ErrDigest) {
		t.Errorf("%v", err)
	}
}

// stuck is a store that takes the bytes of an object only when it is let go, whatever the
// context says: a share whose server is gone.
type stuck struct {
	store.Store
	begun, until chan struct{}
}

type stuckWriter struct {
	store.Writer
	s *stuck
}

func (s *stuck) Create(ctx context.Context, key string) (store.Writer, error) {
	w, err := s.Store.Create(ctx, key)
	return stuckWriter{w, s}, err
}

func (w stuckWriter) Write(p []byte) (int, error) {
	select {
	case w.s.begun <- struct{}{}:
	default:
	}
	<-w.s.until
	return w.Writer.Write(p)
}

// Services are at rest while their data is stored: who gives that up is not kept by a share
// whose server is gone, and nothing is stored when it is back.
func TestPutAheadEndsThoughItsShareHangs(t *testing.T) {
	was := wait.HungFor
	wait.HungFor = time.Millisecond
	defer func() { wait.HungFor = was }()
	r, _ := newRepository(t)
	s := &stuck{Store: r.store, begun: make(chan struct{}, 1), until: make(chan struct{})}
	r.store = s
	call, cancel := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() {
		_, err := r.PutAhead(call, testID, "volume-a.tar", bytes.NewReader(storetest.Content(1, 5000)), nil)
		ended <- err
	}()
	<-s.begun
	cancel()
	select {
	case err := <-ended:
		if !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
	case <-time.After(20 * time.Second):
		t.Error("it does not end")
	}
	close(s.until)
	eventually(t, "nothing is left", func() bool {
		there, err := r.store.List(t.Context(), r.backupKeyPrefix(testID))
		return err == nil && len(there) == 0
	})
}
