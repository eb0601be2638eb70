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

// writer uploads an object to a temporary file, with many chunks in flight. It keeps each chunk until the server has
// confirmed it, so that the upload can resume after a lost connection.
type writer struct {
	ctx            context.Context
	cancel         context.CancelFunc
	store          *sftpStore
	path, tempPath string
	handle         reopenableFile
	isTempCreated  bool // whether the temporary file has been created

	buffer  []byte // the data of the next chunk
	offset  int64  // the position of the next chunk in the file
	pending []<-chan error
	err     error

	mu            sync.Mutex
	confirmedSize int64 // the end of the furthest confirmed chunk, and so the file's minimum size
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
	_, _ = rand.Read(suffix[:]) // rand.Read never fails
	w := &writer{store: s, path: s.path(key), tempPath: s.path(key) + "." + hex.EncodeToString(suffix[:]) + ".tmp"}
	w.ctx, w.cancel = context.WithCancel(ctx)
	w.handle.open = w.open
	err := s.server.runWithReconnect(ctx, func(c *connection) error {
		_, err := w.handle.fileForConnection(c)
		// Another run may remove the new directory while it is still empty.
		for try := 0; try < 3 && errors.Is(err, fs.ErrNotExist); try++ {
			if err = s.makeDirectoryBelowRoot(c, path.Dir(w.path)); err == nil {
				_, err = w.handle.fileForConnection(c)
			}
		}
		return s.detectDiskFull(c, err)
	})
	if err != nil {
		w.cancel()
		w.handle.closeInBackground()
		return nil, s.explainFileError(path.Dir(w.path), err)
	}
	return w, nil
}

var errUploadDataLost = errors.New("the server has lost a part of the upload while it was unreachable")

func (w *writer) open(c *connection) (*sftp.File, error) {
	if !w.isTempCreated {
		file, err := createFile(c, w.tempPath, os.O_TRUNC)
		w.isTempCreated = err == nil
		return file, err
	}
	info, err := c.Stat(w.tempPath)
	w.mu.Lock()
	confirmed := w.confirmedSize
	w.mu.Unlock()
	isTruncated := err == nil && info.Size() < confirmed
	if errors.Is(err, fs.ErrNotExist) || isTruncated {
		return nil, errUploadDataLost
	}
	if err != nil {
		return nil, err
	}
	return c.OpenFile(w.tempPath, os.O_WRONLY)
}

// createFile creates a file and restricts access to its owner, if the server supports modes.
func createFile(c *connection, name string, flag int) (*sftp.File, error) {
	file, err := c.OpenFile(name, os.O_WRONLY|os.O_CREATE|flag)
	if err != nil {
		return nil, err
	}
	if err := file.Chmod(fileMode); isConnectionLost(err) {
		return nil, err
	}
	return file, nil
}

// syncAndClose syncs a file to disk, if the server supports that, and closes the file.
func syncAndClose(file *sftp.File) error {
	err := file.Sync()
	if hasStatus(err, statusUnsupported) {
		err = nil
	}
	return errors.Join(err, file.Close())
}

// chunkBuffers holds the buffers of the chunks that have been transferred.
var chunkBuffers = sync.Pool{New: func() any { return new([chunkSize]byte) }}

func (w *writer) Write(p []byte) (int, error) {
	written := 0
	for written < len(p) && w.err == nil {
		if w.buffer == nil {
			w.buffer = chunkBuffers.Get().(*[chunkSize]byte)[:0]
		}
		n := min(len(p)-written, chunkSize-len(w.buffer))
		w.buffer = append(w.buffer, p[written:written+n]...)
		written += n
		if len(w.buffer) == chunkSize {
			w.sendBufferedChunk()
			w.awaitChunksInFlightAtMost(maxChunksInFlight)
		}
	}
	return written, w.err
}

// sendBufferedChunk starts uploading the buffered chunk in the background, and empties the buffer.
func (w *writer) sendBufferedChunk() {
	data, offset := w.buffer, w.offset
	w.buffer, w.offset = nil, offset+int64(len(data))
	w.pending = append(w.pending, w.store.server.window.startTransfer(w.ctx, func() error {
		err := w.withFile(func(file *sftp.File) error {
			if _, err := file.WriteAt(data, offset); err != nil {
				return err
			}
			w.mu.Lock()
			defer w.mu.Unlock()
			w.confirmedSize = max(w.confirmedSize, offset+int64(len(data)))
			return nil
		})
		if err == nil { // A cancelled transfer may still be reading its buffer.
			chunkBuffers.Put((*[chunkSize]byte)(data[:chunkSize]))
		}
		return err
	}))
}

