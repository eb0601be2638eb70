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

// OwnPlace is a source as the helper sees it on its host.
type OwnPlace struct {
	Path string // without links
	// Apart are the directories below it whose content is left out: other file systems, and snapshots of itself.
	Apart []string
	// Exclude are the patterns of its files that are left out.
	Exclude []string
}

// FindOwnPlace does on this machine what data.sh does before it reads. It refuses a source that is not mounted.
func FindOwnPlace(ctx context.Context, s DataSource, mountTable string) (OwnPlace, error) {
	top, err := filepath.EvalSymlinks(s.Path)
	var info fs.FileInfo
	if err == nil {
		info, err = os.Stat(top)
	}
	p := OwnPlace{Path: top, Exclude: slices.Clone(s.Exclude)}
	switch {
	case err != nil:
		return p, fmt.Errorf("%s is no directory and no regular file", s.Path)
	case top == "/":
		return p, errors.New("restic can't store / as a whole")
	case !info.IsDir():
		return OwnPlace{Path: top}, nil
	}
	if witness, err := os.Stat(s.Witness); s.Witness != "" && (err != nil || !os.SameFile(info, witness)) {
		return p, fmt.Errorf("the volume is not mounted on %s: the container that held it has ended, or the engine hides its mounts from the host", top)
	}
	if isEmptyDirectory(top) {
		if said, err := exec.CommandContext(ctx, "sh", "-c", scripts.DataMounted, "sh", top).CombinedOutput(); err != nil {
			return p, errors.New(cmp.Or(strings.TrimPrefix(words.LastLine(string(said)), "requeen: "), err.Error()))
		}
	}
	table, err := os.ReadFile(mountTable)
	var mounts []mountEntry
	for line := range strings.Lines(string(table)) {
		mounts = append(mounts, parseMount(line))
	}
	on := mountOf(top, mounts)
	for _, m := range mounts {
		if m.point != top && state.Within(m.point, top) && m.device != on.device {
			p.Apart = lists.AppendNew(p.Apart, m.point)
		}
	}
	if changes.IsSubvolume(top + "/.snapshots") { // as snapper keeps them: each would be all of it once more
		p.Apart = lists.AppendNew(p.Apart, top+"/.snapshots")
	}
	if on.point == top && isEmptyDirectory(top+"/lost+found") { // a new file system has it, and holds no data for that
		p.Exclude = append(p.Exclude, "/lost+found")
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

// Source returns the place as it is observed for changes.
func (p OwnPlace) Source() changes.Source {
	s := changes.Source{Path: p.Path, IsExcluded: func(relative string) bool {
		isSetAside := strings.Contains(relative, ".requeen-") && IsExcluded(relative, setAsidePatterns)
		return isSetAside || len(p.Exclude) > 0 && IsExcluded(relative, p.Exclude)
	}}
	for _, dir := range p.Apart {
		s.Apart = append(s.Apart, strings.TrimPrefix(dir, p.Path+"/"))
	}
	return s
}

// ResticOptions returns the options that leave out the same files, where restic reaches the place as top.
func (p OwnPlace) ResticOptions(top string) (options []string) {
	prefix := "--exclude=" + LiteralPattern(top)
	for _, pattern := range p.Exclude {
		if pattern = portable(pattern); strings.Contains(pattern, "/") {
			options = append(options, prefix+path.Clean("/"+pattern))
		} else {
			options = append(options, prefix+"/**/"+pattern)
		}
	}
	for _, dir := range p.Apart { // --one-file-system would also drop all files of overlayfs, and btrfs subvolumes
		options = append(options, prefix+LiteralPattern(strings.TrimPrefix(dir, p.Path))+"/*")
	}
	return options
}

// WriteResticArguments writes the file by which BackUp knows what to read of a directory.
func WriteResticArguments(dir string, options, paths []string) error {
	line := []string{"set", "--"}
	for _, pattern := range setAsidePatterns {
		line = append(line, scripts.Quote("--exclude="+pattern))
	}
	line = append(line, lists.Map(slices.Concat(options, paths), scripts.Quote)...)
	return os.WriteFile(path.Join(dir, "arguments"), []byte(strings.Join(line, " ")+"\n"), 0o600)
}
