package file

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/store/storetest"
	"github.com/requeen/requeen/internal/repository/wait"
)

func TestContract(t *testing.T) {
	storetest.Run(t, func(t *testing.T) store.Store { return Open(storetest.At(t, "file://"+t.TempDir()+"/a/b")) })
}

func TestLookingMakesNoDirectory(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "a")
	s := newFileStore(filepath.Join(dir, "b"))
	_, unlisted := s.List(ctx, "prod/")
	_, unopened := s.Open(ctx, "prod/x")
	if err := errors.Join(unlisted, s.Remove(ctx, "prod/x"), s.RemoveEmptyDirectory(ctx, "prod/")); err != nil || !errors.Is(unopened, fs.ErrNotExist) || !absent(dir) {
		t.Errorf("%v, %v; the directory is absent: %v", err, unopened, absent(dir))
	}
}

// TestALargeObjectLeavesRoom for whatever else writes on the disk. A small one is stored all the same.
func TestALargeObjectLeavesRoom(t *testing.T) {
	s := newFileStore(t.TempDir())
	s.free = func(string) (int64, error) { return roomLeft - 1, nil }
	if err := store.WriteAll(ctx, s, "prod/a/small", []byte("x")); err != nil {
		t.Fatal(err)
	}
	w, err := s.Create(ctx, "prod/a/large")
	if err != nil {
		t.Fatal(err)
	}
	defer w.Cancel()
	part := make([]byte, 1<<20)
	for written := 0; err == nil && written <= lookEvery; written += len(part) {
		_, err = w.Write(part)
	}
	if !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("the disk is filled: %v", err)
	}
}

// The repository may be behind a link, as a mounted disk often is.
func TestFileStoreBehindLink(t *testing.T) {
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(t.TempDir(), link); err != nil {
		t.Fatal(err)
	}
	s := newFileStore(link)
	if err := store.WriteAll(ctx, s, "prod/a/x", []byte("x")); err != nil {
		t.Fatal(err)
	}
	if err := s.SyncDirectory(ctx, "prod/a/"); err != nil {
		t.Fatal(err)
	}
	if got := storetest.Keys(t, s, "prod/"); got != "prod/a/x" {
		t.Errorf("listed: %q", got)
	}
}

// stuckObject is an object in the making that takes nothing before it is let go.
type stuckObject struct {
	store.Writer
	until, cancelled chan struct{}
}

func (s stuckObject) Write(p []byte) (int, error) {
	<-s.until
	return len(p), nil
}

func (s stuckObject) Cancel() { close(s.cancelled) }

// What hangs in the middle of an upload is taken back when the share answers again.
func TestAHungUploadIsTakenBackLater(t *testing.T) {
	was := wait.HungFor
	wait.HungFor = time.Millisecond
	defer func() { wait.HungFor = was }()
	out := stuckObject{until: make(chan struct{}), cancelled: make(chan struct{})}
	call, cancel := context.WithCancel(ctx)
	w := &timeoutWriter{timeoutFile: timeoutFile{ctx: call}, out: out}
	cancel()
	if n, err := w.Write([]byte("x")); n != 0 || !errors.Is(err, context.Canceled) {
		t.Errorf("%d, %v", n, err)
	}
	if err := w.Commit(); !errors.Is(err, context.Canceled) {
		t.Errorf("committed: %v", err)
	}
	w.Cancel()
	close(out.until)
	<-out.cancelled
}
