//go:build slow

package host

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// TestBeside: whatever leads to a directory, to one in it or above it, is called so; a name
// that only looks alike is not.
func TestBeside(t *testing.T) {
	f := newFakeHost(t)
	disk, data := f.path("mnt/disk1"), f.path("data")
	write(t, disk+"/pg/base/1", "", 0o600)
	write(t, f.path("data2/pg/1"), "", 0o600)
	if err := errors.Join(os.Symlink(disk, data), os.Symlink(data+"/pg/base", f.path("a base"))); err != nil {
		t.Fatal(err)
	}
	dirs := []string{data + "/pg", data + "/pg/base", f.path("a base"), data, disk, f.dir, f.path("data2/pg"), disk + "/pg/gone", disk + "/pg2", disk + "/two\nlines"}
	for _, place := range []string{disk + "/pg", data + "/pg"} {
		above := filepath.Dir(place)
		want := map[string]string{dirs[0]: place, dirs[1]: place + "/base", dirs[2]: place + "/base", dirs[3]: above, dirs[4]: above,
			dirs[6]: dirs[6], dirs[7]: place + "/gone", dirs[8]: dirs[8], dirs[9]: dirs[9], f.dir: filepath.Dir(filepath.Dir(above))}
		if place == data+"/pg" {
			want[f.dir] = filepath.Dir(f.dir) // as far above as it really is
		}
		names, err := f.host.Beside(context.Background(), "machine1", place, dirs)
		if diff := cmp.Diff(want, names); diff != "" || err != nil {
			t.Errorf("of %s: %v (-want +got):\n%s", place, err, diff)
		}
	}
	if _, err := f.host.Beside(context.Background(), "other", disk, dirs); !errors.Is(err, ErrGuard) {
		t.Errorf("another machine: %v", err)
	}
}

// TestBesideADeadShare: a container that mounts a share whose server is gone keeps nobody
// from telling who uses another directory. One path on the share is waited for, no more.
func TestBesideADeadShare(t *testing.T) {
	f := newFakeHost(t)
	place, share := f.path("srv/pg"), f.path("share")
	write(t, place+"/1", "", 0o600)
	write(t, f.path("mounts"), "25 1 8:1 / / rw - ext4 /dev/sda1 rw\n40 25 0:50 / "+share+" rw - nfs4 nas:/x rw\n", 0o600)
	real, err := exec.LookPath("readlink")
	if err != nil {
		t.Fatal(err)
	}
	write(t, f.path("bin/readlink"), "#!/bin/sh\ncase $3 in "+share+"/*) echo asked >>"+f.path("asked")+"; "+f.stuck()+" ;; esac\nexec "+real+" \"$@\"\n", 0o700)
	f.host.Env = append(f.host.Env, "mount_table="+f.path("mounts"), "beside_seconds=3")
	if err := os.Symlink(place, f.path("link")); err != nil {
		t.Fatal(err)
	}
	dirs := []string{share + "/a", share + "/b", f.path("link")}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	names, err := f.host.Beside(ctx, "machine1", place, dirs)
	if diff := cmp.Diff(map[string]string{dirs[0]: dirs[0], dirs[1]: dirs[1], dirs[2]: place}, names); diff != "" || err != nil {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
	if asked, _ := os.ReadFile(f.path("asked")); string(asked) != "asked\n" {
		t.Errorf("the share was asked: %q", asked)
	}
}

func TestBesideADeadShareWithTheTimeoutOfUutils(t *testing.T) {
	f := newFakeHost(t)
	place, share := f.path("srv/pg"), f.path("share")
	write(t, place+"/1", "", 0o600)
	write(t, f.path("mounts"), "25 1 8:1 / / rw - ext4 /dev/sda1 rw\n40 25 0:50 / "+share+" rw - nfs4 nas:/x rw\n", 0o600)
	write(t, f.path("bin/timeout"), "#!/bin/sh\nshift 3\ncase $* in *"+share+"/*) echo asked >>"+f.path("asked")+
		"; exit 124 ;; esac\nexec \"$@\"\n", 0o700)
	f.host.Env = append(f.host.Env, "mount_table="+f.path("mounts"))
	_, err := f.host.Beside(t.Context(), "machine1", place, []string{share + "/a", share + "/b"})
	if asked, _ := os.ReadFile(f.path("asked")); string(asked) != "asked\n" || err != nil {
		t.Errorf("%v; the share was asked: %q", err, asked)
	}
}
