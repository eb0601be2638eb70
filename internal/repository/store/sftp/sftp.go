// Package sftp stores a backup repository on an SFTP server. It connects with the user's own ssh program and
// configuration, and needs no shell on the server.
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

// sftpStore keeps objects in a directory on an SFTP server. Only MakeRoot creates that directory. A missing directory
// means a mistyped URL or an unmounted disk, and must not look like an empty repository.
type sftpStore struct {
	server *sharedConnection
	root   string // the repository's directory: absolute, or relative to the home directory
}

// Open returns the store for an sftp:// URL. A path that begins with /~ is relative to the home directory.
func Open(o store.Options) store.Store {
	port, _ := strconv.Atoi(o.URL.Port()) // with 0, ssh chooses the port
	target := ssh.Target{Name: o.URL.Hostname(), User: o.URL.User.Username(), Host: o.URL.Hostname(), Port: port}
	root := o.URL.Path
	if inHome, ok := strings.CutPrefix(root, "/~"); ok {
		root = "." + inHome
	}
	return &sftpStore{server: sharedConnectionFor(address{target, os.Getenv("RQ_SSH_CONFIG")}), root: path.Clean(root)}
}

func (s *sftpStore) path(key string) string { return path.Join(s.root, key) }

// checkRootExists returns an error unless the repository's directory exists.
func (s *sftpStore) checkRootExists(c *connection) error {
	info, err := c.Stat(s.root)
	isNoDirectory := err == nil && !info.IsDir()
	if errors.Is(err, fs.ErrNotExist) || isNoDirectory {
		return s.missingRootError()
	}
	return s.explainFileError(s.root, err)
}

// missingObjectOrRootError returns the error for an object that was not found: fs.ErrNotExist if the repository's directory
// exists, and otherwise the error about that directory.
func (s *sftpStore) missingObjectOrRootError(ctx context.Context, key string) error {
	return cmp.Or(s.server.runWithReconnect(ctx, s.checkRootExists), fmt.Errorf("%s: %w", key, fs.ErrNotExist))
}

// makeDirectoryBelowRoot creates a directory and its missing parents below the repository's root. It never creates the root
// itself.
func (s *sftpStore) makeDirectoryBelowRoot(c *connection, dir string) error {
	if dir == s.root {
		return s.checkRootExists(c)
	}
	err := c.Mkdir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		if err := s.makeDirectoryBelowRoot(c, path.Dir(dir)); err != nil {
			return err
		}
		err = c.Mkdir(dir)
	}
	if err != nil {
		if _, missing := c.Stat(dir); missing == nil || isConnectionLost(missing) { // another upload may have created it
			return missing
		}
		return err
	}
	if err := c.Chmod(dir, dirMode); isConnectionLost(err) { // some servers don't support modes
		return err
	}
	return nil
}

func (s *sftpStore) Remove(ctx context.Context, key string) error {
	return s.explainFileError(s.path(key), s.server.runWithReconnect(ctx, func(c *connection) error {
		err := c.Remove(s.path(key))
		if errors.Is(err, fs.ErrNotExist) {
			return s.checkRootExists(c)
		}
		return err
	}))
}

// SyncDirectory calls fsync on the directory at prefix and on its parents up to the repository's root. OpenSSH supports that.
// Other servers can't open a directory as a file, so they are left as they are.
func (s *sftpStore) SyncDirectory(ctx context.Context, prefix string) error {
	return s.server.runWithReconnect(ctx, func(c *connection) error {
		for dir := s.path(prefix); c.hasOpenSSHExtension("fsync"); dir = path.Dir(dir) {
			file, err := c.Open(dir)
			if err == nil {
				err = syncAndClose(file)
			}
			if isConnectionLost(err) {
				return err
			}
			if dir == s.root || dir == path.Dir(dir) {
				break
			}
		}
		return nil
	})
}

func (s *sftpStore) RemoveEmptyDirectory(ctx context.Context, prefix string) error {
	dir := s.path(prefix)
	return s.explainFileError(dir, s.server.runWithReconnect(ctx, func(c *connection) error {
		entries, err := c.ReadDir(dir)
		if err == nil && len(entries) == 0 && dir != s.root {
			err = c.RemoveDirectory(dir)
		}
		if errors.Is(err, fs.ErrNotExist) || hasStatus(err, statusFailure) { // the directory is gone or no longer empty
			return nil
		}
		return err
	}))
}

// Close does nothing, because other stores share the connection. The connection ends when it is idle, or when the
// process exits.
func (s *sftpStore) Close() error { return nil }

// MaxOutage returns how long a transfer waits for an unreachable server to come back.
func (s *sftpStore) MaxOutage() time.Duration { return s.server.timeouts.maxOutage }

// FirstUse always returns nil, because the directory was created by the user and is not on this machine's disks.
func (s *sftpStore) FirstUse() (*state.FirstUse, error) { return nil, nil }

// MakeRoot creates the repository's directory, and reports whether it had to. It creates no parents, because a missing
// parent means a mistyped path or an unmounted disk.
func (s *sftpStore) MakeRoot(ctx context.Context) (isMade bool, err error) {
	err = s.server.runWithReconnect(ctx, func(c *connection) error {
		if _, err := c.Stat(s.root); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if err := c.Mkdir(s.root); err != nil {
			return err
		}
		isMade = true
		if err := c.Chmod(s.root, dirMode); isConnectionLost(err) { // some servers don't support modes
			return err
		}
		return nil
	})
	return isMade, s.explainFileError(s.root, err)
}

// CheckWritable checks write access by writing and removing a temporary file in the cluster's directory, or in the root if
// that directory does not exist yet.
func (s *sftpStore) CheckWritable(ctx context.Context, cluster string) error {
	key := store.ProbeObjectKey(cluster)
	err := s.server.runWithReconnect(ctx, func(c *connection) error {
		_, err := c.Stat(s.path(cluster))
		return err
	})
	if errors.Is(err, fs.ErrNotExist) {
		key = layout.StorageProbeObjectName
	} else if err != nil {
		return s.explainFileError(s.path(cluster), err)
	}
	w, err := s.create(ctx, key)
	if err != nil {
		return err
	}
	defer w.Cancel()
	_, _ = w.Write(make([]byte, 2*chunkSize)) // the next call returns any error
	return w.flushAndClose()
}
