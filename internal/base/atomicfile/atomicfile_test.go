package atomicfile

import (
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestWriteReplacesWholeAndPrivate(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "file")
	if err := os.WriteFile(path, []byte("an older and longer file that all may read"), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := Write(path, []byte("new")); err != nil {
		t.Fatal(err)
	}
	data, err := os.ReadFile(path)
	info, err2 := os.Stat(path)
	if err != nil || err2 != nil || string(data) != "new" || info.Mode().Perm() != 0o600 {
		t.Errorf("%q, %v (%v, %v)", data, info.Mode(), err, err2)
	}
	if entries, _ := os.ReadDir(dir); len(entries) != 1 {
		t.Errorf("files are left: %v", entries)
	}
}

func TestWriteThatFailsLeavesNothing(t *testing.T) {
	dir := t.TempDir()
	if err := Write(filepath.Join(dir, "gone", "file"), nil); err == nil {
		t.Error("into no directory: no error")
	}
	taken := filepath.Join(dir, "taken")
	if err := os.Mkdir(taken, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := Write(taken, []byte("x")); err == nil {
		t.Error("over a directory: no error")
	}
	if entries, _ := os.ReadDir(dir); len(entries) != 1 {
		t.Errorf("files are left: %v", entries)
	}
}

// TestWhatIsNoFileStaysWhatItIs: as root, /dev/null would be replaced by a file, and the
// machine with it be broken.
func TestWhatIsNoFileStaysWhatItIs(t *testing.T) {
	dir := t.TempDir()
	pipe, link, file := filepath.Join(dir, "pipe"), filepath.Join(dir, "link"), filepath.Join(dir, "file")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte("old"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(file, link); err != nil {
		t.Fatal(err)
	}
	reader, err := os.OpenFile(pipe, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	for _, path := range []string{pipe, link} {
		before, err := os.Lstat(path)
		if err != nil {
			t.Fatal(err)
		}
		if err := Write(path, []byte("new")); err != nil {
			t.Fatal(err)
		}
		if after, err := os.Lstat(path); err != nil || after.Mode().Type() != before.Mode().Type() {
			t.Errorf("%s was %v, and is %v (%v)", path, before.Mode(), after.Mode(), err)
		}
	}
	read := make([]byte, 3)
	if _, err := io.ReadFull(reader, read); err != nil || string(read) != "new" {
		t.Errorf("through the pipe came %q (%v)", read, err)
	}
	if data, err := os.ReadFile(file); err != nil || string(data) != "new" {
		t.Errorf("through the link came %q (%v)", data, err)
	}
}

// TestAShareThatSyncsNoDirectories: what was written there is no failure. The kernel's own
// directories can't be synced either.
func TestAShareThatSyncsNoDirectories(t *testing.T) {
	if err := SyncDir("/proc/self", (*os.File).Sync); err != nil {
		t.Error(err)
	}
}

// noModes is a file on a share that sets the modes itself.
type noModes struct{}

func (noModes) Chmod(os.FileMode) error {
	return &os.PathError{Op: "chmod", Path: "file", Err: syscall.EPERM}
}

func TestAShareThatSetsModesItself(t *testing.T) {
	if err := SetMode(noModes{}, 0o600); err != nil {
		t.Error(err)
	}
}
