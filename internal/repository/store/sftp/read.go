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
	handle handle
	info   fs.FileInfo // the file's attributes when it was first opened

	next, end int64   // the byte range that has not been requested yet
	ahead     []chunk // the chunks that were requested but not yet consumed, in order
	rest      []byte  // the unread bytes of the current chunk
	err       error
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
	r := &reader{store: s, path: s.path(key), next: offset}
	r.ctx, r.cancel = context.WithCancel(ctx)
	r.handle.open = r.open
	err := s.server.do(ctx, func(c *connection) error {
		_, err := r.handle.on(c)
		return err
	})
	if err != nil {
		_ = r.Close()
		if errors.Is(err, fs.ErrNotExist) {
			return nil, 0, s.absent(ctx, key)
		}
		return nil, 0, s.explain(r.path, err)
	}
	r.end = r.info.Size()
	if length >= 0 && length < r.end-offset {
		r.end = offset + length
	}
	return r, r.info.Size(), nil
}

var errChanged = errors.New("it was replaced or removed while it was read")

func (r *reader) open(c *connection) (*sftp.File, error) {
	file, err := c.Open(r.path)
	if r.info != nil && errors.Is(err, fs.ErrNotExist) {
		return nil, errChanged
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
		err = errChanged
	}
	if err != nil {
		_ = file.Close()
		return nil, err
	}
	return file, nil
}

func (r *reader) Read(p []byte) (int, error) {
	if len(r.rest) == 0 && r.err == nil {
		r.rest, r.err = r.nextChunk()
	}
	if r.err != nil {
		return 0, r.err
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

func (r *reader) nextChunk() ([]byte, error) {
	for r.next < r.end && len(r.ahead) < maxWindow {
		data := make([]byte, min(chunkSize, r.end-r.next))
		offset := r.next
		result := r.store.server.window.start(r.ctx, func() error { return r.fetch(data, offset) })
		r.ahead = append(r.ahead, chunk{data, result})
		r.next += int64(len(data))
		// Stop prefetching if the caller's next chunk has arrived and the link is saturated.
		if len(r.ahead[0].result) > 0 && len(r.store.server.window.free) == 0 {
			break
		}
	}
	if len(r.ahead) == 0 {
		return nil, io.EOF
	}
	first := r.ahead[0]
	r.ahead = r.ahead[1:]
	if err := <-first.result; err != nil {
		return nil, r.store.explain(r.path, err)
	}
	return first.data, nil
}

func (r *reader) fetch(data []byte, offset int64) error {
	return r.store.server.do(r.ctx, func(c *connection) error {
		file, err := r.handle.on(c)
		if err != nil {
			return err
		}
		if _, err = file.ReadAt(data, offset); errors.Is(err, io.EOF) && !isLoss(err) {
			return fmt.Errorf("it became shorter while it was read: %w", io.ErrUnexpectedEOF)
		}
		return err
	})
}

func (r *reader) Close() error {
	r.cancel()
	r.handle.release()
	return nil
}
