package file

import (
	"context"
	"io"

	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/wait"
)

// timeoutStore is a directory that nobody waits for once a context has ended. A share whose server is
// gone keeps whoever looks at it, reads or writes there: a run would keep the cluster's lock
// meanwhile, and no interrupt would end a command.
type timeoutStore struct{ *fileStore }

func (s timeoutStore) Create(ctx context.Context, key string) (store.Writer, error) {
	w, err := wait.UnlessHung(ctx, func() (store.Writer, error) { return s.fileStore.Create(ctx, key) }, store.Writer.Cancel)
	if err != nil {
		return nil, err
	}
	return &timeoutWriter{timeoutFile: timeoutFile{ctx: ctx}, out: w}, nil
}

func (s timeoutStore) Open(ctx context.Context, key string) (io.ReadCloser, error) {
	r, err := wait.UnlessHung(ctx, func() (io.ReadCloser, error) { return s.fileStore.Open(ctx, key) }, func(r io.ReadCloser) { _ = r.Close() })
	if err != nil {
		return nil, err
	}
	return &timeoutReader{timeoutFile: timeoutFile{ctx: ctx}, in: r}, nil
}

func (s timeoutStore) OpenRange(ctx context.Context, key string, offset, length int64) (io.ReadCloser, int64, error) {
	type opened struct {
		in   io.ReadCloser
		size int64
	}
	o, err := wait.UnlessHung(ctx, func() (o opened, err error) {
		o.in, o.size, err = s.fileStore.OpenRange(ctx, key, offset, length)
		return o, err
	}, func(o opened) { _ = o.in.Close() })
	if err != nil {
		return nil, 0, err
	}
	return &timeoutReader{timeoutFile: timeoutFile{ctx: ctx}, in: o.in}, o.size, nil
}

func (s timeoutStore) List(ctx context.Context, prefix string) ([]store.Object, error) {
	return wait.UnlessHung(ctx, func() ([]store.Object, error) { return s.fileStore.List(ctx, prefix) }, nil)
}

func (s timeoutStore) ListKeys(ctx context.Context, prefix string) ([]store.Object, error) {
	return wait.UnlessHung(ctx, func() ([]store.Object, error) { return s.list(ctx, prefix, true) }, nil)
}

func (s timeoutStore) ListNames(ctx context.Context, prefix string) ([]string, error) {
	return wait.UnlessHung(ctx, func() ([]string, error) { return s.fileStore.ListNames(ctx, prefix) }, nil)
}

func (s timeoutStore) Remove(ctx context.Context, key string) error {
	return endsWith(ctx, func() error { return s.fileStore.Remove(ctx, key) })
}

func (s timeoutStore) SyncDirectory(ctx context.Context, prefix string) error {
	return endsWith(ctx, func() error { return s.fileStore.SyncDirectory(ctx, prefix) })
}

func (s timeoutStore) RemoveEmptyDirectory(ctx context.Context, prefix string) error {
	return endsWith(ctx, func() error { return s.fileStore.RemoveEmptyDirectory(ctx, prefix) })
}

func (s timeoutStore) CreateOnce(ctx context.Context, key string, data []byte) error {
	return endsWith(ctx, func() error { return s.fileStore.CreateOnce(ctx, key, data) })
}

// endsWith is wait.UnlessHung for what gives nothing.
func endsWith(ctx context.Context, f func() error) error {
	_, err := wait.UnlessHung(ctx, func() (struct{}, error) { return struct{}{}, f() }, nil)
	return err
}

// timeoutFile is a file of which one thing is asked at a time, and nothing more once it hung.
type timeoutFile struct {
	ctx  context.Context
	own  []byte        // what is read into and written from: who gave up uses theirs again
	busy chan struct{} // closed when what was asked last has ended
	hung error
}

// asks calls f. An error tells that it hangs, and what it sets is not to be looked at.
func (a *timeoutFile) asks(f func()) error {
	if a.hung == nil {
		busy := make(chan struct{})
		a.busy, a.hung = busy, endsWith(a.ctx, func() error { defer close(busy); f(); return nil })
	}
	return a.hung
}

// ends calls f, which ends the use of the file: where that hangs, once it does not any more.
func (a *timeoutFile) ends(f func()) {
	if a.hung == nil {
		_ = a.asks(f)
		return
	}
	busy := a.busy
	go func() { <-busy; f() }()
}

type timeoutReader struct {
	timeoutFile
	in io.ReadCloser
}

// Read ends with the context.
func (r *timeoutReader) Read(p []byte) (int, error) {
	if len(r.own) < len(p) {
		r.own = make([]byte, len(p))
	}
	own := r.own[:len(p)]
	var n int
	var failed error
	if err := r.asks(func() { n, failed = r.in.Read(own) }); err != nil {
		return 0, err
	}
	return copy(p, own[:n]), failed
}

// Close ends with the context.
func (r *timeoutReader) Close() error {
	r.ends(func() { _ = r.in.Close() })
	return nil
}

type timeoutWriter struct {
	timeoutFile
	out store.Writer
}

// Write ends with the context.
func (w *timeoutWriter) Write(p []byte) (int, error) {
	if w.hung != nil {
		return 0, w.hung
	}
	w.own = append(w.own[:0], p...)
	own := w.own
	var n int
	var failed error
	if err := w.asks(func() { n, failed = w.out.Write(own) }); err != nil {
		return 0, err
	}
	return n, failed
}

func (w *timeoutWriter) Commit() error {
	var failed error
	if err := w.asks(func() { failed = w.out.Commit() }); err != nil {
		return err
	}
	return failed
}

func (w *timeoutWriter) Cancel() { w.ends(w.out.Cancel) }
