package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/helper/changes"
	"github.com/requeen/requeen/internal/world/host/scripts"
)

// LocalBackupSource describes a directory or file to back up, as the helper process sees it on its own host.
type LocalBackupSource struct {
	// ResolvedPath is the absolute path, with symbolic links resolved.
	ResolvedPath string
	// SkippedDirs lists the directories below Path whose contents are not backed up: mount points of other file systems, and
	// the directory's own btrfs snapshots.
	SkippedDirs []string
	// ExcludePatterns holds the patterns of the files that are not backed up.
	ExcludePatterns []string
}

// ResolveLocalSource resolves a data source on this machine and finds the directories to skip, with the same checks that
// data.sh makes before it reads. It returns an error if the source's volume or disk is not mounted. mountTable is the
// path of the mountinfo file.
func ResolveLocalSource(ctx context.Context, s DataSource, mountTable string) (LocalBackupSource, error) {
	realPath, err := filepath.EvalSymlinks(s.Path)
	var info fs.FileInfo
	if err == nil {
		info, err = os.Stat(realPath)
	}
	p := LocalBackupSource{ResolvedPath: realPath, ExcludePatterns: slices.Clone(s.Exclude)}
	switch {
	case err != nil:
		return p, fmt.Errorf("%s is neither a directory nor a regular file", s.Path)
	case realPath == "/":
		return p, errors.New("restic can't store / as a whole")
	case !info.IsDir():
		return LocalBackupSource{ResolvedPath: realPath}, nil
	}
	if witness, err := os.Stat(s.Witness); s.Witness != "" && (err != nil || !os.SameFile(info, witness)) {
		return p, fmt.Errorf("the volume is not mounted on %s: the container that held it has ended, "+
			"or the engine hides its mounts from the host", realPath)
	}
	if isEmptyDirectory(realPath) {
		output, err := exec.CommandContext(ctx, "sh", "-c", scripts.CheckDiskMounted, "sh", realPath).CombinedOutput()
		if err != nil {
			return p, errors.New(cmp.Or(strings.TrimPrefix(words.LastLine(string(output)), "requeen: "), err.Error()))
		}
	}
	table, err := os.ReadFile(mountTable)
	var mounts []mountEntry
	for line := range strings.Lines(string(table)) {
		mounts = append(mounts, parseMount(line))
	}
	on := mountContaining(realPath, mounts)
	for _, m := range mounts {
		isBelow := m.mountPoint != realPath && state.IsPathWithin(m.mountPoint, realPath)
		if isBelow && m.device != on.device {
			p.SkippedDirs = lists.AppendIfAbsent(p.SkippedDirs, m.mountPoint)
		}
	}
	// snapper keeps its snapshots here. Each of them would add all the data once more.
	if changes.IsSubvolume(realPath + "/.snapshots") {
		p.SkippedDirs = lists.AppendIfAbsent(p.SkippedDirs, realPath+"/.snapshots")
	}
	// A new file system has an empty lost+found, which must not count as data.
	if on.mountPoint == realPath && isEmptyDirectory(realPath+"/lost+found") {
		p.ExcludePatterns = append(p.ExcludePatterns, "/lost+found")
	}
	return p, err
}

func isEmptyDirectory(dir string) bool {
	f, err := os.OpenFile(dir, os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }()
	_, err = f.Readdirnames(1)
	return errors.Is(err, io.EOF)
}

// ChangeDetectionSource returns the directory and its exclusions in the form that package changes needs to detect changed files.
func (p LocalBackupSource) ChangeDetectionSource() changes.Source {
	s := changes.Source{Path: p.ResolvedPath, IsExcluded: func(relative string) bool {
		if strings.Contains(relative, ".requeen-") && IsExcluded(relative, restoreWorkDirPatterns) {
			return true
		}
		return len(p.ExcludePatterns) > 0 && IsExcluded(relative, p.ExcludePatterns)
	}}
	for _, dir := range p.SkippedDirs {
		s.DirsWithSkippedContent = append(s.DirsWithSkippedContent, strings.TrimPrefix(dir, p.ResolvedPath+"/"))
	}
	return s
}

// ResticOptions returns the restic options that skip the source's excluded files and skipped directories. top is the
// path under which restic sees the source.
func (p LocalBackupSource) ResticOptions(top string) (options []string) {
	prefix := "--exclude=" + EscapeGlob(top)
	for _, pattern := range p.ExcludePatterns {
		if pattern = tarGlobToPortable(pattern); strings.Contains(pattern, "/") {
			options = append(options, prefix+path.Clean("/"+pattern))
		} else {
			options = append(options, prefix+"/**/"+pattern)
		}
	}
	for _, dir := range p.SkippedDirs { // --one-file-system would also drop all files on overlayfs, and btrfs subvolumes.
		options = append(options, prefix+EscapeGlob(strings.TrimPrefix(dir, p.ResolvedPath))+"/*")
	}
	return options
}

// WriteResticArgumentsFile writes the file dir/arguments, from which the host's backup script takes restic's options and
// the paths to read. It adds the options that exclude the directories which restores have set aside.
func WriteResticArgumentsFile(dir string, options, paths []string) error {
	line := []string{"set", "--"}
	for _, pattern := range restoreWorkDirPatterns {
		line = append(line, scripts.Quote("--exclude="+pattern))
	}
	line = append(line, lists.Map(slices.Concat(options, paths), scripts.Quote)...)
	return os.WriteFile(path.Join(dir, "arguments"), []byte(strings.Join(line, " ")+"\n"), 0o600)
}
