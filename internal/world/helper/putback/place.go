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

// place is a source on its host. The stage and what is set aside lie beside it, where no container sees them. Nothing
// can be renamed out of a mount point, so there they lie inside. Only root can enter them, and backups leave them out.
type place struct {
	Request
	path   string // without links
	mounts []string
	data   *os.Root
	home   *os.Root // has the stage and the set-asides
	base   string   // how their names begin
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
	if above, err := os.Stat(home); err != nil || stat(above).Dev != stat(info).Dev || slices.Contains(p.mounts, p.path) {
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

// follow returns a path without its links. Only root's are followed: another user could lead the restore anywhere.
func follow(name string, links int) (string, error) {
	at, parts := "/", strings.Split(name, "/")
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
			return "", fmt.Errorf("%s is a symbolic link of another user than root, or leads nowhere", path.Join(at, part))
		}
		if !path.IsAbs(target) {
			target = at + "/" + target
		}
		return follow(target+"/"+strings.Join(parts[i+1:], "/"), links-1)
	}
	return at, nil
}

func (p *place) stage() string { return p.base + stageSuffix + p.Attempt }

// begin makes the stage, and returns its path.
func (p *place) begin() (string, error) {
	if _, err := p.clear(); err != nil {
		return "", err
	}
	if free := changes.Free(p.home.Name()); free < p.Bytes {
		return "", fmt.Errorf("%s are free in %s, and the files need %s", words.DecimalSize(free), p.home.Name(), words.DecimalSize(p.Bytes))
	}
	return path.Join(p.home.Name(), p.stage()), p.makeDirectory(p.stage())
}

// end removes the stage, and returns the directories with what was set aside. Without any the record goes too.
func (p *place) end() ([]string, error) {
	asides, err := p.clear()
	if err == nil && len(asides) == 0 {
		err = os.RemoveAll(p.record())
	}
	return asides, err
}

// clear removes the stages of all attempts, and returns the directories with what was set aside.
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

// newAside makes a directory for what is set aside. That of an interrupted attempt stays as it is.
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

// openOwn opens a directory that makeDirectory has made. The owner of the one above may have put another there.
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

// makeDirectory makes one that status lists, and that host cleanup removes. Its record is one of restore_data.sh.
// That says "restored" from the start: no other restore has to finish anything of this one.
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
