package privatedir

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"

	"time"

	"github.com/requeen/requeen/internal/base/process"

	"golang.org/x/sys/unix"
)

// ownerFile is locked (flock) by the process that a directory belongs to.
type ownerFile = *os.File

const (
	ownerName   = "owner"
	contentName = "data"
)

var prefixForm = regexp.MustCompile(`^[A-Za-z0-9_-]{1,40}$`)

// New makes a directory in memory; prefix, such as a backup's name,
// shows in its path. Of the places there are, the one with the most room is
// taken. ctx bounds the making only.
func New(ctx context.Context, prefix string) (*Directory, error) {
	if !prefixForm.MatchString(prefix) {
		return nil, noPrivate(fmt.Sprintf("%q can't be part of its name", prefix), nil)
	}
	if os.Getenv(janitorVar) != "" {
		return nil, noPrivate("This process was started as a janitor, but never called RunJanitorIfAsked", nil)
	}
	if place, isGiven := ctx.Value(placeKey{}).(string); isGiven {
		return newIn(place, prefix)
	}
	place, err := choosePlace()
	if err != nil {
		return nil, err
	}
	dir, owner, err := makeOwned(place, prefix)
	if err != nil {
		return nil, noPrivate("The directory can't be created", err)
	}
	p := &Directory{dir: dir, owner: owner}
	if p.janitor, err = startJanitor(ctx, dir); err == nil {
		err = os.Mkdir(p.Dir(), 0o700)
	}
	if err != nil {
		_ = p.Close()
		return nil, noPrivate("Without its cleanup process, the directory could be left behind", err)
	}
	return p, nil
}

// Dir is the directory to use: empty at first, mode 0700.
func (p *Directory) Dir() string { return filepath.Join(p.dir, contentName) }

// Close removes the directory and all that is in it.
func (p *Directory) Close() error {
	err := os.RemoveAll(p.dir)
	if p.janitor != nil {
		p.janitor.dismiss()
		p.janitor = nil
	}
	if closed := p.owner.Close(); err == nil && closed != nil && !errors.Is(closed, os.ErrClosed) {
		err = closed
	}
	if err != nil {
		return noPrivate("Plaintext may be left in "+p.dir, err)
	}
	return nil
}

// EnsureRoom tells whether so many bytes more fit: in the file system, and in
// the memory that it is made of.
func (p *Directory) EnsureRoom(bytes int64) error {
	free, err := freeBytes(p.dir)
	if err != nil {
		return noPrivate("Its free space can't be determined", err)
	}
	if free < bytes {
		return noRoom(p.dir, bytes, free, "its file system")
	}
	if memory, ok := process.MachineAvailableBytes(); ok && memory < bytes {
		return noRoom(p.dir, bytes, memory, "the machine's memory")
	}
	return nil
}

// places are where a directory in memory may be.
func places() []string {
	var list []string
	if dir := os.Getenv("XDG_RUNTIME_DIR"); filepath.IsAbs(dir) {
		list = append(list, filepath.Clean(dir))
	}
	return append(list, "/dev/shm", "/run")
}

// choosePlace takes the usable place with the most room, and otherwise says of
// each what is wrong with it.
func choosePlace() (string, error) {
	var faults []string
	best, room := "", int64(-1)
	for _, dir := range places() {
		if err := usable(dir); err != nil {
			faults = append(faults, err.Error())
			continue
		}
		if free, err := freeBytes(dir); err != nil {
			faults = append(faults, fmt.Sprintf("%s: %v", dir, err))
		} else if free > room {
			best, room = dir, free
		}
	}
	if best == "" {
		return "", noPrivate("Decrypted state must not reach a disk", errors.New(strings.Join(faults, "; ")))
	}
	return best, nil
}

// usable: a tmpfs or ramfs in which this user may make a directory, and in
// which nobody else can rename it away.
func usable(dir string) error {
	if !inMemory(dir) {
		return fmt.Errorf("%s is not a tmpfs or ramfs", dir)
	}
	info, err := os.Stat(dir)
	if err != nil {
		return err
	}
	if stat, ok := info.Sys().(*syscall.Stat_t); !ok || (stat.Uid != 0 && int(stat.Uid) != os.Geteuid()) {
		return fmt.Errorf("%s belongs to another user", dir)
	}
	open := info.Mode().Perm()&0o022 != 0
	if open && info.Mode()&fs.ModeSticky == 0 {
		return fmt.Errorf("%s is writable for others and not sticky", dir)
	}
	if err := unix.Access(dir, unix.W_OK|unix.X_OK); err != nil {
		return fmt.Errorf("%s can't be written: %w", dir, err)
	}
	return nil
}

