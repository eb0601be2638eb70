// Package store says what a repository needs of a storage: Store, which each has, and a few optional
// interfaces. Each storage is a package below this one, which knows none of them.
package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"time"

	"github.com/requeen/requeen/internal/repository/repoerr"
)

// Store is what a repository needs of a URL's scheme. Keys have
// slashes and no leading one. The contract is storetest.Run.
//
// Any change may reach the storage twice, or late: client libraries, net/http and proxies all repeat
// requests. So a caller must not remove or replace a key that another run may come to rely on.
type Store interface {
	// Create starts an object that nobody sees before Commit.
	Create(ctx context.Context, key string) (Writer, error)
	// Open reads an object; an absent one is fs.ErrNotExist.
	Open(ctx context.Context, key string) (io.ReadCloser, error)
	// OpenRange reads length bytes from offset on, or all of them for a negative length. It also returns
	// the size of the whole object. A range that the object does not hold may be an error, or end early.
	OpenRange(ctx context.Context, key string, offset, length int64) (_ io.ReadCloser, size int64, _ error)
	// List tells the objects whose key begins with prefix, which ends in "/",
	// sorted by key. A place that is not there has none; one that can't be
	// read, or only in part, is an error.
	List(ctx context.Context, prefix string) ([]Object, error)
	// Names tells the names right below a prefix, or below the root for "".
	Names(ctx context.Context, prefix string) ([]string, error)
	// Remove deletes an object; an absent one is no error. A storage that refuses this, or to
	// replace an object, for good returns ErrDeclined.
	Remove(ctx context.Context, key string) error
	// Settle makes the names below prefix, and prefix itself, durable.
	Settle(ctx context.Context, prefix string) error
	// Tidy removes prefix where nothing is left in it.
	Tidy(ctx context.Context, prefix string) error
	// CreateOnce makes a small object in one effect, durable, or gives
	// fs.ErrExist when there is one: also between processes and machines. One
	// that holds the very same bytes counts as made by this call, whose
	// answer was lost: bytes that tell who wins are nobody else's.
	CreateOnce(ctx context.Context, key string, data []byte) error
	Close() error
}

// Opener opens a storage.
type Opener func(Options) Store

// Options are what a storage is opened with. Opening contacts and creates nothing.
type Options struct {
	URL   *url.URL // as repourl has checked it
	Shown string   // the URL for messages, without credentials
	// These are the fields of the same names in repository.Options.
	Seen                  string
	NoNewBackups, Patient bool
}

// ErrDeclined marks a change that a storage refuses for good, as where the credentials may only add objects.
var ErrDeclined = errors.New("the storage declines the change")

// ErrProtected is an ErrDeclined of an object that a retention policy or a hold keeps.
var ErrProtected = fmt.Errorf("%w: the object is protected", ErrDeclined)

// RequestsAtOnce is how many small objects are read side by side: each takes a server's answer,
// and a repository may hold thousands.
const RequestsAtOnce = 8

// RecordLimit is the most that is read of a lock, a note, a pin or the marker.
const RecordLimit = 64 << 10

// Writer is an object in the making. Exactly one of Commit and Cancel
// ends it. A commit that failed may have taken effect where its answer was
// lost; who made a new object then removes it.
type Writer interface {
	io.Writer
	Commit() error
	Cancel()
}

// Object is an entry of a listing.
type Object struct {
	Key      string
	Size     int64
	Modified time.Time
	Kept     time.Time // until when its storage lets nobody remove it; zero where that is not told
	MD5      string    // of its bytes, in hex; "" where the listing has none
}

// File is an open object of a storage that can seek.
type File interface {
	io.ReaderAt
	io.Closer
	Stat() (fs.FileInfo, error)
}

// Range is OpenRange of an open file, which it closes after an error.
func Range(f File, offset, length int64) (io.ReadCloser, int64, error) {
	info, err := f.Stat()
	if err != nil {
		return nil, 0, errors.Join(err, f.Close())
	}
	if length < 0 {
		length = info.Size() - offset
	}
	return struct {
		io.Reader
		io.Closer
	}{io.NewSectionReader(f, offset, max(length, 0)), f}, info.Size(), nil
}

// ReadAll reads a small object whole.
func ReadAll(ctx context.Context, s Store, key string, limit int64) ([]byte, error) {
	r, err := s.Open(ctx, key)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	data, err := io.ReadAll(io.LimitReader(r, limit+1))
	if err != nil {
		return nil, err
	}
	if int64(len(data)) > limit {
		return nil, repoerr.ErrTooLong
	}
	return data, nil
}

// WriteAll writes a small object whole, over an older one.
func WriteAll(ctx context.Context, s Store, key string, data []byte) error {
	w, err := s.Create(ctx, key)
	if err != nil {
		return err
	}
	if _, err := w.Write(data); err != nil {
		w.Cancel()
		return err
	}
	return w.Commit()
}

// Estimate returns the size that an object is expected to have, 0 where it is unknown. It may take long.
type Estimate func(context.Context) int64

type estimateKey struct{}

// WithEstimate returns a context for the creation of one object. An estimate that ctx has already stays.
func WithEstimate(ctx context.Context, e Estimate) context.Context {
	if ctx.Value(estimateKey{}) != nil {
		return ctx
	}
	return context.WithValue(ctx, estimateKey{}, e)
}

// WithSize is WithEstimate for a size that is known.
func WithSize(ctx context.Context, size int64) context.Context {
	return WithEstimate(ctx, func(context.Context) int64 { return size })
}

// ExpectedSize returns the estimate for the object that ctx was made for, 0 where there is none. It may take long.
func ExpectedSize(ctx context.Context) int64 {
	if e, known := ctx.Value(estimateKey{}).(Estimate); known {
		return e(ctx)
	}
	return 0
}

// LockRemedy is what helps where a store can't hold a lock.
const LockRemedy = "once a manager answers, the cluster's lock does instead; else move the repository to storage with conditional writes"
