package store

import (
	"context"
	"fmt"
	"io"

	"github.com/requeen/requeen/internal/base/runlog"
)

// logged is a store whose calls stand in the log.
type logged struct {
	Store
	name string // of the repository
}

// Logged gives the store itself while nobody wants a log.
func Logged(s Store, name string) Store {
	if !runlog.On() {
		return s
	}
	return logged{s, name}
}

func (l logged) begin(what, key string) *runlog.Call {
	return runlog.Begin("repository", l.name, what+" "+key)
}

func (l logged) Create(ctx context.Context, key string) (Writer, error) {
	call := l.begin("store", key)
	w, err := l.Store.Create(ctx, key)
	if err != nil {
		call.End(err)
		return nil, err
	}
	return &loggedWriter{Writer: w, call: call}, nil
}

func (l logged) Open(ctx context.Context, key string) (io.ReadCloser, error) {
	call := l.begin("read", key)
	r, err := l.Store.Open(ctx, key)
	if err != nil {
		call.End(err)
		return nil, err
	}
	return &loggedReader{ReadCloser: r, call: call}, nil
}

func (l logged) OpenRange(ctx context.Context, key string, offset, length int64) (io.ReadCloser, int64, error) {
	what := "read a part of"
	if offset == 0 && length < 0 {
		what = "read"
	}
	call := l.begin(what, key)
	r, size, err := l.Store.OpenRange(ctx, key, offset, length)
	if err != nil {
		call.End(err)
		return nil, 0, err
	}
	return &loggedReader{ReadCloser: r, call: call}, size, nil
}

func (l logged) List(ctx context.Context, prefix string) ([]Object, error) {
	call := l.begin("list", prefix)
	list, err := l.Store.List(ctx, prefix)
	call.End(err)
	return list, err
}

func (l logged) ListNames(ctx context.Context, prefix string) ([]string, error) {
	call := l.begin("list names below", "/"+prefix)
	list, err := l.Store.ListNames(ctx, prefix)
	call.End(err)
	return list, err
}

func (l logged) Remove(ctx context.Context, key string) error {
	call := l.begin("remove", key)
	err := l.Store.Remove(ctx, key)
	call.End(err)
	return err
}

func (l logged) SyncDirectory(ctx context.Context, prefix string) error {
	call := l.begin("make durable", prefix)
	err := l.Store.SyncDirectory(ctx, prefix)
	call.End(err)
	return err
}

func (l logged) CreateOnce(ctx context.Context, key string, data []byte) error {
	call := l.begin("create", key)
	err := l.Store.CreateOnce(ctx, key, data)
	call.End(err)
	return err
}

type loggedWriter struct {
	Writer
	call  *runlog.Call
	bytes int64
}

// Write counts.
func (w *loggedWriter) Write(p []byte) (int, error) {
	n, err := w.Writer.Write(p)
	w.bytes += int64(n)
	return n, err
}

func (w *loggedWriter) Commit() error {
	err := w.Writer.Commit()
	if err != nil {
		w.call.End(err)
	} else {
		w.call.Ended(fmt.Sprintf("ok, %d bytes", w.bytes))
	}
	return err
}

func (w *loggedWriter) Cancel() {
	w.Writer.Cancel()
	w.call.Ended(fmt.Sprintf("aborted after %d bytes", w.bytes))
}

type loggedReader struct {
	io.ReadCloser
	call   *runlog.Call
	bytes  int64
	failed error
}

// Read counts.
func (r *loggedReader) Read(p []byte) (int, error) {
	n, err := r.ReadCloser.Read(p)
	r.bytes += int64(n)
	if err != nil && err != io.EOF {
		r.failed = err
	}
	return n, err
}

// Close ends the line.
func (r *loggedReader) Close() error {
	err := r.ReadCloser.Close()
	if r.failed != nil {
		r.call.End(r.failed)
	} else {
		r.call.Ended(fmt.Sprintf("ok, %d bytes", r.bytes))
	}
	return err
}
