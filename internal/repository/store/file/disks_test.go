package file

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/layout"
)

// A directory anywhere is waited for where a mount unit of this machine names it, also at its
// first use, when nothing is remembered of it. Units that nobody wants are no matter.
func TestADiskOfAMountUnitIsWaitedFor(t *testing.T) {
	d := newOnDisk(t)
	d.dir = filepath.Join(d.machine, "srv", "my-nas", "backups")
	d.mkdir(d.dir)
	disk := filepath.Dir(d.dir)
	unit := strings.NewReplacer("-", `\x2d`, "/", "-").Replace(disk[1:]) + ".mount"
	units, vendor := filepath.Join(d.machine, "units"), filepath.Join(d.machine, "vendor.mount")
	d.mkdir(filepath.Join(units, "remote-fs.target.wants"))
	put := func(file string, do func(file string) error) {
		t.Helper()
		if err := do(file); err != nil {
			t.Fatal(err)
		}
	}
	text := func(file string) error { return os.WriteFile(file, []byte("[Mount]\nWhat=nas:/srv\n"), 0o644) }
	put(vendor, text)
	enable := func(file string) error { return os.Symlink(vendor, file) }
	marker := filepath.Join(d.dir, layout.RootMarkerFileName)
	for _, name := range []string{unit, strings.TrimSuffix(unit, ".mount") + ".automount"} {
		file := filepath.Join(units, "remote-fs.target.wants", name)
		put(file, enable)
		d.refuses(file, "nothing is mounted at "+disk, "systemctl start '"+unit+"'", "delete '"+file+"'")
		for _, age := range []time.Duration{time.Hour, -time.Hour} { // a repository that was moved to the disk, and one that lies here
			put(marker, func(file string) error { return os.WriteFile(file, nil, 0o644) })
			put(marker, func(file string) error { return os.Chtimes(file, time.Time{}, time.Now().Add(-age)) })
			if _, err := d.open().List(ctx, "prod/"); (err != nil) != (age > 0) {
				t.Errorf("%s with a marker of %s ago: %v", name, age, err)
			}
		}
		put(marker, os.Remove)
		put(filepath.Join(d.machine, "seen"), os.RemoveAll)
		for _, masked := range []string{unit, name} { // its link stays
			put(filepath.Join(units, masked), func(file string) error { return os.Symlink(os.DevNull, file) })
			if first, err := d.open().FirstUse(); err != nil || first == nil {
				t.Errorf("%s with %s masked: %+v, %v", name, masked, first, err)
			}
			put(filepath.Join(units, masked), os.Remove)
		}
		put(file, os.Remove)
	}
	put(filepath.Join(units, unit), text)
	if first, err := d.open().FirstUse(); err != nil || first == nil {
		t.Errorf("a unit that nothing wants: %+v, %v", first, err)
	}
}

// The name of a unit is read as systemd-escape writes it.
func TestUnitPlace(t *testing.T) {
	for unit, want := range map[string]string{"backup.mount": "/backup", "srv-nas.mount": "/srv/nas", `srv-my\x2dnas.mount`: "/srv/my-nas",
		`srv-K\xc3\xbcche.mount`: "/srv/Küche", "-.mount": "/", `a\xzz.mount`: `/a\xzz`, `a\x2.mount`: `/a\x2`} {
		if have := unitPlace(unit); have != want {
			t.Errorf("%s is of %s", unit, have)
		}
	}
}

// A directory that is to be shown at a second place, and is not, leaves an ordinary directory there.
func TestABindMountIsWaitedFor(t *testing.T) {
	if mounts() == nil {
		return // such a mount can't be told from none
	}
	d := newOnDisk(t)
	d.dir = filepath.Join(d.machine, "backup")
	d.mkdir(d.dir)
	if err := os.WriteFile(filepath.Join(d.machine, "fstab"), []byte("/data/backup "+d.dir+" none bind,nofail 0 0\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	d.refuses("a directory shown at a second place", "mount "+d.dir)
}
