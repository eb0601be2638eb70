package sftp

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"sync"

	"github.com/pkg/sftp"

	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/wait"
)

// writer writes a temporary file, many chunks at once. Each chunk is kept until the server has
// confirmed it, so that an upload goes on after a lost connection.
type writer struct {
	ctx        context.Context
	cancel     context.CancelFunc
	store      *sftpStore
	path, temp string
	handle     handle
	isMade     bool // the temporary file

	buffer  []byte // of the next chunk
	offset  int64  // of the next chunk
	pending []<-chan error
	err     error

	mu        sync.Mutex
	confirmed int64 // the least size that the file has
}

func (s *sftpStore) Create(ctx context.Context, key string) (store.Writer, error) {
	w, err := s.create(ctx, key)
	if err != nil {
		return nil, err
	}
	return w, nil
}

func (s *sftpStore) create(ctx context.Context, key string) (*writer, error) {
	var suffix [8]byte
	_, _ = rand.Read(suffix[:]) // which never fails
	w := &writer{store: s, path: s.path(key), temp: s.path(key) + "." + hex.EncodeToString(suffix[:]) + ".tmp"}
	w.ctx, w.cancel = context.WithCancel(ctx)
	w.handle.open = w.open
	err := s.server.do(ctx, func(c *connection) error {
		_, err := w.handle.on(c)
		for try := 0; try < 3 && errors.Is(err, fs.ErrNotExist); try++ { // another run may tidy the directory away
			if err = s.makeDirectory(c, path.Dir(w.path)); err == nil {
				_, err = w.handle.on(c)
			}
		}
		return s.noRoom(c, err)
	})
	if err != nil {
		w.cancel()
		w.handle.release()
		return nil, s.explain(path.Dir(w.path), err)
	}
	return w, nil
}

var errDropped = errors.New("the server has lost a part of the upload while it was away")

func (w *writer) open(c *connection) (*sftp.File, error) {
	if !w.isMade {
		file, err := createFile(c, w.temp, os.O_TRUNC)
		w.isMade = err == nil
		return file, err
	}
	info, err := c.Stat(w.temp)
	w.mu.Lock()
	confirmed := w.confirmed
	w.mu.Unlock()
	if errors.Is(err, fs.ErrNotExist) || err == nil && info.Size() < confirmed {
		return nil, errDropped
	}
	if err != nil {
		return nil, err
	}
	return c.OpenFile(w.temp, os.O_WRONLY)
}

// createFile makes a file for its owner alone, where the server has modes.
func createFile(c *connection, name string, flag int) (*sftp.File, error) {
	file, err := c.OpenFile(name, os.O_WRONLY|os.O_CREATE|flag)
	if err != nil {
		return nil, err
	}
	if err := file.Chmod(fileMode); isLoss(err) {
		return nil, err
	}
	return file, nil
}

// closeFile makes a file durable, where the server can, and closes it.
func closeFile(file *sftp.File) error {
	err := file.Sync()
	if hasStatus(err, statusUnsupported) {
		err = nil
	}
	return errors.Join(err, file.Close())
}

func (w *writer) Write(p []byte) (int, error) {
	written := 0
	for written < len(p) && w.err == nil {
		n := min(len(p)-written, chunkSize-len(w.buffer))
		w.buffer = append(w.buffer, p[written:written+n]...)
		if written += n; len(w.buffer) == chunkSize {
			w.send()
			w.await(maxWindow)
		}
	}
	return written, w.err
}

// send starts the upload of the buffer.
func (w *writer) send() {
	data, offset := w.buffer, w.offset
	w.buffer, w.offset = nil, offset+int64(len(data))
	w.pending = append(w.pending, w.store.server.window.start(w.ctx, func() error {
		return w.withFile(func(file *sftp.File) error {
			if _, err := file.WriteAt(data, offset); err != nil {
				return err
			}
			w.mu.Lock()
			defer w.mu.Unlock()
			w.confirmed = max(w.confirmed, offset+int64(len(data)))
			return nil
		})
	}))
}

