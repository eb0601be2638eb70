package file

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
)

// onDisk is a repository in a directory that stands for a mounted disk, on a machine of
// its own.
type onDisk struct {
	t       *testing.T
	machine string
	dir     string // of the repository
}

func newOnDisk(t *testing.T) onDisk {
	machine := t.TempDir()
	return onDisk{t, machine, filepath.Join(machine, "mnt", "usb", "backups")}
}

// open returns the store as a new process on the machine sees it.
func (d onDisk) open() *fileStore {
	s := newFileStore(d.dir)
	s.seen = filepath.Join(d.machine, "seen")
	s.disks = disks{table: filepath.Join(d.machine, "fstab"), places: []string{filepath.Join(d.machine, "mnt")}, units: filepath.Join(d.machine, "units"), root: d.machine}
	return s
}

func (d onDisk) backUp() {
	d.t.Helper()
	if err := store.WriteAll(ctx, d.open(), "prod/"+testID+"/"+layout.ManifestName, []byte("{}")); err != nil {
		d.t.Fatal(err)
	}
}

func (d onDisk) mkdir(path string) {
	d.t.Helper()
	if err := os.MkdirAll(path, 0o755); err != nil {
		d.t.Fatal(err)
	}
}

// refuses checks that everything that looks at the repository or writes there says that it
// is not the one that it was, and that nothing is made.
func (d onDisk) refuses(what string, words ...string) {
	d.t.Helper()
	before, _ := os.ReadDir(d.dir)
	for name, do := range map[string]func(*fileStore) error{
		"list":        func(s *fileStore) error { _, err := s.List(ctx, "prod/"); return err },
		"names":       func(s *fileStore) error { _, err := s.ListNames(ctx, ""); return err },
		"open":        func(s *fileStore) error { _, err := s.Open(ctx, "prod/x"); return err },
		"create":      func(s *fileStore) error { _, err := s.Create(ctx, "prod/x"); return err },
		"create once": func(s *fileStore) error { return s.CreateOnce(ctx, "prod/x", nil) },
		"remove":      func(s *fileStore) error { return s.Remove(ctx, "prod/x") },
		"try":         func(s *fileStore) error { return s.CheckWritable(ctx, "prod") },
		"first use":   func(s *fileStore) error { _, err := s.FirstUse(); return err },
	} {
		err := do(d.open())
		var told diag.Diagnostic
		if !errors.Is(err, repoerr.ErrNotMounted) || !errors.Is(err, repoerr.ErrUnavailable) || errors.Is(err, fs.ErrNotExist) || !errors.As(err, &told) || told.Code != diag.RepositoryElsewhere {
			d.t.Errorf("%s, %s: %v", what, name, err)
			continue
		}
		for _, w := range words {
			if !strings.Contains(err.Error(), w) {
				d.t.Errorf("%s, %s: %q is not in %v", what, name, w, err)
			}
		}
	}
	if after, _ := os.ReadDir(d.dir); len(after) != len(before) {
		d.t.Errorf("%s: something was made in %s", what, d.dir)
	}
}

// A disk that is not mounted leaves its empty mount point, or nothing at all: that is no
// empty repository, and no backup is stored on the machine's own disk.
func TestAnUnmountedRepositoryIsNotEmpty(t *testing.T) {
	d := newOnDisk(t)
	d.mkdir(d.dir)
	d.backUp()
	away := filepath.Join(d.machine, "unplugged")
	if err := os.Rename(filepath.Dir(d.dir), away); err != nil {
		t.Fatal(err)
	}
	d.note(d.open().inodeMemory(), "0 2") // a real disk is another device
	d.refuses("no mount point", "Mount the repository's disk", "touch "+d.dir+"/"+layout.RootMarkerFileName)
	d.mkdir(d.dir)
	d.refuses("an empty directory", "held backups before")
	if err := os.RemoveAll(filepath.Dir(d.dir)); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(away, filepath.Dir(d.dir)); err != nil {
		t.Fatal(err)
	}
	if list, err := d.open().List(ctx, "prod/"); err != nil || len(list) != 1 {
		t.Errorf("after it was mounted again: %v, %v", list, err)
	}
}

