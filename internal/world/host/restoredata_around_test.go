//go:build slow

package host

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/state"
)

// newAroundHost has a place with old data at two levels, and another file system on base/disk.
func newAroundHost(t *testing.T) *dataHost {
	t.Helper()
	d := newDataHost(t)
	d.r.ID, d.r.Apart = "r1.volume.pg", []string{d.r.Place + "/base/disk"}
	write(t, d.path("mounts"), "31 30 8:2 / "+strings.ReplaceAll(d.r.Apart[0], " ", `\040`)+" rw shared:2 - ext4 /dev/sdb1 rw\n", 0o644)
	write(t, d.r.Place+"/base/0", "old", 0o600)
	write(t, d.r.Place+"/base/disk/own", "own", 0o600)
	return d
}

// isRestoredAround asserts that the other file system has stayed, and that the old data are in one set-aside.
func (d *dataHost) isRestoredAround() {
	d.t.Helper()
	asides := d.dataAsides()
	if len(asides) != 1 || read(d.t, asides[0]+"/old")+read(d.t, asides[0]+"/base/0")+read(d.t, d.r.Place+"/base/disk/own") != "oldoldown" {
		d.t.Fatalf("set aside are %q", asides)
	}
	id := strings.TrimPrefix(filepath.Base(asides[0]), ".requeen-")
	if err := errors.Join(d.host.RemoveDataAside(d.t.Context(), "prod", 7, "machine1", id, asides[0]), os.Remove(d.r.Place+"/base/disk/own")); err != nil {
		d.t.Fatal(err)
	}
	d.isRestored()
}

func TestRestoreDataAroundAMount(t *testing.T) {
	d := newAroundHost(t)
	apart := d.r.Apart
	d.r.Apart = nil
	if _, err := d.restore(d.whole()); !errors.Is(err, ErrGuard) {
		t.Fatalf("a mount where the archive may have data: %v", err)
	}
	d.r.Apart = apart
	if _, err := d.restore(d.whole()); err != nil {
		t.Fatal(err)
	}
	d.isRestoredAround()
}

func TestAMountBelowFillsNoPlace(t *testing.T) {
	d := newAroundHost(t)
	d.r.Fill = true
	if err := os.Remove(d.r.Place + "/old"); err != nil {
		t.Fatal(err)
	}
	if got, err := d.restore(d.whole()); err != nil || !got.Kept {
		t.Fatalf("with a file beside the mount: %+v, %v", got, err)
	}
	if err := os.Remove(d.r.Place + "/base/0"); err != nil {
		t.Fatal(err)
	}
	if got, err := d.restore(d.whole()); err != nil || got.Kept || len(got.Asides) > 0 {
		t.Fatalf("%+v, %v", got, err)
	}
	d.holds(".hidden", "base/1", "base/2", "base/disk/own", "link", "sparse")
}

func TestRestoreDataAroundAMountInterrupted(t *testing.T) {
	interruptEverywhere(t, 50, newAroundHost, func(d *dataHost, replaced bool) {
		if replaced {
			d.isRestoredAround()
			return
		}
		d.holds("base/0", "base/disk/own", "old")
		if left, _ := filepath.Glob(d.r.Place + "/.requeen-*"); len(left) > 0 {
			d.t.Errorf("left: %q", left)
		}
	})
}

func TestMakeLinksReplacesOnlyEmptyDirectories(t *testing.T) {
	d, g := newDataHost(t), Guard{Cluster: "prod", Token: 7, MachineID: "machine1"}
	write(t, d.path("taken"), "theirs", 0o600)
	if err := os.Mkdir(d.path("empty"), 0o700); err != nil {
		t.Fatal(err)
	}
	links := []state.Link{{Path: d.path("live/x/new"), Target: "../a"}, {Path: d.path("empty"), Target: "b"}, {Path: d.path("taken"), Target: "c"}, {Path: d.path("later"), Target: "d"}}
	for range 2 {
		if err := d.host.MakeLinks(t.Context(), g, links); err != nil {
			t.Fatal(err)
		}
	}
	for i, want := range []string{"../a", "b", "", ""} {
		if target, _ := os.Readlink(links[i].Path); target != want {
			t.Errorf("%s leads to %q, want %q", links[i].Path, target, want)
		}
	}
}
