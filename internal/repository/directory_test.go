package repository

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/lock"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store/file"
	"github.com/requeen/requeen/internal/repository/store/storetest"
	"github.com/requeen/requeen/internal/repository/wait"
)

// What a NAS has put among the backups, and lets nobody else read or remove, hides none of them
// and keeps none from being removed.
func TestBackupsBesideWhatIsANASs(t *testing.T) {
	r, root := newRepository(t)
	store1(t, r, testID, map[string][]byte{"swarm.tar": []byte("x")})
	own := filepath.Join(root, "prod", testID)
	for at := root; at != "/" && at != os.TempDir(); at = filepath.Dir(at) {
		if err := os.Chmod(at, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	for _, dir := range []string{filepath.Join(root, "prod"), own, filepath.Join(own, layout.ManifestName)} {
		if err := os.Chown(dir, 65534, -1); err != nil && os.Geteuid() == 0 {
			t.Fatal(err)
		}
	}
	unread, kept := filepath.Join(root, "prod", ".AppleDouble"), filepath.Join(own, "@eaDir")
	if err := errors.Join(os.Mkdir(unread, 0o755), os.Mkdir(kept, 0o755), os.WriteFile(filepath.Join(kept, "index"), nil, 0o600), os.Chmod(kept, 0o555), os.Chmod(unread, 0)); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = errors.Join(os.Chmod(kept, 0o755), os.Chmod(unread, 0o755)) }()
	if os.Geteuid() == 0 { // who may read everything
		if err := syscall.Seteuid(65534); err != nil {
			t.Fatal(err)
		}
		defer func() { _ = syscall.Seteuid(0) }()
	}
	if list, err := r.List(ctx); err != nil || len(list) != 1 || list[0].Problem != nil {
		t.Errorf("listed: %+v, %v", list, err)
	}
	if err := r.Remove(ctx, testID); err != nil {
		t.Error(err)
	}
	if left, err := os.ReadDir(own); err != nil || len(left) != 1 {
		t.Errorf("left: %v, %v", left, err)
	}
}

// Whatever is asked of a repository whose disk is gone says so, and not that a backup is missing.
func TestARepositoryWhoseDiskIsGone(t *testing.T) {
	root, seen := filepath.Join(t.TempDir(), "usb"), t.TempDir()
	r, err := Open(ctx, Options{URL: "file://" + root, Cluster: "prod", Plaintext: true, Seen: seen})
	if err != nil {
		t.Fatal(err)
	}
	storedIn(t, r)
	device, _ := filepath.Glob(filepath.Join(seen, ".*")) // a real disk is another device
	if err := errors.Join(os.RemoveAll(root), os.WriteFile(device[0], []byte("0 2"), 0o600)); err != nil {
		t.Fatal(err)
	}
	for name, do := range map[string]func() error{
		"list":      func() error { _, err := r.List(ctx); return err },
		"get":       func() error { _, err := r.GetBackup(ctx, testID); return err },
		"read lock": func() error { _, err := r.Lock().ReadLock(ctx); return err },
		"lock":      func() error { _, err := r.Lock().Acquire(ctx, lock.Options{}); return err },
		"store":     func() error { _, err := r.Create(ctx, testID); return err },
		"verify":    func() error { return r.VerifyObjects(ctx, testID) },
		"remove":    func() error { return r.Remove(ctx, testID) },
		"first use": func() error { _, err := r.FirstUse(); return err },
	} {
		if err := do(); !errors.Is(err, repoerr.ErrNotMounted) || errors.Is(err, repoerr.ErrNotFound) || !absent(root) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// What can't be read is not taken for absent (safety rule 4).
func TestFileStoreTellsWhatItCannotList(t *testing.T) {
	root := t.TempDir()
	if err := os.WriteFile(filepath.Join(root, "prod"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	r, err := Open(ctx, Options{URL: "file://" + root, Cluster: "prod"})
	if err != nil {
		t.Fatal(err)
	}
	if list, err := r.List(ctx); !errors.Is(err, repoerr.ErrUnavailable) || !strings.Contains(err.Error(), root) {
		t.Errorf("a file in the place of a directory: %v, %v", list, err)
	}
	loop := filepath.Join(root, "loop")
	if err := os.Symlink(loop, loop); err != nil {
		t.Fatal(err)
	}
	if _, err := file.Open(storetest.At(t, "file://"+root)).List(ctx, "loop/"); err == nil {
		t.Error("a directory that can't be opened lists as empty")
	}
}

// A share whose server is gone keeps nobody for longer than a context: an interrupt ends a
// command, and a run that is given up gives back the cluster's lock.
func TestAHungShareKeepsNobody(t *testing.T) {
	was := wait.HungFor
	wait.HungFor = time.Millisecond
	defer func() { wait.HungFor = was }()
	r, root := newRepository(t)
	store1(t, r, testID, map[string][]byte{"swarm.tar": storetest.Content(1, 1000)})
	other, _ := newRepository(t)
	look := func(name string, f func(context.Context) error) {
		t.Helper()
		call, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
		defer cancel()
		ended := make(chan error, 1)
		go func() { ended <- f(call) }()
		select {
		case err := <-ended:
			if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "does not answer") {
				t.Errorf("%s: %v", name, err)
			}
		case <-time.After(10 * time.Second):
			t.Errorf("%s: it hangs", name)
		}
	}
	place := filepath.Join(root, "prod", testID)
	hang(t, filepath.Join(place, "swarm.tar.zst.age"))
	look("verified", func(c context.Context) error { return r.VerifyObjects(c, testID) })
	hang(t, filepath.Join(place, layout.ManifestName))
	look("copied", func(c context.Context) error { _, err := other.Copy(c, r, testID, nil); return err })
	look("looked at", func(c context.Context) error { _, err := r.GetBackup(c, testID); return err })
	if err := r.Close(); err != nil {
		t.Error(err)
	}
}

// hang makes whoever opens a file wait, as on a share whose server is gone, until the test ends.
func hang(t *testing.T, path string) {
	t.Helper()
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { // a writer lets the readers go
		if f, err := os.OpenFile(path, os.O_RDWR, 0); err == nil {
			f.Close()
		}
	})
}