// An empty marker, made by hand, says that a repository begins anew.
func TestARepositoryBeginsAnewWhenItIsSaid(t *testing.T) {
	d := newOnDisk(t)
	d.mkdir(d.dir)
	d.backUp()
	d.remove("")
	d.refuses("a removed directory")
	d.mkdir(d.dir)
	if err := os.WriteFile(filepath.Join(d.dir, layout.RootMarkerFileName), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	if list, err := d.open().List(ctx, "prod/"); err != nil || len(list) != 0 {
		t.Errorf("%v, %v", list, err)
	}
	d.backUp()
}

// A repository of an earlier requeen has no marker, and is known by what is in it; it gets
// one when it is next written to.
func TestARepositoryWithoutMarkerIsKnownByItsBackups(t *testing.T) {
	for _, there := range []string{"prod/" + testID, "other/lock"} {
		d := newOnDisk(t)
		d.mkdir(filepath.Join(d.dir, there))
		r := d.open()
		if first, err := r.FirstUse(); first != nil || err != nil {
			t.Errorf("with %s: %+v, %v", there, first, err)
		}
		if !absent(filepath.Join(d.dir, layout.RootMarkerFileName)) {
			t.Error("looking wrote a marker")
		}
		if err := r.CreateOnce(ctx, "prod/lock/000001.json", nil); err != nil {
			t.Fatal(err)
		}
		if absent(filepath.Join(d.dir, layout.RootMarkerFileName)) {
			t.Error("a lock wrote no marker")
		}
	}
}

// What an earlier requeen stored below an unmounted disk is not the repository, where the
// machine says that a disk belongs there.
func TestADiskOfTheTableIsWaitedFor(t *testing.T) {
	d := newOnDisk(t)
	d.mkdir(filepath.Join(d.dir, "prod", testID))
	disk := filepath.Dir(d.dir)
	if err := os.WriteFile(filepath.Join(d.machine, "fstab"), []byte("# disks\n/dev/sda1 / ext4 defaults 0 1\nnas:/srv "+disk+" nfs noauto,nofail 0 0\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	d.refuses("a share that is not mounted", "nothing is mounted at "+disk)
	if err := os.WriteFile(filepath.Join(d.dir, layout.RootMarkerFileName), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	d.refuses("with what was there before the share", "nothing is mounted at "+disk)
}

// A repository that was moved to a disk is still there below the mount point, with its marker
// and the backups of that day: it is not taken for the one on the disk when that is away. Who
// means it touches the marker.
func TestWhatAMountCoversIsNotTheRepository(t *testing.T) {
	d := newOnDisk(t)
	d.mkdir(d.dir)
	d.backUp()
	disk := filepath.Dir(d.dir)
	notes, err := filepath.Glob(filepath.Join(d.machine, "seen", "[^.]*"))
	if err != nil || len(notes) != 1 {
		t.Fatal(notes, err)
	}
	write := func(mount string, at time.Time) {
		t.Helper()
		if err := os.WriteFile(notes[0], []byte(d.dir+"\n"+mount+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(notes[0], at, at); err != nil {
			t.Fatal(err)
		}
	}
	write(disk, time.Now().Add(time.Minute)) // as a look at the mounted disk has noted it
	d.refuses("the copy below the mount point", "nothing is mounted at "+disk, "touch "+d.dir+"/"+layout.RootMarkerFileName)
	write(disk, time.Now().Add(-time.Minute))
	if err := os.Chtimes(filepath.Join(d.dir, layout.RootMarkerFileName), time.Time{}, time.Now()); err != nil {
		t.Fatal(err)
	}
	if list, err := d.open().List(ctx, "prod/"); err != nil || len(list) != 1 {
		t.Errorf("after its marker was touched: %v, %v", list, err)
	}
}

// A disk of the table that is not mounted is no matter where another one is mounted further
// down, with the repository on it.
func TestADiskBelowAMissingOne(t *testing.T) {
	top := resolved(t.TempDir())
	table, absentDisk := filepath.Join(top, "fstab"), filepath.Join(top, "disk")
	below := filepath.Join(absentDisk, "below")
	if err := os.WriteFile(table, []byte("/dev/sdx1 "+absentDisk+" ext4 defaults 0 2\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	now := mountTable{
		isMounted: func(dir string) bool { return dir == below },
		mountOf: func(path string) string {
			if within(path, below) {
				return below
			}
			return top
		},
	}
	for path, want := range map[string]string{below + "/x": "", absentDisk + "/x": absentDisk, below + "2/x": absentDisk, absentDisk + "2/x": ""} {
		have := ""
		if e := (disks{table: table}).missingAmong(now, path, nil); e != nil {
			have = e.at
		}
		if have != want {
			t.Errorf("%s: %q is missing, want %q", path, have, want)
		}
	}
}

func TestMountPoint(t *testing.T) {
	for path, want := range map[string]bool{"/proc": true, "/": true, "/proc/self": false, t.TempDir(): false} {
		if have := mountPoint(path); have != want {
			t.Errorf("%s is a mount point: %v", path, have)
		}
	}
}

// What is to be typed works also where a path has a space.
func TestTouchCommand(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "it's a disk")
	if out, err := exec.Command("sh", "-c", layout.MarkerCreationShellCommand(dir)).CombinedOutput(); err != nil || absent(filepath.Join(dir, layout.RootMarkerFileName)) {
		t.Errorf("%s: %v\n%s", layout.MarkerCreationShellCommand(dir), err, out)
	}
}

// Below the places of disks no directory is made on the machine's own disk; elsewhere a
// first use makes it, and tells where it is.
func TestTheFirstUseOfADirectory(t *testing.T) {
	d := newOnDisk(t)
	d.refuses("a directory below mnt", "mkdir -p "+d.dir)
	d.mkdir(d.dir)
	first, err := d.open().FirstUse()
	if err != nil || first == nil || !first.Root || first.Directory != d.dir || first.Disk != filepath.Dir(d.dir) {
		t.Errorf("%+v, %v", first, err)
	}
	d.dir = filepath.Join(d.machine, "srv", "backups", "swarm")
	if first, err = d.open().FirstUse(); err != nil || first == nil || first.Disk != d.dir {
		t.Errorf("%+v, %v", first, err)
	}
	if isMade, err := d.open().MakeRoot(ctx); isMade || err != nil {
		t.Errorf("a directory was made on the root file system: %v", err)
	}
	d.backUp()
	if first, err = d.open().FirstUse(); err != nil || first != nil {
		t.Errorf("after its first use: %+v, %v", first, err)
	}
}

// Who looks for a backup whose disk is not mounted is not led to make an empty directory in its place. Where
// backups are in the directory as it is, they may be those that are looked for.
func TestWhoOnlyReadsIsToldToMount(t *testing.T) {
	d := newOnDisk(t)
	remedy := func() string {
		t.Helper()
		r := d.open()
		r.noNewBackups = true
		_, err := r.List(ctx, "prod/")
		var told diag.Diagnostic
		if !errors.As(err, &told) || strings.Contains(told.Detail, "New backups") {
			t.Errorf("%v", err)
		}
		return told.Remedy
	}
	const mount = "Mount the repository's disk or share"
	if have := remedy(); have != mount {
		t.Errorf("its directory is missing: %s", have)
	}
	d.mkdir(d.dir)
	d.backUp()
	if err := os.Rename(d.dir, d.dir+"-away"); err != nil {
		t.Fatal(err)
	}
	d.note(d.open().inodeMemory(), "0 2") // a real disk is another device
	d.mkdir(d.dir)
	if have := remedy(); have != mount {
		t.Errorf("its directory is empty: %s", have)
	}
	disk := filepath.Dir(d.dir)
	if err := os.WriteFile(filepath.Join(d.machine, "fstab"), []byte("nas:/srv "+disk+" nfs defaults 0 0\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	if have := remedy(); have != "mount "+disk {
		t.Errorf("nothing is mounted over an empty directory: %s", have)
	}
	d.mkdir(filepath.Join(d.dir, "prod", testID))
	if have := remedy(); !strings.Contains(have, "if that mount is no longer needed") {
		t.Errorf("nothing is mounted over backups: %s", have)
	}
}

// A link to a disk that is not there leads to that disk.
func TestALinkToAnUnmountedDisk(t *testing.T) {
	d := newOnDisk(t)
	d.mkdir(filepath.Join(d.machine, "mnt"))
	link := filepath.Join(d.machine, "backups")
	if err := os.Symlink(d.dir, link); err != nil {
		t.Fatal(err)
	}
	d.dir = link
	d.refuses("a link that leads nowhere", "nothing is mounted at "+filepath.Join(d.machine, "mnt", "usb"))
}

func TestARemovedDirectoryOnAMountedDiskGetsNewBackups(t *testing.T) {
	d := newOnDisk(t)
	d.mkdir(d.dir)
	d.backUp()
	seen := inode(d.dir)
	d.remove("/")
	d.note(d.open().inodeMemory(), "1"+seen)
	d.refuses("another disk at the mount point")
	d.note(d.open().inodeMemory(), seen)
	if list, err := d.open().List(ctx, "prod/"); err != nil || len(list) != 0 {
		t.Errorf("%v, %v", list, err)
	}
	d.backUp()
}

// remove removes the directory, whose disk was seen at mount, wherever the test's files really lie.
func (d onDisk) remove(mount string) {
	d.t.Helper()
	if err := os.RemoveAll(d.dir); err != nil {
		d.t.Fatal(err)
	}
	d.note(d.open().memory(), d.dir+"\n"+mount+"\n")
}

func (d onDisk) note(file, text string) {
	d.t.Helper()
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		d.t.Fatal(err)
	}
}
