//go:build slow

package host

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// newMountHost has a place that is a mount point, with lost+found and old data.
func newMountHost(t *testing.T) *dataHost {
	t.Helper()
	d := newDataHost(t)
	d.r.ID = "r1.volume.pg"
	write(t, d.path("mounts"), "31 30 8:2 / "+strings.ReplaceAll(d.r.Place, " ", `\040`)+" rw shared:2 - ext4 /dev/sdb1 rw\n", 0o644)
	write(t, d.r.Place+"/base/0", "old", 0o600)
	if err := os.Mkdir(d.r.Place+"/lost+found", 0o700); err != nil {
		t.Fatal(err)
	}
	return d
}

// insideIsRestored asserts that the old data are in one set-aside that no backup reads, removes it, and asserts that
// the archive is left.
func (d *dataHost) insideIsRestored() {
	d.t.Helper()
	asides := d.dataAsides()
	if len(asides) != 1 || filepath.Dir(asides[0]) != d.r.Place || read(d.t, asides[0]+"/old")+read(d.t, asides[0]+"/base/0") != "oldold" {
		d.t.Fatalf("set aside are %q", asides)
	}
	if _, names, _ := d.readSource(DataSource{Path: d.r.Place}); !slices.Equal(names, []string{"./", "./.hidden", "./base/", "./base/1", "./base/2", "./link", "./sparse"}) {
		d.t.Errorf("the next backup holds %q", names)
	}
	id := strings.TrimPrefix(filepath.Base(asides[0]), ".requeen-")
	if err := d.host.RemoveDataAside(d.t.Context(), "prod", 7, "machine1", id, asides[0]); err != nil {
		d.t.Fatal(err)
	}
	d.isRestored()
	if left, _ := filepath.Glob(d.r.Place + "/.requeen-*"); len(left) > 0 || !exists(d.r.Place+"/lost+found") || exists(d.path("state/restores/"+id)) {
		d.t.Errorf("left: %q, or lost+found is gone, or the record stays", left)
	}
}

func TestRestoreDataOntoAMountPoint(t *testing.T) {
	d := newMountHost(t)
	d.r.Fill = true
	if got, err := d.restore(d.whole()); err != nil || !got.Kept {
		t.Fatalf("fill: %+v, %v", got, err)
	}
	d.holds("base/0", "old")
	d.r.Fill = false
	got, err := d.restore(d.whole())
	if err != nil || len(got.Asides) != 1 {
		t.Fatalf("%+v, %v", got, err)
	}
	table := read(t, d.path("mounts"))
	write(t, d.path("mounts"), "", 0o644)
	if err := d.host.RemoveDataAside(t.Context(), "prod", 7, "machine1", d.r.ID, got.Asides[0]); !errors.Is(err, ErrGuard) {
		t.Errorf("removed while the disk is away: %v", err)
	}
	write(t, d.path("mounts"), table, 0o644)
	d.insideIsRestored()
}

// TestRestoreDataFillsANewFileSystem: lost+found is no data.
func TestRestoreDataFillsANewFileSystem(t *testing.T) {
	d := newMountHost(t)
	if err := errors.Join(os.RemoveAll(d.r.Place+"/base"), os.Remove(d.r.Place+"/old")); err != nil {
		t.Fatal(err)
	}
	d.r.Fill, d.r.Mounted = true, MountedVolume{Name: "pg", Witness: d.r.Place}
	if got, err := d.restore(d.whole()); err != nil || got.Kept || len(got.Asides) > 0 {
		t.Fatalf("%+v, %v", got, err)
	}
	d.isRestored()
	for id, want := range map[string]string{d.r.ID: "pg", "other": ""} {
		if name, err := d.host.RestoredVolume(t.Context(), id); name != want || err != nil {
			t.Errorf("the volume of %s is %q, %v", id, name, err)
		}
	}
}

// interruptEverywhere kills a restore at each change that it makes. It is then continued, followed by another
// restore, or given up; check is told whether the new data are to be in place.
func interruptEverywhere(t *testing.T, points int, prepare func(*testing.T) *dataHost, check func(d *dataHost, replaced bool)) {
	first, stride := drawn(t, 7)
	for n := first; n < 3*points; n += stride {
		t.Run(strconv.Itoa(n), func(t *testing.T) {
			d := prepare(t)
			d.cutAt(1 + n/3)
			_, err := d.restore(d.whole())
			if err != nil && 1+n/3 == points {
				t.Error("there are more points than are tried")
			}
			_ = os.Remove(d.path("cut.at"))
			replaced := true
			switch {
			case err == nil:
			case n%3 == 0:
				replaced, err = d.host.ForgetData(t.Context(), d.r)
			case n%3 == 1:
				_, err = d.restore(d.whole())
			default:
				d.r.ID = "r2.volume.pg"
				_, err = d.restore(d.whole())
				for _, aside := range d.dataAsides() { // the first restore may have been finished
					if strings.HasSuffix(aside, d.r.ID) && len(d.dataAsides()) == 2 {
						err = errors.Join(err, d.host.RemoveDataAside(t.Context(), "prod", 7, "machine1", d.r.ID, aside))
					}
				}
			}
			if err != nil {
				t.Fatal(err)
			}
			check(d, replaced)
		})
	}
}

func TestRestoreDataOntoAMountPointInterrupted(t *testing.T) {
	interruptEverywhere(t, 38, newMountHost, func(d *dataHost, replaced bool) {
		if replaced {
			d.insideIsRestored()
			return
		}
		d.holds("base/0", "old")
		if left, _ := filepath.Glob(d.r.Place + "/.requeen-*"); len(left) > 0 || len(d.dataAsides()) > 0 {
			d.t.Errorf("left: %q", left)
		}
	})
}

// TestRestoreDataKeepsWhatCameBetween: an entry that somebody wrote after an interruption, under a name that the
// archive has too, is set aside.
func TestRestoreDataKeepsWhatCameBetween(t *testing.T) {
	d := newMountHost(t)
	write(t, d.path("bin/mv"), "#!/bin/sh\ncase \"$*\" in *.new/*) exit 1 ;; esac\nPATH=$REAL_PATH exec mv \"$@\"\n", 0o755)
	if _, err := d.restore(d.whole()); err == nil {
		t.Fatal("it was not interrupted")
	}
	if err := os.Remove(d.path("bin/mv")); err != nil {
		t.Fatal(err)
	}
	write(t, d.r.Place+"/base/theirs", "between", 0o600)
	got, err := d.restore(d.whole())
	if err != nil || len(got.Asides) != 2 || read(t, got.Asides[1]+"/base/theirs") != "between" || read(t, d.r.Place+"/base/1") != "row" {
		t.Errorf("%+v, %v", got, err)
	}
}
