package store

import (
	"context"
	"crypto/md5"
	"encoding/hex"
	"errors"
	"hash"
	"io"
	"io/fs"
	"slices"
	"time"
)

// View is what one command knows about a storage: its listings, the command's own changes since, and copies of small
// objects. All stores that the command opens on the storage share it. The zero value is ready to use, and is safe for
// concurrent use.
type View struct {
	history history
	copies  memoryCopies
}

// ViewPolicy says which requests a View may answer.
type ViewPolicy struct {
	// IsImmutable reports whether an object is never replaced, and has the content that its key demands.
	IsImmutable func(key string, content []byte) bool
	// CopiesDir returns the directory that keeps an object's copy for later commands, or "".
	CopiesDir func(key string) string
}

// viewStore is a Store that reports its listings and changes to a View.
type viewStore struct {
	Store
	view   *View
	policy *ViewPolicy // nil if the store neither uses nor keeps copies
	// isCached lets the view answer in place of the storage.
	isCached bool
}

// Cached returns a store whose listings and reads the view answers where it can.
func (v *View) Cached(s Store, policy ViewPolicy) Store { return viewStore{s, v, &policy, true} }

// Recording returns a store that sends every request to the storage, and keeps the view up to date.
func (v *View) Recording(s Store) Store { return viewStore{Store: s, view: v} }

// Uncached returns a store that sends every request to the storage. The view of s still learns the answers.
func Uncached(s Store) Store {
	if v, ok := s.(viewStore); ok {
		v.isCached = false
		return v
	}
	return s
}

// IsCached reports whether a view answers requests to s, so that it pays to make them in advance.
func IsCached(s Store) bool {
	v, _ := s.(viewStore)
	return v.isCached
}

func withoutView(s Store) Store {
	if v, ok := s.(viewStore); ok {
		return v.Store
	}
	return s
}

// Forget makes the next requests below a prefix reach the storage.
func Forget(s Store, prefix string) {
	if v, ok := s.(viewStore); ok {
		v.view.history.add(&event{kind: forgotten, prefix: prefix})
		v.view.copies.dropUnlisted(prefix)
	}
}

// Relist lists a prefix again, so that the following requests below it show the storage as it is now. It leaves a
// failure for those requests to report, and does nothing unless s is cached.
func Relist(ctx context.Context, s Store, prefix string) {
	if IsCached(s) {
		_, _ = Uncached(s).List(ctx, prefix)
	}
}

func (s viewStore) List(ctx context.Context, prefix string) ([]Object, error) {
	request := &event{kind: listedObjects, prefix: prefix}
	if known := s.view.history.answerOrBegin(ctx, request, s.isCached, false); known != nil {
		return known.objects, ctx.Err()
	}
	objects, err := s.Store.List(ctx, prefix)
	s.view.history.finish(request, slices.Clone(objects), nil, err)
	return objects, err
}

func (s viewStore) ListNames(ctx context.Context, prefix string) ([]string, error) {
	_, hasEmptyDirectories := As[FileSystemStore](s)
	request := &event{kind: listedNames, prefix: prefix}
	if known := s.view.history.answerOrBegin(ctx, request, s.isCached, hasEmptyDirectories); known != nil {
		return known.names, ctx.Err()
	}
	names, err := s.Store.ListNames(ctx, prefix)
	s.view.history.finish(request, nil, slices.Clone(names), err)
	return names, err
}

func (s viewStore) Open(ctx context.Context, key string) (io.ReadCloser, error) {
	if !s.mayCopy(key) {
		in, err := s.Store.Open(ctx, key)
		return in, s.forgetIfMissing(key, err)
	}
	in, _, err := s.OpenRange(ctx, key, 0, -1)
	return in, err
}

func (s viewStore) OpenRange(ctx context.Context, key string, offset, length int64) (io.ReadCloser, int64, error) {
	var listed listedObject
	if s.mayCopy(key) {
		listed = s.view.history.find(key)
		if content, found := s.findCopy(key, listed); found && ctx.Err() == nil {
			return OpenBytesRange(content, offset, length)
		}
	}
	in, size, err := s.Store.OpenRange(ctx, key, offset, length)
	if isWhole := offset == 0 && length < 0; err != nil || !isWhole || !s.mayCopy(key) || size > s.maxCopyBytes() {
		return in, size, s.forgetIfMissing(key, err)
	}
	defer func() { _ = in.Close() }()
	content, err := io.ReadAll(in)
	if err != nil {
		return nil, 0, err
	}
	s.keepCopy(key, listed, content)
	return OpenBytesRange(content, 0, -1)
}

// forgetIfMissing returns err. If that shows that a listed object is gone, it makes the view forget the object.
func (s viewStore) forgetIfMissing(key string, err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		s.view.copies.drop(key)
		if s.view.history.find(key).exists() {
			Forget(s, key)
		}
	}
	return err
}

// recordChange reports a change of a key to the view of s, and returns err. A failed change may have taken effect.
func recordChange(s Store, kind eventKind, o Object, err error) error {
	v, ok := s.(viewStore)
	if !ok {
		return err
	}
	if err != nil {
		kind = forgotten
	}
	o.Modified = time.Now().Round(0)
	v.view.history.add(&event{kind: kind, prefix: o.Key, object: o})
	v.view.copies.drop(o.Key)
	return err
}

func (s viewStore) Remove(ctx context.Context, key string) error {
	return recordChange(s, removed, Object{Key: key}, s.Store.Remove(ctx, key))
}

func (s viewStore) RemoveEmptyDirectory(ctx context.Context, prefix string) error {
	return recordChange(s, removed, Object{Key: prefix}, s.Store.RemoveEmptyDirectory(ctx, prefix))
}

func (s viewStore) CreateOnce(ctx context.Context, key string, data []byte) error {
	err := s.Store.CreateOnce(ctx, key, data)
	if errors.Is(err, fs.ErrExist) && s.view.history.find(key).exists() {
		return err
	}
	return recordChange(s, written, Object{Key: key, Size: int64(len(data)), MD5: hexMD5(data)}, err)
}

func (s viewStore) Create(ctx context.Context, key string) (Writer, error) {
	w, err := s.Store.Create(ctx, key)
	if err != nil {
		return nil, err
	}
	return &viewWriter{Writer: w, store: s, key: key, md5: md5.New()}, nil
}

type viewWriter struct {
	Writer
	store viewStore
	key   string
	size  int64
	md5   hash.Hash // of an object that is small enough for its read-back to be kept
}

func (w *viewWriter) Write(p []byte) (int, error) {
	n, err := w.Writer.Write(p)
	if w.size += int64(n); w.size <= maxCheckedObjectBytes {
		w.md5.Write(p[:n])
	}
	return n, err
}

func (w *viewWriter) Commit() error {
	o := Object{Key: w.key, Size: w.size}
	if w.size <= maxCheckedObjectBytes {
		o.MD5 = hex.EncodeToString(w.md5.Sum(nil))
	}
	return recordChange(w.store, written, o, w.Writer.Commit())
}
