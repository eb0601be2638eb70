//go:build slow

package host

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"
)

// TestAnOldCutRestoreReplacesNothingLater: a host went down in the middle of a restore, and nobody went on with it.
// The application has worked in the place since. Weeks later a recovery restores only what is lost: the place holds
// something, and is to be left as it is. The old restore must not come to its end there, with the data of its day.
func TestAnOldCutRestoreReplacesNothingLater(t *testing.T) {
	for n := 20; n <= 25; n++ { // about its renames
		t.Run(strconv.Itoa(n), func(t *testing.T) {
			d := newDataHost(t)
			d.cutAt(n)
			_, _ = d.restore(d.whole())
			_ = os.Remove(d.path("cut.at"))
			cut, _ := filepath.Glob(d.r.Place + "*/*")
			write(t, d.r.Place+"/weeks", "of work", 0o600)
			d.r.ID, d.r.Fill = "r2-volume-pg", true
			got, err := d.restore(d.whole())
			if err != nil || !got.Kept {
				t.Errorf("%+v, %v", got, err)
			}
			if !exists(d.r.Place + "/weeks") {
				t.Errorf("the place was to be kept (%+v), and what the application wrote is not in it any more. The cut had left %q", got, cut)
			}
		})
	}
}

// TestACutRestoreGetsItsLabels: a host went down while the labels of restored data were set, which takes minutes for a
// large database. Another restore finds the place filled and leaves it. Without its labels no container may read the
// data where SELinux is on: they have to be set then.
func TestACutRestoreGetsItsLabels(t *testing.T) {
	d := newDataHost(t)
	whole := read(t, d.path("bin/restorecon"))
	write(t, d.path("bin/restorecon"), "#!/bin/sh\nkill -9 $PPID\n", 0o755)
	if _, err := d.restore(d.whole()); err == nil {
		t.Fatal("it was not cut")
	}
	write(t, d.path("bin/restorecon"), whole, 0o755)
	_ = os.Remove(d.path("calls"))
	write(t, d.path("calls"), "", 0o644)
	d.r.ID, d.r.Fill = "r2-volume-pg", true
	if got, err := d.restore(d.whole()); err != nil || !got.Kept {
		t.Fatalf("%+v, %v", got, err)
	}
	d.isRestored()
	d.relabelled(d.r.Place)
}
