package file

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/requeen/requeen/internal/base/words"
)

// disks are what this machine says of the disks and shares that belong to it.
type disks struct {
	table  string   // of file systems that are to be mounted: fstab(5)
	units  string   // the directory with this machine's own units: systemd.unit(5)
	places []string // below which disks and shares are mounted by custom
	root   string   // a directory on the root file system
}

var thisMachine = disks{table: "/etc/fstab", units: "/etc/systemd/system", places: []string{"/mnt", "/media", "/run/media", "/Volumes", "/net"}, root: "/"}

// unescaped is a path of a table of mounts.
func unescaped(path string) string {
	return strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`, `\043`, "#").Replace(path)
}

// wanted is where a disk with path may belong, "" where nothing speaks for one.
func (d disks) wanted(path string) string {
	for _, p := range d.places {
		if rest, below := strings.CutPrefix(resolved(path), p+"/"); below {
			name, _, _ := strings.Cut(rest, "/")
			return p + "/" + name
		}
	}
	return ""
}

// resolved follows the links of a path as far as it is there.
func resolved(path string) string {
	for range 40 {
		at, rest := existing(path), ""
		if at != path {
			rest = strings.TrimPrefix(path[len(at):], "/")
			next, _, _ := strings.Cut(rest, "/")
			if to, err := os.Readlink(filepath.Join(at, next)); err == nil { // it leads to what is not there
				if !filepath.IsAbs(to) {
					to = filepath.Join(at, to)
				}
				path = filepath.Join(to, strings.TrimPrefix(rest, next))
				continue
			}
		}
		if whole, err := filepath.EvalSymlinks(at); err == nil {
			at = whole
		}
		return filepath.Join(at, rest)
	}
	return path
}

// device tells file systems apart.
func device(path string) (id uint64, known bool) {
	info, err := os.Stat(path)
	if err != nil {
		return 0, false
	}
	st, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return 0, false
	}
	return uint64(st.Dev), true //nolint:unconvert // not everywhere of this type
}

// mountPoint tells whether another file system than the one above is mounted at a directory.
// What a service or container is shown of its own directory is none, and neither is a
// subvolume of btrfs.
func mountPoint(dir string) bool {
	dir = resolved(dir)
	here, known := device(dir)
	above, _ := device(filepath.Dir(dir))
	return dir == filepath.Dir(dir) || known && here != above && mounted(dir)
}

// mounted tells whether anything is mounted at a directory. Where the machine does not list
// that, it is where the device changes.
func mounted(dir string) bool {
	dir = resolved(dir)
	if list := mounts(); list != nil {
		return slices.Contains(list, dir) && !automounting(dir)
	}
	here, known := device(dir)
	above, _ := device(filepath.Dir(dir))
	return known && here != above
}

// onRoot tells whether a path is, or would be, on the root file system.
func (d disks) onRoot(path string) bool {
	here, known := device(existing(resolved(path)))
	root, _ := device(d.root)
	return known && here == root
}

// mountOf is where the file system of a path is mounted, "" for the root file system.
func mountOf(path string) string {
	at := existing(resolved(path))
	for !mountPoint(at) {
		at = filepath.Dir(at)
	}
	if at == string(filepath.Separator) {
		return ""
	}
	return at
}

// What this machine has seen of a directory lies in a file of its own in Options.SeenRepositoriesDir: the
// directory, and where the disk or share with it was mounted. So several processes may
// note what they see, and need no lock.

func (s *fileStore) memory() string {
	sum := sha256.Sum256([]byte(s.root))
	return filepath.Join(s.seen, hex.EncodeToString(sum[:8]))
}

// remembered tells whether the directory was seen as a repository, where its file system
// was mounted then, and since when it is.
func (s *fileStore) remembered() (mount string, since time.Time, known bool) {
	if s.seen == "" {
		return "", time.Time{}, false
	}
	text, err := os.ReadFile(s.memory())
	if err != nil {
		return "", time.Time{}, false
	}
	if info, err := os.Stat(s.memory()); err == nil {
		since = info.ModTime()
	}
	_, rest, _ := strings.Cut(string(text), "\n")
	return strings.TrimSuffix(rest, "\n"), since, true
}

// remember notes that the directory is a repository. Who can't write there learns from
// others.
func (s *fileStore) remember() {
	if s.seen == "" {
		return
	}
	for file, text := range map[string]string{s.memory(): s.root + "\n" + mountOf(s.root) + "\n", s.inodeMemory(): inode(s.root)} {
		if have, _ := os.ReadFile(file); string(have) != text && os.MkdirAll(s.seen, dirMode) == nil {
			_ = os.WriteFile(file, []byte(text), fileMode)
		}
	}
}

func (s *fileStore) inodeMemory() string { return filepath.Join(s.seen, "."+filepath.Base(s.memory())) }

// inode identifies a directory. It is empty for a missing one.
func inode(dir string) string {
	var st syscall.Stat_t
	if syscall.Stat(dir, &st) != nil {
		return ""
	}
	return fmt.Sprint(st.Dev, st.Ino)
}

// isSamePlace reports whether the root is the very directory that was seen, or belongs on the same mounted disk.
// A bare mount point is neither.
func (s *fileStore) isSamePlace() bool {
	seen, _ := os.ReadFile(s.inodeMemory())
	mount, _, _ := s.remembered()
	disk, _, _ := strings.Cut(inode(existing(resolved(s.root))), " ")
	isSameDisk := mount != "" && strings.HasPrefix(string(seen), disk+" ")
	return isSameDisk || len(seen) > 0 && string(seen) == inode(s.root)
}

// expected is a place where the settings of this machine have a disk or a share.
type expected struct {
	at     string // the directory
	by     string // what names it
	mount  string // what to type so that it is mounted
	forget string // what to do where nothing belongs there any more
	// since is when a mount unit was enabled, or the table with a bind line written: a marker that is
	// younger says that the repository lies in the directory itself. Zero where no marker says that.
	since time.Time
}

// missing is the place at or above path where something is expected, and nothing is mounted,
// there or further down; nil where there is none. No other place is looked at: a share whose
// server is gone would keep whoever looks. The marker is that of a repository at path, nil for none.
func (d disks) missing(path string, marker fs.FileInfo) *expected {
	return d.missingAmong(mountTable{mountOf: mountOf, isMounted: mounted}, path, marker)
}

// mountTable reports what is mounted now.
type mountTable struct {
	mountOf   func(path string) string
	isMounted func(dir string) bool
}

func (d disks) missingAmong(now mountTable, path string, marker fs.FileInfo) *expected {
	path = resolved(path)
	var found *expected
	for _, e := range append(d.ofTable(), d.ofUnits()...) {
		if len(e.at) <= 1 || found != nil && len(e.at) <= len(found.at) || !within(path, e.at) {
			continue
		}
		if marker != nil && !e.since.IsZero() && marker.ModTime().After(e.since) {
			continue
		}
		if !within(now.mountOf(path), resolved(e.at)) && !now.isMounted(e.at) {
			found = &e
		}
	}
	return found
}

// ofTable are the places of fstab(5).
func (d disks) ofTable() []expected {
	text, err := os.ReadFile(d.table)
	if err != nil {
		return nil
	}
	var written time.Time
	if info, err := os.Stat(d.table); err == nil {
		written = info.ModTime()
	}
	var list []expected
	for line := range strings.Lines(string(text)) {
		f := strings.Fields(line)
		if len(f) < 4 || strings.HasPrefix(f[0], "#") || strings.Contains(f[3], "bind") && mounts() == nil {
			continue // a directory that is shown at a second place is on no other device
		}
		if at := filepath.Clean(unescaped(f[1])); filepath.IsAbs(at) {
			e := expected{at: at, by: d.table, mount: "mount " + words.Argument(at),
				forget: "remove its line from " + d.table}
			if strings.Contains(f[3], "bind") {
				e.since = written
			}
			list = append(list, e)
		}
	}
	return list
}

// ofUnits are the places of the mount units that are enabled on this machine, by themselves or
// to be mounted when they are needed. All others are no matter: nothing mounts them.
func (d disks) ofUnits() []expected {
	var list []expected
	for _, dir := range ending(d.units, ".wants", ".requires") {
		for _, file := range ending(dir, ".mount", ".automount") {
			name := filepath.Base(file)
			unit := strings.TrimSuffix(name, filepath.Ext(name)) + ".mount"
			if _, err := os.Stat(file); err != nil || masked(file) || masked(filepath.Join(d.units, name)) || masked(filepath.Join(d.units, unit)) {
				continue // the link stays where a unit is gone, and mostly where one is masked
			}
			link, err := os.Lstat(file)
			if err != nil {
				continue
			}
			list = append(list, expected{at: unitPlace(unit), by: unit, mount: "systemctl start " + words.Argument(unit),
				forget: "delete " + words.Argument(file), since: link.ModTime()})
		}
	}
	return list
}

// masked tells whether a unit's file says that systemd is never to start it: systemctl mask puts a link to
// /dev/null in its place.
func masked(file string) bool {
	info, err := os.Stat(file)
	return err == nil && (!info.Mode().IsRegular() || info.Size() == 0)
}

// ending is what a directory has with one of these endings, none where it can't be read.
func ending(dir string, with ...string) []string {
	entries, _ := os.ReadDir(dir)
	var list []string
	for _, e := range entries {
		if slices.Contains(with, filepath.Ext(e.Name())) {
			list = append(list, filepath.Join(dir, e.Name()))
		}
	}
	return list
}

// unitPlace is the directory of a mount unit, which its name has to tell: systemd.unit(5).
func unitPlace(unit string) string {
	var at strings.Builder
	at.WriteByte('/')
	name := strings.TrimSuffix(unit, ".mount")
	for i := 0; i < len(name); i++ {
		switch {
		case name[i] == '-':
			at.WriteByte('/')
		case strings.HasPrefix(name[i:], `\x`) && len(name) >= i+4:
			if b, err := strconv.ParseUint(name[i+2:i+4], 16, 8); err == nil {
				at.WriteByte(byte(b))
				i += 3
				continue
			}
			at.WriteByte(name[i])
		default:
			at.WriteByte(name[i])
		}
	}
	return filepath.Clean(at.String())
}