// await takes the results that are there, and waits until no more than limit chunks are under way.
func (w *writer) await(limit int) {
	for w.err == nil && len(w.pending) > 0 {
		if len(w.pending) <= limit && len(w.pending[0]) == 0 {
			return
		}
		w.err, w.pending = w.store.explain(w.path, <-w.pending[0]), w.pending[1:]
	}
}

func (w *writer) withFile(f func(*sftp.File) error) error {
	return w.store.server.do(w.ctx, func(c *connection) error {
		file, err := w.handle.on(c)
		if err != nil {
			return err
		}
		return w.store.notWritten(c, f(file))
	})
}

// finish completes the temporary file.
func (w *writer) finish() error {
	if w.err == nil && len(w.buffer) > 0 {
		w.send()
	}
	if w.await(0); w.err != nil {
		return w.err
	}
	return w.store.explain(w.path, w.withFile(closeFile))
}

func (w *writer) Commit() error {
	defer w.cancel()
	err := w.finish()
	if err == nil {
		err = w.store.explain(w.path, w.rename())
	}
	if err != nil {
		w.Cancel()
	}
	return err
}

func (w *writer) rename() error {
	isRepeated := false
	return w.store.server.do(w.ctx, func(c *connection) error {
		if isRepeated { // only the answer may have been lost
			if _, err := c.Stat(w.temp); errors.Is(err, fs.ErrNotExist) {
				return w.checkRenamed(c)
			}
		}
		isRepeated = true
		return w.store.noRoom(c, replace(c, w.temp, w.path))
	})
}

func (w *writer) checkRenamed(c *connection) error {
	info, err := c.Stat(w.path)
	if errors.Is(err, fs.ErrNotExist) || err == nil && info.Size() != w.offset {
		return errDropped
	}
	return err
}

// replace renames a file over another. The protocol's own rename refuses that, so without the
// extension the name is missing for a moment.
func replace(c *connection, from, to string) error {
	if c.offers("posix-rename") {
		return c.PosixRename(from, to)
	}
	err := c.Rename(from, to)
	if !hasStatus(err, statusFailure, statusExists) {
		return err
	}
	if err := c.Remove(to); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return c.Rename(from, to)
}

func (w *writer) Cancel() {
	w.cancel()
	w.handle.release()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(w.ctx), wait.HungFor)
	defer cancel()
	_ = w.store.server.do(ctx, func(c *connection) error { return c.Remove(w.temp) })
}

// CreateOnce links a complete file to the key, which fails where the key exists. Where the server or its file
// system has no links, an exclusive open decides. The protocol's rename can't: some servers let it replace.
func (s *sftpStore) CreateOnce(ctx context.Context, key string, data []byte) error {
	w, err := s.create(ctx, key)
	if err != nil {
		return err
	}
	defer w.Cancel()
	_, _ = w.Write(data) // finish returns its error
	if err := w.finish(); err != nil {
		return err
	}
	var refusal error
	for range 3 { // who was first may have removed it again
		refusal = s.server.do(ctx, func(c *connection) error {
			if c.offers("hardlink") && c.Link(w.temp, w.path) == nil {
				return nil
			}
			return s.noRoom(c, writeExclusive(c, w.path, data))
		})
		if refusal == nil {
			return s.Settle(ctx, path.Dir(key))
		}
		// The protocol has no status for a file that exists.
		switch there, err := store.ReadAll(ctx, s, key, int64(len(data))); {
		case err == nil && bytes.Equal(there, data):
			return s.Settle(ctx, path.Dir(key))
		case err == nil || errors.Is(err, repoerr.ErrTooLong):
			return fmt.Errorf("%s: %w", key, fs.ErrExist)
		case !errors.Is(err, fs.ErrNotExist):
			return err
		}
	}
	return s.explain(w.path, refusal)
}

func writeExclusive(c *connection, name string, data []byte) error {
	file, err := createFile(c, name, os.O_EXCL)
	if err != nil {
		return err
	}
	_, err = file.Write(data)
	if err = errors.Join(err, closeFile(file)); err != nil {
		_ = c.Remove(name)
	}
	return err
}
