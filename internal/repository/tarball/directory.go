package tarball

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/requeen/requeen/internal/base/words"
)

// usual are where a swarm directory lies in a directory that somebody names.
var usual = []string{".", "swarm", "docker/swarm", "lib/docker/swarm", "var/lib/docker/swarm"}

// Copy takes the swarm directory in from into dir, a private one that is empty. from is only
// read; an engine may run on it.
func Copy(ctx context.Context, from, dir string, o Options) (Found, error) {
	at, err := locate(ctx, from)
	if err != nil {
		return Found{}, unread(err)
	}
	if at == "" {
		return Found{}, newCollector(dir, o).lacking(from)
	}
	for try := 1; ; try++ {
		found, err := copyOnce(ctx, at, filepath.Join(dir, strconv.Itoa(try)), o)
		if try == mostTries || !errors.Is(err, fs.ErrNotExist) {
			found.Place = at
			return found, unread(err)
		}
	}
}

// mostTries is how often a directory is copied in which an engine removes a file meanwhile.
const mostTries = 5

func copyOnce(ctx context.Context, at, dir string, o Options) (Found, error) {
	c := newCollector(dir, Options{Room: o.Room})
	// What the snapshots hold is no more in a log that is copied before them.
	for _, sub := range []string{".", certificates, snapshotDir, logDir} {
		if err := c.copyFrom(ctx, at, sub); err != nil {
			return Found{}, err
		}
	}
	return c.found()
}

func (c *collector) copyFrom(ctx context.Context, at, sub string) error {
	list, err := os.ReadDir(filepath.Join(at, filepath.FromSlash(sub)))
	if errors.Is(err, fs.ErrNotExist) {
		return nil // what lacks it says so
	}
	if err != nil {
		return err
	}
	for _, e := range list {
		name := path.Join(sub, e.Name())
		if _, _, ok := split(name); !ok || ctx.Err() != nil {
			continue
		}
		if err := c.copyFile(filepath.Join(at, filepath.FromSlash(name)), name); err != nil {
			return err
		}
	}
	return ctx.Err()
}

func (c *collector) copyFile(from, name string) error {
	f, err := os.Open(from)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() {
		return fmt.Errorf("%s is not a file", from)
	}
	return c.take(entry{name: name, kind: 'f', size: info.Size(), written: info.ModTime()}, f)
}

// locate gives the one swarm directory in a directory, "" where there is none.
func locate(ctx context.Context, from string) (string, error) {
	for _, sub := range usual {
		at := filepath.Join(from, filepath.FromSlash(sub))
		is, err := isSwarm(at)
		if err != nil || is {
			return at, err
		}
	}
	from, err := filepath.EvalSymlinks(from) // of a link the walk would see nothing else
	if err != nil {
		return "", err
	}
	var list []string
	err = filepath.WalkDir(from, func(at string, e fs.DirEntry, err error) error {
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case errors.Is(err, fs.ErrNotExist):
			return nil // somebody works there
		case err != nil:
			return err
		case !e.IsDir():
			return nil
		case at != from && layers.MatchString(strings.TrimPrefix(at, from)):
			return fs.SkipDir
		}
		is, err := isSwarm(at)
		if is {
			list = append(list, at)
			return fs.SkipDir
		}
		return err
	})
	if err != nil || len(list) == 0 {
		return "", err
	}
	if len(list) > 1 {
		return "", refuse(fmt.Sprintf("%s holds %d swarm directories", from, len(list)),
			"They are: "+strings.Join(list[:min(len(list), 10)], ", ")+".",
			"choose one: requeen backup import "+words.Argument(list[len(list)-1]))
	}
	return list[0], nil
}

// isSwarm tells whether a directory has the parts of a swarm directory.
func isSwarm(dir string) (bool, error) {
	for _, part := range []string{logDir, certificates + "/swarm-node.crt"} {
		_, err := os.Stat(filepath.Join(dir, filepath.FromSlash(part)))
		if err == nil || !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENOTDIR) {
			return err == nil, err
		}
	}
	return false, nil
}

// lacking says why a directory has no swarm directory.
func (c *collector) lacking(from string) error {
	list, err := os.ReadDir(from)
	if err != nil {
		return unread(err)
	}
	for _, e := range list {
		c.tops = append(c.tops, e.Name())
		c.mayBePacked(e.Name())
	}
	c.from = from
	c.tops = c.tops[:min(len(c.tops), 3)]
	for _, at := range []string{from, filepath.Join(from, "swarm")} {
		if list, err := os.ReadDir(at); err == nil && len(list) == 0 {
			c.empty[at] = true
		}
	}
	return c.nothing()
}
