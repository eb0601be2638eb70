package putback

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/world/helper/changes"
	"github.com/requeen/requeen/internal/world/helper/fill"
)

// place is the volume or directory into which files are restored. The staging directory and the replaced files are kept
// next to the target, where no container sees them. If the target is a mount point they are kept inside it, because a
// rename can't cross mounts. Only root can enter these directories, and backups exclude them.
type place struct {
	Request
	path   string // path is the target's path, with symbolic links resolved.
	mounts []string
	data   *os.Root
	home   *os.Root // home is the parent of the staging directory and of the directories for replaced files.
	base   string   // base is the name prefix of the directories that the restore creates in home.
}

const stageSuffix = ".part."

func openPlace(q Request, mounts fill.Mounts) (_ *place, err error) {
	p := &place{Request: q, mounts: mounts.Mounted}
	if p.path, err = follow(q.Place, mostLinks); err != nil {
		return nil, err
	}
	for _, point := range mounts.Declared {
		if isWithin(p.path, point) && !slices.Contains(mounts.Mounted, point) {
			return nil, fmt.Errorf("%s is not mounted, and would hide the files once it is", point)
		}
	}
	info, err := os.Stat(p.path)
	if err != nil {
		return nil, err
	}
	if witness, err := os.Stat(q.Witness); q.Witness != "" && (err != nil || !os.SameFile(info, witness)) {
		return nil, fmt.Errorf("the volume is not mounted on %s", p.path)
	}
	home := path.Dir(p.path)
	p.base = path.Base(p.path) + ".requeen-" + q.ID
	above, err := os.Stat(home)
	isOnParentDevice := err == nil && stat(above).Dev == stat(info).Dev
	if !isOnParentDevice || slices.Contains(p.mounts, p.path) {
		home, p.base = p.path, ".requeen-"+q.ID
	}
	if p.data, err = os.OpenRoot(p.path); err != nil {
		return nil, err
	}
	if p.home, err = os.OpenRoot(home); err != nil {
		return nil, errors.Join(err, p.data.Close())
	}
	return p, nil
}

func (p *place) close() { _, _ = p.data.Close(), p.home.Close() }

func stat(info fs.FileInfo) *syscall.Stat_t {
	s, _ := info.Sys().(*syscall.Stat_t)
	return s
}

func isWithin(name, dir string) bool { return name == dir || strings.HasPrefix(name, dir+"/") }

func isOwn(info fs.FileInfo) bool { return stat(info).Uid == 0 || int(stat(info).Uid) == os.Geteuid() }

const mostLinks = 40

// follow resolves at most the given number of symbolic links in a path. It follows only links that belong to root or
// the current user, because another user's link could redirect the restore anywhere.
func follow(name string, links int) (string, error) {
	at := "/"
	parts := strings.Split(name, "/")
	for i, part := range parts {
		info, err := os.Lstat(path.Join(at, part))
		if err != nil {
			return "", err
		}
		if info.Mode()&fs.ModeSymlink == 0 {
			at = path.Join(at, part)
			continue
		}
		target, err := os.Readlink(path.Join(at, part))
		if err != nil || !isOwn(info) || links == 0 {
			return "", fmt.Errorf("%s is a symbolic link of another user than root, or leads nowhere",
				path.Join(at, part))
		}
		if !path.IsAbs(target) {
			target = at + "/" + target
		}
		return follow(target+"/"+strings.Join(parts[i+1:], "/"), links-1)
	}
	return at, nil
}

func (p *place) stage() string { return p.base + stageSuffix + p.Attempt }

// begin removes the staging directories of earlier attempts, checks the free space, and creates a new staging
// directory, whose path it returns.
func (p *place) begin() (string, error) {
	if _, err := p.clear(); err != nil {
		return "", err
	}
	if free := changes.Free(p.home.Name()); free < p.Bytes {
		return "", fmt.Errorf("%s are free in %s, and the files need %s",
			words.DecimalSize(free), p.home.Name(), words.DecimalSize(p.Bytes))
	}
	return path.Join(p.home.Name(), p.stage()), p.makeDirectory(p.stage())
}

// end removes the staging directories, and returns the directories that hold replaced files. If there are none, it also
// removes the restore's record.
func (p *place) end() ([]string, error) {
	asides, err := p.clear()
	if err == nil && len(asides) == 0 {
		err = os.RemoveAll(p.record())
	}
	return asides, err
}

// clear removes the staging directories of all attempts, and returns the directories that hold replaced files.
func (p *place) clear() (asides []string, err error) {
	entries, err := fs.ReadDir(p.home.FS(), ".")
	for _, e := range entries {
		switch name := e.Name(); {
		case strings.HasPrefix(name, p.base+stageSuffix):
			err = errors.Join(err, p.home.RemoveAll(name), os.RemoveAll(path.Join(p.record(), "asides", name)))
		case strings.HasPrefix(name, p.base):
			asides = append(asides, path.Join(p.home.Name(), name))
		}
	}
	return asides, err
}

// newAside creates and opens a new directory for the files that the restore replaces. It leaves the directories of
// interrupted attempts untouched.
func (p *place) newAside() (*os.Root, error) {
	name := p.base
	for n := 1; ; n++ {
		if _, err := p.home.Lstat(name); err != nil {
			break
		}
		name = fmt.Sprintf("%s.%d", p.base, n)
	}
	if err := p.makeDirectory(name); err != nil {
		return nil, err
	}
	return p.openOwn(name)
}

// openOwn opens a directory that makeDirectory has created, and verifies its owner and identity. The owner of the
// parent directory may have substituted another directory.
func (p *place) openOwn(name string) (*os.Root, error) {
	dir, err := p.home.OpenRoot(name)
	if err != nil {
		return nil, err
	}
	opened, err := dir.Stat(".")
	named, _ := p.home.Lstat(name)
	if err != nil || !isOwn(opened) || !os.SameFile(opened, named) {
		return nil, errors.Join(fmt.Errorf("%s is not the directory that requeen has made", dir.Name()), dir.Close())
	}
	return dir, nil
}

func (p *place) record() string { return path.Join(p.Dir, "restores", p.ID) }

// makeDirectory creates a directory, and registers it in a restore record so that "requeen status" lists it and the
// cleanup of the host removes it. The record has the format of restore_data.sh. Its phase is "restored" from the start,
// because no later restore has to finish any of this work.
func (p *place) makeDirectory(name string) error {
	meta := "id=" + p.ID + "\ncluster=" + p.Cluster + "\nplace=" + p.path + "\n"
	if p.home.Name() == p.path {
		meta += "inside=1\n"
	}
	if p.Volume != "" {
		meta += "volume=" + p.Volume + "\n"
	} else if p.home.Name() == p.path && !slices.Contains(p.mounts, p.path) {
		meta += "around=1\n"
	}
	err := errors.Join(os.MkdirAll(path.Join(p.record(), "asides"), 0o700),
		os.WriteFile(path.Join(p.record(), "status"), fmt.Appendf(nil, "restored %d \n", time.Now().Unix()), 0o600),
		os.WriteFile(path.Join(p.record(), "meta"), []byte(meta), 0o600))
	if err == nil && p.home.Name() == p.path {
		err = os.WriteFile(path.Join(p.record(), "asides", name), nil, 0o600)
	}
	if err != nil {
		return err
	}
	return p.home.Mkdir(name, 0o700)
}