// awaitChunksInFlightAtMost collects the results of finished chunks, and waits until at most limit chunks are in
// flight. It stops at the first error, which it stores in w.err.
func (w *writer) awaitChunksInFlightAtMost(limit int) {
	for w.err == nil && len(w.pending) > 0 {
		if len(w.pending) <= limit && len(w.pending[0]) == 0 {
			return
		}
		w.err = w.store.explainFileError(w.path, <-w.pending[0])
		w.pending = w.pending[1:]
	}
}

func (w *writer) withFile(f func(*sftp.File) error) error {
	return w.store.server.runWithReconnect(w.ctx, func(c *connection) error {
		file, err := w.handle.fileForConnection(c)
		if err != nil {
			return err
		}
		return w.store.explainWriteError(c, f(file))
	})
}

// flushAndClose uploads the remaining data, waits for all chunks, and then syncs and closes the temporary file.
func (w *writer) flushAndClose() error {
	if w.err == nil && len(w.buffer) > 0 {
		w.sendBufferedChunk()
	}
	w.awaitChunksInFlightAtMost(0)
	if w.err != nil {
		return w.err
	}
	return w.store.explainFileError(w.path, w.withFile(syncAndClose))
}

func (w *writer) Commit() error {
	defer w.cancel()
	err := w.flushAndClose()
	if err == nil {
		err = w.store.explainFileError(w.path, w.renameIntoPlace())
	}
	if err != nil {
		w.Cancel()
	}
	return err
}

func (w *writer) renameIntoPlace() error {
	isRepeated := false
	return w.store.server.runWithReconnect(w.ctx, func(c *connection) error {
		if isRepeated { // the earlier attempt may have succeeded, and lost only its reply
			if _, err := c.Stat(w.tempPath); errors.Is(err, fs.ErrNotExist) {
				return w.checkRenamed(c)
			}
		}
		isRepeated = true
		return w.store.detectDiskFull(c, renameOverExisting(c, w.tempPath, w.path))
	})
}

func (w *writer) checkRenamed(c *connection) error {
	info, err := c.Stat(w.path)
	hasWrongSize := err == nil && info.Size() != w.offset
	if errors.Is(err, fs.ErrNotExist) || hasWrongSize {
		return errUploadDataLost
	}
	return err
}

// renameOverExisting renames a file over an existing one. Plain SFTP refuses that, so without OpenSSH's posix-rename
// extension the target is removed first, and is missing for a moment.
func renameOverExisting(c *connection, from, to string) error {
	if c.hasOpenSSHExtension("posix-rename") {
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
	w.handle.closeInBackground()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(w.ctx), wait.HungFor)
	defer cancel()
	_ = w.store.server.runWithReconnect(ctx, func(c *connection) error { return c.Remove(w.tempPath) })
}

// CreateOnce writes a temporary file and hard-links it to the key, which fails if the key exists. If the server or its
// file system has no hard links, an exclusive open is used instead. SFTP's rename is unsuitable, because some servers
// let it replace a file.
func (s *sftpStore) CreateOnce(ctx context.Context, key string, data []byte) error {
	w, err := s.create(ctx, key)
	if err != nil {
		return err
	}
	defer w.Cancel()
	_, _ = w.Write(data) // the next call returns any error
	if err := w.flushAndClose(); err != nil {
		return err
	}
	var refusal error
	for range 3 { // the run that created the file first may have removed it again
		refusal = s.server.runWithReconnect(ctx, func(c *connection) error {
			if c.hasOpenSSHExtension("hardlink") && c.Link(w.tempPath, w.path) == nil {
				return nil
			}
			return s.detectDiskFull(c, writeExclusive(c, w.path, data))
		})
		if refusal == nil {
			return s.SyncDirectory(ctx, path.Dir(key))
		}
		// SFTP has no status code for an existing file, so the file is read to find out.
		switch existing, err := store.ReadAll(ctx, s, key, int64(len(data))); {
		case err == nil && bytes.Equal(existing, data):
			return s.SyncDirectory(ctx, path.Dir(key))
		case err == nil || errors.Is(err, repoerr.ErrTooLong):
			return fmt.Errorf("%s: %w", key, fs.ErrExist)
		case !errors.Is(err, fs.ErrNotExist):
			return err
		}
	}
	return s.explainFileError(w.path, refusal)
}

func writeExclusive(c *connection, name string, data []byte) error {
	file, err := createFile(c, name, os.O_EXCL)
	if err != nil {
		return err
	}
	_, err = file.Write(data)
	if err = errors.Join(err, syncAndClose(file)); err != nil {
		_ = c.Remove(name)
	}
	return err
}
