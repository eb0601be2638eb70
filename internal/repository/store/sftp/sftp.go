// Package sftp keeps a repository on an SFTP server, which it reaches with the user's own ssh program and
// configuration. It needs no shell there.
package sftp

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

const (
	fileMode = 0o600
	dirMode  = 0o700
)

// sftpStore keeps objects in a directory of a server. Only MakeRoot makes that directory: one that is missing is
// mistyped, or its disk is not mounted, and must not pass for a repository without backups.
type sftpStore struct {
	server *server
	root   string // absolute, or relative to the home directory
}

// Open returns the store of an sftp:// URL. A path that begins with /~ is relative to the home directory.
func Open(o store.Options) store.Store {
	port, _ := strconv.Atoi(o.URL.Port()) // 0 leaves it to ssh
	target := ssh.Target{Name: o.URL.Hostname(), User: o.URL.User.Username(), Host: o.URL.Hostname(), Port: port}
	root := o.URL.Path
	if inHome, ok := strings.CutPrefix(root, "/~"); ok {
		root = "." + inHome
	}
	return &sftpStore{server: serverAt(address{target, os.Getenv("RQ_SSH_CONFIG")}), root: path.Clean(root)}
}

func (s *sftpStore) path(key string) string { return path.Join(s.root, key) }

// checkRoot returns an error unless the repository's directory is there.
func (s *sftpStore) checkRoot(c *connection) error {
	info, err := c.Stat(s.root)
	if errors.Is(err, fs.ErrNotExist) || err == nil && !info.IsDir() {
		return s.noRoot()
	}
	return s.explain(s.root, err)
}

// absent returns the error of an object that is not there, or of a repository that is not.
func (s *sftpStore) absent(ctx context.Context, key string) error {
	return cmp.Or(s.server.do(ctx, s.checkRoot), fmt.Errorf("%s: %w", key, fs.ErrNotExist))
}

// makeDirectory makes a directory below the root, and those between.
func (s *sftpStore) makeDirectory(c *connection, dir string) error {
	if dir == s.root {
		return s.checkRoot(c)
	}
	err := c.Mkdir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		if err := s.makeDirectory(c, path.Dir(dir)); err != nil {
			return err
		}
		err = c.Mkdir(dir)
	}
	if err != nil {
		if _, missing := c.Stat(dir); missing == nil || isLoss(missing) { // another upload was first
			return missing
		}
		return err
	}
	if err := c.Chmod(dir, dirMode); isLoss(err) { // not every server has modes
		return err
	}
	return nil
}

func (s *sftpStore) Remove(ctx context.Context, key string) error {
	return s.explain(s.path(key), s.server.do(ctx, func(c *connection) error {
		err := c.Remove(s.path(key))
		if errors.Is(err, fs.ErrNotExist) {
			return s.checkRoot(c)
		}
		return err
	}))
}

// Settle syncs the directory and those above it, up to the root. OpenSSH can do that; other servers
// open no directory as a file, and nothing more can be done there.
func (s *sftpStore) Settle(ctx context.Context, prefix string) error {
	return s.server.do(ctx, func(c *connection) error {
		for dir := s.path(prefix); c.offers("fsync"); dir = path.Dir(dir) {
			file, err := c.Open(dir)
			if err == nil {
				err = closeFile(file)
			}
			if isLoss(err) {
				return err
			}
			if dir == s.root || dir == path.Dir(dir) {
				break
			}
		}
		return nil
	})
}

func (s *sftpStore) Tidy(ctx context.Context, prefix string) error {
	dir := s.path(prefix)
	return s.explain(dir, s.server.do(ctx, func(c *connection) error {
		entries, err := c.ReadDir(dir)
		if err == nil && len(entries) == 0 && dir != s.root {
			err = c.RemoveDirectory(dir)
		}
		if errors.Is(err, fs.ErrNotExist) || hasStatus(err, statusFailure) { // it is gone, or no longer empty
			return nil
		}
		return err
	}))
}

// Close leaves the connection to the next store. It ends when it is idle, or with this process.
func (s *sftpStore) Close() error { return nil }

// MaxOutage returns for how long a transfer waits for the link.
func (s *sftpStore) MaxOutage() time.Duration { return s.server.limits.outage }

// FirstUse returns nil: the directory was made by its user, and is on none of this machine's disks.
func (s *sftpStore) FirstUse() (*state.FirstUse, error) { return nil, nil }

// MakeRoot makes the directory, but none above it: such a path is mistyped, or its disk is not mounted.
func (s *sftpStore) MakeRoot(ctx context.Context) (isMade bool, err error) {
	err = s.server.do(ctx, func(c *connection) error {
		if _, err := c.Stat(s.root); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if err := c.Mkdir(s.root); err != nil {
			return err
		}
		isMade = true
		if err := c.Chmod(s.root, dirMode); isLoss(err) { // not every server has modes
			return err
		}
		return nil
	})
	return isMade, s.explain(s.root, err)
}

// TryStore writes a file where a cluster's backups go, or would go, and removes it.
func (s *sftpStore) TryStore(ctx context.Context, cluster string) error {
	key := store.ProbeKey(cluster)
	err := s.server.do(ctx, func(c *connection) error {
		_, err := c.Stat(s.path(cluster))
		return err
	})
	if errors.Is(err, fs.ErrNotExist) {
		key = layout.ProbeName
	} else if err != nil {
		return s.explain(s.path(cluster), err)
	}
	w, err := s.create(ctx, key)
	if err != nil {
		return err
	}
	defer w.Cancel()
	_, _ = w.Write(make([]byte, 2*chunkSize)) // finish returns its error
	return w.finish()
}