func inMemory(dir string) bool {
	var s unix.Statfs_t
	if err := unix.Statfs(dir, &s); err != nil {
		return false
	}
	kind := uint32(s.Type) //nolint:gosec // the type's width differs between architectures
	return kind == unix.TMPFS_MAGIC || kind == unix.RAMFS_MAGIC
}

// freeBytes is what a user may still write; a file system without a limit, such
// as ramfs, says 0 blocks and is bounded by memory only.
func freeBytes(dir string) (int64, error) {
	var s unix.Statfs_t
	if err := unix.Statfs(dir, &s); err != nil {
		return 0, err
	}
	if s.Blocks == 0 {
		return math.MaxInt64, nil
	}
	return int64(s.Bavail) * int64(s.Bsize), nil //nolint:unconvert // widths differ between architectures
}

// makeOwned makes the directory and locks its owner file. A sweep that looks in
// between takes it for abandoned, so what it took is made again.
func makeOwned(place, prefix string) (string, *os.File, error) {
	for range 10 {
		dir, err := os.MkdirTemp(place, privatePrefix+prefix+"-")
		if err != nil {
			return "", nil, err
		}
		owner, err := lockOwner(dir, os.O_CREATE|os.O_EXCL)
		if err == nil {
			return dir, owner, nil
		}
		_ = os.RemoveAll(dir)
		if !errors.Is(err, errOwned) && !errors.Is(err, fs.ErrNotExist) {
			return "", nil, err
		}
	}
	return "", nil, errors.New("it was removed ten times while it was being created")
}

var errOwned = errors.New("another process owns it")

// lockOwner opens a directory's owner file and locks it. The lock ends with the
// process, however it ends.
func lockOwner(dir string, flags int) (*os.File, error) {
	path := filepath.Join(dir, ownerName)
	f, err := os.OpenFile(path, os.O_RDWR|syscall.O_NOFOLLOW|flags, 0o600)
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		_ = f.Close()
		if errors.Is(err, unix.EWOULDBLOCK) {
			return nil, errOwned
		}
		return nil, err
	}
	held, err := f.Stat()
	if err == nil {
		var there os.FileInfo
		if there, err = os.Lstat(path); err == nil && !os.SameFile(held, there) {
			err = fs.ErrNotExist // removed before it was locked
		}
	}
	if err != nil {
		_ = f.Close()
		return nil, err
	}
	return f, nil
}

// halfMade is how long a directory may be without an owner file: New is
// making it.
const halfMade = time.Minute

// Sweep removes this user's directories whose owner is gone, as when the
// janitor was killed together with its parent. It gives what it removed, also
// with an error.
func Sweep() ([]string, error) {
	var (
		removed []string
		faults  []error
	)
	for _, place := range places() {
		entries, err := os.ReadDir(place)
		if err != nil {
			continue // then New can have made nothing there
		}
		for _, e := range entries {
			dir := filepath.Join(place, e.Name())
			if !strings.HasPrefix(e.Name(), privatePrefix) || !inMemory(place) || !ours(dir) {
				continue
			}
			gone, err := removeAbandoned(dir)
			if gone {
				removed = append(removed, dir)
			}
			if err != nil {
				faults = append(faults, noPrivate("Plaintext may be left in "+dir, err))
			}
		}
	}
	return removed, errors.Join(faults...)
}

// ours: a directory, not a link to one, that belongs to this user.
func ours(dir string) bool {
	info, err := os.Lstat(dir)
	if err != nil || !info.IsDir() {
		return false
	}
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && int(stat.Uid) == os.Geteuid()
}

func removeAbandoned(dir string) (bool, error) {
	owner, err := lockOwner(dir, 0)
	switch {
	case err == nil:
		defer owner.Close()
	case errors.Is(err, errOwned):
		return false, nil
	case errors.Is(err, fs.ErrNotExist):
		info, err := os.Lstat(dir)
		if err != nil || time.Since(info.ModTime()) < halfMade {
			return false, nil
		}
	default:
		return false, err
	}
	if err := os.RemoveAll(dir); err != nil {
		return false, err
	}
	return true, nil
}

// CheckSystem returns nil: Linux has such directories.
func CheckSystem() error { return nil }

// newIn is New for the place of WithPlace.
func newIn(place, prefix string) (*Directory, error) {
	dir, owner, err := makeOwned(place, prefix)
	if err != nil {
		return nil, noPrivate("The directory can't be created", err)
	}
	p := &Directory{dir: dir, owner: owner}
	if err := os.Mkdir(p.Dir(), 0o700); err != nil {
		return nil, errors.Join(err, p.Close())
	}
	return p, nil
}
