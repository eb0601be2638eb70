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

// restoreTarget is the volume or directory into which files are restored. The staging directory and the replaced files
// are kept next to the target, where no container sees them. If the target is a mount point they are kept inside it,
// because a rename can't cross mounts. Only root can enter these directories, and backups exclude them.
type restoreTarget struct {
	Request
	path          string // path is the target's path, with symbolic links resolved.
	mountPoints   []string
	targetRoot    *os.Root
	workRoot      *os.Root // workRoot is the parent of the staging directory and of the directories for replaced files.
	workDirPrefix string   // workDirPrefix is the name prefix of the directories that the restore creates in workRoot.
}

const stagingDirSuffix = ".part."

func openRestoreTarget(q Request, mounts fill.Mounts) (_ *restoreTarget, err error) {
	p := &restoreTarget{Request: q, mountPoints: mounts.Mounted}
	if p.path, err = resolveTrustedSymlinks(q.Place, maxSymlinkDepth); err != nil {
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
	workDir := path.Dir(p.path)
	p.workDirPrefix = path.Base(p.path) + ".requeen-" + q.ID
	above, err := os.Stat(workDir)
	isOnParentDevice := err == nil && sysStat(above).Dev == sysStat(info).Dev
	if !isOnParentDevice || slices.Contains(p.mountPoints, p.path) {
		workDir, p.workDirPrefix = p.path, ".requeen-"+q.ID
	}
	if p.targetRoot, err = os.OpenRoot(p.path); err != nil {
		return nil, err
	}
	if p.workRoot, err = os.OpenRoot(workDir); err != nil {
		return nil, errors.Join(err, p.targetRoot.Close())
	}
	return p, nil
}

func (p *restoreTarget) close() { _, _ = p.targetRoot.Close(), p.workRoot.Close() }

func sysStat(info fs.FileInfo) *syscall.Stat_t {
	s, _ := info.Sys().(*syscall.Stat_t)
	return s
}

func isWithin(name, dir string) bool { return name == dir || strings.HasPrefix(name, dir+"/") }

func isOwnedByRootOrSelf(info fs.FileInfo) bool {
	return sysStat(info).Uid == 0 || int(sysStat(info).Uid) == os.Geteuid()
}

const maxSymlinkDepth = 40

// resolveTrustedSymlinks resolves at most the given number of symbolic links in a path. It follows only links that
// belong to root or the current user, because another user's link could redirect the restore anywhere.
func resolveTrustedSymlinks(name string, links int) (string, error) {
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
		if err != nil || !isOwnedByRootOrSelf(info) || links == 0 {
			return "", fmt.Errorf("%s is a symbolic link that is dangling or not owned by root",
				path.Join(at, part))
		}
		if !path.IsAbs(target) {
			target = at + "/" + target
		}
		return resolveTrustedSymlinks(target+"/"+strings.Join(parts[i+1:], "/"), links-1)
	}
	return at, nil
}

func (p *restoreTarget) stagingDirName() string {
	return p.workDirPrefix + stagingDirSuffix + p.Attempt
}

// recreateStagingDir removes the staging directories of earlier attempts, checks the free space, and creates a new
// staging directory, whose path it returns.
func (p *restoreTarget) recreateStagingDir() (string, error) {
	if _, err := p.removeStagingDirs(); err != nil {
		return "", err
	}
	if free := changes.FreeBytes(p.workRoot.Name()); free < p.Bytes {
		return "", fmt.Errorf("%s are free in %s, and the files need %s",
			words.DecimalSize(free), p.workRoot.Name(), words.DecimalSize(p.Bytes))
	}
	return path.Join(p.workRoot.Name(), p.stagingDirName()), p.makeDirWithRestoreRecord(p.stagingDirName())
}

// cleanUpAndListAsideDirs removes the staging directories, and returns the directories that hold replaced files. If
// there are none, it also removes the restore's record.
func (p *restoreTarget) cleanUpAndListAsideDirs() ([]string, error) {
	asides, err := p.removeStagingDirs()
	if err == nil && len(asides) == 0 {
		err = os.RemoveAll(p.recordPath())
	}
	return asides, err
}

// removeStagingDirs removes the staging directories of all attempts, and returns the directories that hold replaced
// files.
func (p *restoreTarget) removeStagingDirs() (asides []string, err error) {
	entries, err := fs.ReadDir(p.workRoot.FS(), ".")
	for _, e := range entries {
		switch name := e.Name(); {
		case strings.HasPrefix(name, p.workDirPrefix+stagingDirSuffix):
			err = errors.Join(err, p.workRoot.RemoveAll(name), os.RemoveAll(path.Join(p.recordPath(), "asides", name)))
		case strings.HasPrefix(name, p.workDirPrefix):
			asides = append(asides, path.Join(p.workRoot.Name(), name))
		}
	}
	return asides, err
}

// newDirForReplacedFiles creates and opens a new directory for the files that the restore replaces. It leaves the
// directories of interrupted attempts untouched.
func (p *restoreTarget) newDirForReplacedFiles() (*os.Root, error) {
	name := p.workDirPrefix
	for n := 1; ; n++ {
		if _, err := p.workRoot.Lstat(name); err != nil {
			break
		}
		name = fmt.Sprintf("%s.%d", p.workDirPrefix, n)
	}
	if err := p.makeDirWithRestoreRecord(name); err != nil {
		return nil, err
	}
	return p.openVerifiedDir(name)
}

// openVerifiedDir opens a directory that makeDirWithRestoreRecord has created, and verifies its owner and identity. The owner of
// the parent directory may have substituted another directory.
func (p *restoreTarget) openVerifiedDir(name string) (*os.Root, error) {
	dir, err := p.workRoot.OpenRoot(name)
	if err != nil {
		return nil, err
	}
	opened, err := dir.Stat(".")
	named, _ := p.workRoot.Lstat(name)
	if err != nil || !isOwnedByRootOrSelf(opened) || !os.SameFile(opened, named) {
		return nil, errors.Join(fmt.Errorf("%s is not the directory that requeen created", dir.Name()), dir.Close())
	}
	return dir, nil
}

func (p *restoreTarget) recordPath() string { return path.Join(p.Dir, "restores", p.ID) }

// makeDirWithRestoreRecord creates a directory, and registers it in a restore record so that "requeen status" lists it and
// "requeen host cleanup" removes it. The record has the format of restore_data.sh. Its phase is "restored" from the
// start, because no later restore has to finish any of this work.
func (p *restoreTarget) makeDirWithRestoreRecord(name string) error {
	meta := "id=" + p.ID + "\ncluster=" + p.Cluster + "\nplace=" + p.path + "\n"
	if p.workRoot.Name() == p.path {
		meta += "inside=1\n"
	}
	if p.Volume != "" {
		meta += "volume=" + p.Volume + "\n"
	} else if p.workRoot.Name() == p.path && !slices.Contains(p.mountPoints, p.path) {
		meta += "around=1\n"
	}
	err := errors.Join(os.MkdirAll(path.Join(p.recordPath(), "asides"), 0o700),
		os.WriteFile(path.Join(p.recordPath(), "status"), fmt.Appendf(nil, "restored %d \n", time.Now().Unix()), 0o600),
		os.WriteFile(path.Join(p.recordPath(), "meta"), []byte(meta), 0o600))
	if err == nil && p.workRoot.Name() == p.path {
		err = os.WriteFile(path.Join(p.recordPath(), "asides", name), nil, 0o600)
	}
	if err != nil {
		return err
	}
	return p.workRoot.Mkdir(name, 0o700)
}
