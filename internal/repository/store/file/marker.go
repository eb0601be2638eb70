package file

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
)

// A directory without backups may be a new repository, or the mount point of a disk that
// is not mounted. The marker tells: it is written when the repository is first used, and
// where it is missing later the directory is not the repository that it was.

// look tells whether the directory is a repository that was used before. Where it can't
// be the one that it was it gives an error: nothing is listed, locked or stored there.
func (s *fileStore) look() (used bool, err error) {
	if IsLostWithContainer(s.root) {
		return false, s.elsewhere("its directory is not mounted from outside, and would be lost with the container",
			"Add to docker run: -v "+words.Argument(s.root+":"+s.root), "")
	}
	marker, err := os.Stat(s.markerPath()) // which also mounts what is mounted when it is needed
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	if err := s.uncovered(marker); err != nil {
		return false, err
	}
	if marker != nil {
		s.remember()
		return true, nil
	}
	return s.withoutMarker()
}

// uncovered is an error where a disk or share belongs over the directory and is not mounted.
// What is in the directory then is no matter, an old marker neither: a repository that was moved
// to a disk is still there below it, as it was on that day.
func (s *fileStore) uncovered(marker fs.FileInfo) error {
	if e := s.disks.missing(s.root, marker); e != nil {
		return s.elsewhere(fmt.Sprintf("nothing is mounted at %s, where %s expects a disk or a share", e.at, e.by),
			e.mount, "; if that mount is no longer needed, "+e.forget)
	}
	before, noted, known := s.remembered()
	if !known || before == "" || mountPoint(before) || !within(before, cmp.Or(mountOf(s.root), "/")) {
		return nil
	}
	if marker != nil && marker.ModTime().After(noted) {
		return nil // somebody has said since that the repository lies here
	}
	return s.elsewhere("nothing is mounted at "+before+", where the repository's disk or share used to be",
		"Mount that disk or share", ". If the repository is in this directory now: "+layout.MarkerCreationShellCommand(s.root))
}

func (s *fileStore) withoutMarker() (used bool, err error) {
	if used, err = s.usedBefore(); err != nil || used {
		if used {
			s.remember()
		}
		return used, err
	}
	entries, err := readDir(s.root)
	if err != nil {
		return false, err
	}
	names := lists.Map(entries, fs.DirEntry.Name)
	if err := layout.CheckIsRepositoryRoot((&url.URL{Scheme: "file", Path: s.root}).String(), names); err != nil {
		return false, err
	}
	_, _, remembered := s.remembered()
	switch _, err := os.Stat(s.root); {
	case remembered && s.isSamePlace(): // somebody has emptied or removed it, and new backups are needed all the more
		return true, nil
	case remembered:
		return false, s.elsewhere("its directory is empty, but held backups before",
			"Mount the repository's disk or share", ". To start a new repository instead: "+layout.MarkerCreationShellCommand(s.root))
	case errors.Is(err, fs.ErrNotExist) && s.disks.wanted(s.root) != "" && s.disks.onRoot(s.root):
		return false, s.elsewhere("its directory is missing, and nothing is mounted at "+s.disks.wanted(s.root),
			"Mount the repository's disk or share",
			". To keep the backups on this machine's own disk instead: mkdir -p "+words.Argument(s.root))
	}
	return false, nil
}

func (s *fileStore) markerPath() string { return filepath.Join(s.root, layout.RootMarkerFileName) }

// elsewhere is an error of a directory that is not the repository. Otherwise is what else can be done than
// to mount its disk: nothing, for whoever looks for backups where none are.
func (s *fileStore) elsewhere(what, mount, otherwise string) error {
	e := &repoerr.Error{Kind: repoerr.ErrNotMounted, Code: diag.RepositoryElsewhere, URL: "file://" + s.root, What: what,
		Why: "New backups would end up on the wrong disk", Remedy: mount + otherwise}
	if s.noNewBackups {
		e.Why = "The backups are probably on the missing disk or share"
		if some, _ := s.usedBefore(); !some {
			e.Remedy = mount
		}
	}
	return e
}

// begin makes the directory and its marker where they are missing, before anything is
// written there. Where only the cluster's own directory can be written to, there is no
// marker, and the repository is known by what is in it.
func (s *fileStore) begin() error {
	if _, err := s.look(); err != nil {
		return err
	}
	if err := os.MkdirAll(s.root, dirMode); err != nil {
		return err
	}
	err := writeExclusive(s.markerPath(), layout.Marker{CreatedAt: time.Now().UTC().Truncate(time.Second)}.Bytes())
	if err != nil && !errors.Is(err, fs.ErrExist) && !errors.Is(err, fs.ErrPermission) {
		return err
	}
	s.remember()
	return nil
}

// MakeRoot makes the directory on a mounted disk or share. On the root file system one may still belong over it.
func (s *fileStore) MakeRoot(context.Context) (bool, error) {
	first, err := s.FirstUse()
	if err != nil || first == nil || first.Root || existing(s.root) == s.root {
		return false, err
	}
	err = os.MkdirAll(s.root, dirMode)
	return err == nil, err
}

// CheckWritable writes a file where a cluster's backups go, or would go, and removes it.
func (s *fileStore) CheckWritable(_ context.Context, cluster string) error {
	if _, err := s.look(); err != nil {
		return err
	}
	f, err := os.CreateTemp(existing(s.path(cluster)), layout.StorageProbeObjectName+"-*")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	_, err = f.Write(make([]byte, 64<<10))
	return errors.Join(err, f.Sync(), f.Close())
}

// FirstUse is where the repository would begin; nil where it was used before.
func (s *fileStore) FirstUse() (*state.FirstUse, error) {
	used, err := s.look()
	if err != nil || used {
		return nil, err
	}
	disk := s.disks.wanted(s.root)
	if disk == "" {
		disk = s.root
	}
	return &state.FirstUse{Directory: s.root, Root: s.disks.onRoot(s.root), Disk: disk}, nil
}

// usedBefore tells of a repository that an earlier requeen made, which wrote no marker:
// there are backups or locks of a cluster in it. What lies beside them and can't be read is
// somebody else's.
func (s *fileStore) usedBefore() (bool, error) {
	clusters, failed := readDir(s.root)
	for _, c := range clusters {
		if !c.IsDir() || layout.CheckClusterLabel(c.Name()) != nil {
			continue
		}
		inside, err := readDir(filepath.Join(s.root, c.Name()))
		for _, e := range inside {
			if _, err := layout.ParseBackupIDTime(e.Name()); err == nil || e.Name() == layout.LockDir {
				return true, nil
			}
		}
		if failed == nil && !errors.Is(err, fs.ErrPermission) {
			failed = err
		}
	}
	return false, failed
}

// readDir reads a directory; one that is not there has nothing in it.
func readDir(path string) ([]fs.DirEntry, error) {
	list, err := os.ReadDir(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return list, err
}

// within tells whether path is dir or lies in it.
func within(path, dir string) bool {
	return dir == string(filepath.Separator) || path == dir || strings.HasPrefix(path, dir+string(filepath.Separator))
}
