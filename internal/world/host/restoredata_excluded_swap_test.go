//go:build slow

package host

import (
	"os"
	"testing"
)

// TestExcludedFilesStayWhereverARestoreIsInterrupted: they are the same files, and so were not copied.
func TestExcludedFilesStayWhereverARestoreIsInterrupted(t *testing.T) {
	for name, c := range map[string]struct {
		points  int
		newHost func(*testing.T) *dataHost
	}{"beside": {34, newDataHost}, "inside": {45, newMountHost}} {
		t.Run(name, func(t *testing.T) {
			witnesses := map[string]string{"/media/film": "film", "/base/new/a.log": "log"} // hard links
			interruptEverywhere(t, c.points, func(t *testing.T) *dataHost {
				d := c.newHost(t)
				d.r.ID, d.r.Exclude, d.host.helperPath = "r1.volume.pg", []string{"/media", "*.log"}, itself.path
				for file, witness := range witnesses {
					write(t, d.r.Place+file, "only here", 0o600)
					if err := os.Link(d.r.Place+file, d.path(witness)); err != nil {
						t.Fatal(err)
					}
				}
				if err := os.Chmod(d.r.Place+"/base/new", 0o751); err != nil {
					t.Fatal(err)
				}
				return d
			}, func(d *dataHost, replaced bool) {
				for file, witness := range witnesses {
					was, _ := os.Stat(d.path(witness))
					if is, err := os.Stat(d.r.Place + file); !os.SameFile(was, is) {
						d.t.Fatalf("%s has not stayed: %v", file, err)
					}
				}
				if dir, _ := os.Stat(d.r.Place + "/base/new"); dir.Mode().Perm() != 0o751 || exists(d.r.Place+"/old") == replaced {
					d.t.Errorf("its directory has the mode %v, or the other data are wrong", dir.Mode())
				}
			})
		})
	}
}
