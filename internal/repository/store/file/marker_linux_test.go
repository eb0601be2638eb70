package file

import (
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"

	"github.com/requeen/requeen/internal/repository/layout"
)

// A repository of an earlier requeen may lie beside directories that are somebody else's: that
// they can't be read says nothing of it.
func TestARepositoryBesideWhatCantBeRead(t *testing.T) {
	d := newOnDisk(t)
	d.mkdir(filepath.Join(d.dir, "prod", testID))
	d.mkdir(filepath.Join(d.dir, "postgres"))
	if err := os.Chmod(filepath.Join(d.dir, "postgres"), 0); err != nil {
		t.Fatal(err)
	}
	for at := d.dir; at != "/" && at != os.TempDir(); at = filepath.Dir(at) {
		if err := os.Chmod(at, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Chown(filepath.Join(d.dir, "prod"), 65534, -1); err != nil && os.Geteuid() == 0 {
		t.Fatal(err)
	}
	r := d.open()
	if err := os.Chmod(d.dir, 0o555); err != nil { // without root, the test owns it
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.Chmod(d.dir, 0o755) })
	defer runtime.UnlockOSThread()
	runtime.LockOSThread()
	if err := syscall.Setfsuid(65534); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = syscall.Setfsuid(os.Geteuid()) }()
	if _, err := os.ReadDir(filepath.Join(d.dir, "postgres")); err == nil {
		t.Fatal("it can be read")
	}
	if used, err := r.usedBefore(); !used || err != nil {
		t.Errorf("used %v: %v", used, err)
	}
	if err := r.begin(); err != nil || !absent(filepath.Join(d.dir, layout.RootMarkerFileName)) {
		t.Errorf("only the cluster's own directory can be written to: %v", err)
	}
	if err := r.CheckWritable(t.Context(), "prod"); err != nil {
		t.Errorf("a backup can be stored there: %v", err)
	}
}
