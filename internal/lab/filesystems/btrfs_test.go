//go:build lab

package filesystems

import (
	"bytes"
	"context"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

func does(t *testing.T, name string, args ...string) {
	t.Helper()
	if out, err := exec.CommandContext(context.WithoutCancel(t.Context()), name, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %s: %v: %s", name, strings.Join(args, " "), err, out)
	}
}

// mounted mounts something for as long as the test runs.
func mounted(t *testing.T, args ...string) {
	t.Helper()
	does(t, "mount", args...)
	t.Cleanup(func() { does(t, "umount", "-R", args[len(args)-1]) })
}

// btrfs is a new file system, on a file of its own.
func btrfs(t *testing.T) string {
	t.Helper()
	if err := lab.Install(t.Context(), map[string]string{"mkfs.btrfs": "btrfs-progs"}, func(text string) { t.Log(text) }); err != nil {
		t.Fatal(err)
	}
	image, dir := filepath.Join(t.TempDir(), "image"), t.TempDir()
	does(t, "truncate", "-s", "256M", image)
	does(t, "mkfs.btrfs", "-q", image)
	mounted(t, "-o", "loop", image, dir)
	return dir
}

func write(t *testing.T, name, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// TestSubvolumesComeAlong: a database in a nested subvolume is in the backup of the
// directory around it, and comes back with it, also where that directory is a subvolume
// itself. Snapshots and other file systems are left out, by name.
func TestSubvolumesComeAlong(t *testing.T) {
	root := btrfs(t)
	app := filepath.Join(root, "app")
	does(t, "btrfs", "subvolume", "create", app)
	for _, nested := range []string{"pgdata", ".snapshots"} {
		does(t, "btrfs", "subvolume", "create", filepath.Join(app, nested))
	}
	write(t, filepath.Join(app, "app.conf"), "config")
	write(t, filepath.Join(app, "pgdata", "base", "1"), "rows")
	write(t, filepath.Join(app, ".snapshots", "1", "app.conf"), "older")
	elsewhere := filepath.Join(app, "a*[b]")
	if err := os.Mkdir(elsewhere, 0o755); err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(app, "ab", "like it"), "mine")
	does(t, "mount", "-t", "tmpfs", "none", elsewhere)
	write(t, filepath.Join(elsewhere, "else"), "not of it")

	pool, err := host.NewPool([]ssh.Target{{Name: "here", Local: true}}, host.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { pool.Close() })
	h, _ := pool.Host("here")
	text, err := os.ReadFile("/etc/machine-id")
	if err != nil {
		t.Fatal(err)
	}
	machine := strings.TrimSpace(string(text))
	stream, err := h.OpenSource(t.Context(), machine, host.DataSource{Path: app})
	if err != nil {
		t.Fatal(err)
	}
	archive, err := io.ReadAll(stream)
	if err != nil || stream.Close() != nil {
		t.Fatal(err, stream.Close())
	}
	does(t, "umount", elsewhere)
	if left := stream.Apart(); !slices.Equal(left, []string{elsewhere, filepath.Join(app, ".snapshots")}) {
		t.Errorf("left out: %q", left)
	}

	write(t, filepath.Join(app, "pgdata", "base", "1"), "damaged")
	mounted(t, "-t", "tmpfs", "none", stateDir(t)) // what requeen keeps on a host
	done, err := h.RestoreData(t.Context(), host.DataRestore{ID: "r1", Cluster: "prod", Token: 1, MachineID: machine, Place: app, Backup: "b1",
		Bytes: int64(len(archive)), Files: 10, Unused: func(context.Context) error { return nil }},
		func(context.Context) (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(archive)), nil })
	if err != nil || len(done.Asides) != 1 {
		t.Fatal(done, err)
	}
	for name, want := range map[string]string{"app.conf": "config", "pgdata/base/1": "rows", "ab/like it": "mine", ".snapshots/1/app.conf": "", "a*[b]/else": ""} {
		if got, _ := os.ReadFile(filepath.Join(app, name)); string(got) != want {
			t.Errorf("%s holds %q, want %q", name, got, want)
		}
	}
	if got, _ := os.ReadFile(filepath.Join(done.Asides[0], "pgdata", "base", "1")); string(got) != "damaged" {
		t.Errorf("what was in its place: %q", got)
	}
}

// stateDir is there, whoever made it.
func stateDir(t *testing.T) string {
	t.Helper()
	const dir = "/var/lib/requeen"
	if _, err := os.Stat(dir); err != nil {
		if err := os.Mkdir(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = os.Remove(dir) })
	}
	return dir
}
