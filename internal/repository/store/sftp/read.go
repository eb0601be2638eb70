package sftp

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/pkg/sftp"
)

// reader reads a byte range of an object, and prefetches chunks ahead of its caller.
type reader struct {
	ctx    context.Context
	cancel context.CancelFunc
	store  *sftpStore
	path   string
	handle reopenableFile
	info   fs.FileInfo // the file's attributes when it was first opened

	nextOffset, endOffset int64   // the byte range that has not been requested yet
	prefetched            []chunk // the chunks that were requested but not yet consumed, in order
	unread                []byte  // the unread bytes of the current chunk
	err                   error
}

type chunk struct {
	data   []byte
	result <-chan error
}

func (s *sftpStore) Open(ctx context.Context, key string) (io.ReadCloser, error) {
	r, _, err := s.OpenRange(ctx, key, 0, -1)
	return r, err
}

func (s *sftpStore) OpenRange(ctx context.Context, key string, offset, length int64) (io.ReadCloser, int64, error) {
	r := &reader{store: s, path: s.path(key), nextOffset: offset}
	r.ctx, r.cancel = context.WithCancel(ctx)
	r.handle.open = r.open
	err := s.server.runWithReconnect(ctx, func(c *connection) error {
		_, err := r.handle.fileForConnection(c)
		return err
	})
	if err != nil {
		_ = r.Close()
		if errors.Is(err, fs.ErrNotExist) {
			return nil, 0, s.missingObjectOrRootError(ctx, key)
		}
		return nil, 0, s.explainFileError(r.path, err)
	}
	r.endOffset = r.info.Size()
	if length >= 0 && length < r.endOffset-offset {
		r.endOffset = offset + length
	}
	return r, r.info.Size(), nil
}

var errChangedWhileReading = errors.New("it was replaced or removed while it was read")

func (r *reader) open(c *connection) (*sftp.File, error) {
	file, err := c.Open(r.path)
	if r.info != nil && errors.Is(err, fs.ErrNotExist) {
		return nil, errChangedWhileReading
	}
	if err != nil {
		return nil, err
	}
	info, err := file.Stat()
	switch {
	case err != nil:
	case info.IsDir():
		err = fs.ErrNotExist
	case r.info == nil:
		r.info = info
	case info.Size() != r.info.Size() || !info.ModTime().Equal(r.info.ModTime()):
		err = errChangedWhileReading
	}
	if err != nil {
		_ = file.Close()
		return nil, err
	}
	return file, nil
}

func (r *reader) Read(p []byte) (int, error) {
	if len(r.unread) == 0 && r.err == nil {
		r.unread, r.err = r.nextChunk()
	}
	if r.err != nil {
		return 0, r.err
	}
	n := copy(p, r.unread)
	r.unread = r.unread[n:]
	return n, nil
}

func (r *reader) nextChunk() ([]byte, error) {
	for r.nextOffset < r.endOffset && len(r.prefetched) < maxChunksInFlight {
		data := make([]byte, min(chunkSize, r.endOffset-r.nextOffset))
		offset := r.nextOffset
		result := r.store.server.window.startTransfer(r.ctx, func() error { return r.fetchChunk(data, offset) })
		r.prefetched = append(r.prefetched, chunk{data, result})
		r.nextOffset += int64(len(data))
		// Stop prefetching if the caller's next chunk has arrived and the link is saturated.
		if len(r.prefetched[0].result) > 0 && len(r.store.server.window.freeSlots) == 0 {
			break
		}
	}
	if len(r.prefetched) == 0 {
		return nil, io.EOF
	}
	first := r.prefetched[0]
	r.prefetched = r.prefetched[1:]
	if err := <-first.result; err != nil {
		return nil, r.store.explainFileError(r.path, err)
	}
	return first.data, nil
}

func (r *reader) fetchChunk(data []byte, offset int64) error {
	return r.store.server.runWithReconnect(r.ctx, func(c *connection) error {
		file, err := r.handle.fileForConnection(c)
		if err != nil {
			return err
		}
		if _, err = file.ReadAt(data, offset); errors.Is(err, io.EOF) && !isConnectionLost(err) {
			return fmt.Errorf("it became shorter while it was read: %w", io.ErrUnexpectedEOF)
		}
		return err
	})
}

func (r *reader) Close() error {
	r.cancel()
	r.handle.closeInBackground()
	return nil
}
