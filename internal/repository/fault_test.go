package repository

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"sync"
	"syscall"
	"testing"

	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/store/storetest"
)

// faulty is a store in which one operation fails, or all from one on.
type faulty struct {
	store.Store
	faultKind
	mu     sync.Mutex
	count  int
	fail   int    // the number of the operation that fails, from 1
	failed string // what failed
}

type faultKind struct {
	err    error
	sticky bool // and all after it
	late   bool // it takes effect, and its answer is lost
}

// next tells whether the operation that begins now fails.
func (f *faulty) next(what string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.count++
	fails := f.count == f.fail || (f.sticky && f.fail > 0 && f.count > f.fail)
	if fails && f.failed == "" {
		f.failed = what
	}
	return fails
}

// do runs an operation that may fail.
func (f *faulty) do(what string, op func() error) error {
	if !f.next(what) {
		return op()
	}
	if f.late {
		if err := op(); err != nil {
			return err
		}
	}
	return f.err
}

func (f *faulty) Create(ctx context.Context, key string) (w store.Writer, err error) {
	if f.next("create " + path.Base(key)) {
		return nil, f.err
	}
	if w, err = f.Store.Create(ctx, key); err != nil {
		return nil, err
	}
	return &faultyWriter{Writer: w, f: f, name: path.Base(key)}, nil
}

func (f *faulty) Open(ctx context.Context, key string) (r io.ReadCloser, err error) {
	if f.next("open " + path.Base(key)) {
		return nil, f.err
	}
	return f.Store.Open(ctx, key)
}

func (f *faulty) List(ctx context.Context, prefix string) (l []store.Object, err error) {
	if f.next("list") {
		return nil, f.err
	}
	return f.Store.List(ctx, prefix)
}

func (f *faulty) Remove(ctx context.Context, key string) error {
	return f.do("remove "+path.Base(key), func() error { return f.Store.Remove(ctx, key) })
}

func (f *faulty) SyncDirectory(ctx context.Context, prefix string) error {
	return f.do("settle", func() error { return f.Store.SyncDirectory(ctx, prefix) })
}

func (f *faulty) CreateOnce(ctx context.Context, key string, data []byte) error {
	return f.do("create once "+path.Base(key), func() error { return f.Store.CreateOnce(ctx, key, data) })
}

type faultyWriter struct {
	store.Writer
	f    *faulty
	name string
}

func (w *faultyWriter) Write(p []byte) (int, error) {
	if w.f.next("write " + w.name) {
		n, _ := w.Writer.Write(p[:len(p)/2])
		return n, w.f.err
	}
	return w.Writer.Write(p)
}

// Commit fails as a sync, a close or a rename does.
func (w *faultyWriter) Commit() error {
	if !w.f.next("commit " + w.name) {
		return w.Writer.Commit()
	}
	if w.f.late {
		return errors.Join(w.Writer.Commit(), w.f.err)
	}
	w.Cancel()
	return w.f.err
}

// everyFault runs a body with a fault at the first operation, then the second,
// until one run sees no fault any more.
func everyFault(t *testing.T, kinds []faultKind, body func(t *testing.T, f *faulty, r *Repository)) {
	t.Helper()
	for _, kind := range kinds {
		name := fmt.Sprintf("%v sticky=%v late=%v", kind.err, kind.sticky, kind.late)
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for n := 1; ; n++ {
				r, _ := newRepository(t)
				f := &faulty{Store: r.store, fail: n, faultKind: kind}
				r.store = f
				body(t, f, r)
				if f.failed == "" {
					if n < 8 {
						t.Errorf("only %d operations could fail", n)
					}
					return
				}
			}
		})
	}
}

var faultKinds = []faultKind{
	{err: syscall.ENOSPC},
	{err: syscall.EIO, late: true},
	{err: syscall.EIO, sticky: true},
}

// A Put or a Commit that failed may be called again on the same Writer.
func TestRetryOnTheSameWriter(t *testing.T) {
	t.Parallel()
	data := storetest.Content(6, 50_000)
	everyFault(t, faultKinds[:1], func(t *testing.T, f *faulty, r *Repository) {
		w, err := r.Create(ctx, testID)
		if err != nil {
			if w, err = r.Create(ctx, testID); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := w.Put(ctx, "swarm.tar", bytes.NewReader(data), nil); err != nil {
			if _, err = w.Put(ctx, "swarm.tar", bytes.NewReader(data), nil); err != nil {
				t.Fatalf("%s: %v", f.failed, err)
			}
		}
		if err := w.Commit(ctx, manifest()); err != nil {
			if err := w.Commit(ctx, manifest()); err != nil {
				t.Fatalf("%s: %v", f.failed, err)
			}
		}
		list, err := r.List(ctx)
		if err != nil && f.failed == "list" {
			list, err = r.List(ctx)
		}
		if err != nil || len(list) != 1 {
			t.Fatalf("%s: %v, %v", f.failed, list, err)
		}
	})
}
