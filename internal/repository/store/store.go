// Package store defines the interface between a backup repository and its storage backend. Every backend implements
// Store, and may implement a few optional interfaces. Each backend is a subpackage, and this package imports none of
// them.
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

// Store is a storage backend that holds objects under keys. There is one implementation for each URL scheme. Keys are
// separated by slashes and have no leading slash. storetest.Run tests the contract.
//
// Any change may reach the storage twice, or late: client libraries, net/http and proxies all repeat requests. So a
// caller must not remove or replace a key that another run may come to rely on.
type Store interface {
	// Create starts writing an object, which stays invisible until the Writer is committed.
	Create(ctx context.Context, key string) (Writer, error)
	// Open opens an object for reading. It returns fs.ErrNotExist if the object does not exist.
	Open(ctx context.Context, key string) (io.ReadCloser, error)
	// OpenRange opens length bytes of an object from offset on, or the rest of the object if length is negative. It
	// also returns the size of the whole object. A range beyond the object's end may cause an error, or end early.
	OpenRange(ctx context.Context, key string, offset, length int64) (_ io.ReadCloser, size int64, _ error)
	// List returns the objects whose keys begin with prefix, sorted by key. The prefix must end in "/". A prefix that
	// does not exist has no objects. A prefix that can't be read completely causes an error.
	List(ctx context.Context, prefix string) ([]Object, error)
	// ListNames returns the names of the objects and directories directly below prefix, or below the root for "".
	ListNames(ctx context.Context, prefix string) ([]string, error)
	// Remove deletes an object, and succeeds if the object does not exist. A storage that permanently refuses to delete
	// or replace objects returns ErrChangeDeclined.
	Remove(ctx context.Context, key string) error
	// SyncDirectory makes prefix and the directory entries below it durable, as fsync does for a directory.
	SyncDirectory(ctx context.Context, prefix string) error
	// RemoveEmptyDirectory removes the directory at prefix if the directory is empty.
	RemoveEmptyDirectory(ctx context.Context, prefix string) error
	// CreateOnce atomically and durably creates a small object, or returns fs.ErrExist if the key exists. It is
	// exclusive across processes and machines. An existing object with identical content counts as created by this
	// call, whose reply may have been lost. So callers that compete for a key must each write unique content.
	CreateOnce(ctx context.Context, key string, data []byte) error
	Close() error
}

// Opener returns the Store for the given options. Each backend provides one.
type Opener func(Options) Store

// Options are the parameters for opening a Store. Opening neither contacts the storage nor creates anything.
type Options struct {
	// URL is the repository's URL, which package repourl has validated.
	URL *url.URL
	// RedactedURL is the URL without credentials, for use in messages.
	RedactedURL string
	// SeenRepositoriesDir is the directory in which this machine records the file:// repositories that it has used, so that an
	// unmounted disk is not mistaken for a new repository. Nothing is recorded if it is "".
	SeenRepositoriesDir string
	// WillStoreNoBackup is set if no backup will be stored. The only remedy for an unmounted disk is then to mount it.
	WillStoreNoBackup bool
}

// ErrChangeDeclined marks a change that a storage refuses permanently, for example because the credentials may only add
// objects.
var ErrChangeDeclined = errors.New("the storage declines the change")

// ErrUnderRetention is the ErrChangeDeclined for an object that is under a retention policy or a legal hold.
var ErrUnderRetention = fmt.Errorf("%w: the object is protected", ErrChangeDeclined)

// MaxConcurrentReads is the number of objects or ranges of up to a few megabytes that are read concurrently.
const MaxConcurrentReads = 8

// MaxConcurrentRequests is the number of concurrent requests for listings and small objects. Each takes a round trip,
// and a repository may hold thousands of such objects.
const MaxConcurrentRequests = 32

// MaxMetadataObjectBytes is the maximum number of bytes that are read from a small metadata object: a lock, a note, a pin or the
// repository's marker.
const MaxMetadataObjectBytes = 64 << 10

// Writer writes a new object. The caller must finish with exactly one call of Commit or Cancel. A failed Commit may
// still have taken effect if only its reply was lost, so a caller that was creating a new key must then remove it.
type Writer interface {
	io.Writer
	Commit() error
	Cancel()
}

// Object describes one stored object in a listing.
type Object struct {
	Key      string
	Size     int64
	Modified time.Time
	// RetainedUntil is the time until which the storage forbids removing the object. It is zero if the listing omits it.
	RetainedUntil time.Time
	// MD5 is the hexadecimal digest of the object's content, or "" if the listing omits it.
	MD5 string
}

// File is an open object that supports random access.
type File interface {
	io.ReaderAt
	io.Closer
	Stat() (fs.FileInfo, error)
}

// OpenFileRange implements Store.OpenRange for an open file. It closes the file if it returns an error.
func OpenFileRange(f File, offset, length int64) (io.ReadCloser, int64, error) {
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

// ReadAll returns the content of a small object, or repoerr.ErrTooLong if the object has more than limit bytes.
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

// WriteAll stores data as a small object, and replaces any existing object with that key.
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

// SizeEstimator returns the expected size of an object in bytes, or 0 if the size is unknown. It may be slow.
type SizeEstimator func(context.Context) int64

type estimateKey struct{}

// WithSizeEstimate returns a context that carries the size estimate for one object that is about to be created. If ctx
// already has an estimate, that estimate is kept.
func WithSizeEstimate(ctx context.Context, e SizeEstimator) context.Context {
	if ctx.Value(estimateKey{}) != nil {
		return ctx
	}
	return context.WithValue(ctx, estimateKey{}, e)
}

// WithExactSize returns a context that carries the exact size of an object that is about to be created. If ctx already has
// an estimate, that estimate is kept.
func WithExactSize(ctx context.Context, size int64) context.Context {
	return WithSizeEstimate(ctx, func(context.Context) int64 { return size })
}

// ExpectedSize evaluates the size estimate that ctx carries, or returns 0 if ctx has none. It may be slow.
func ExpectedSize(ctx context.Context) int64 {
	if e, known := ctx.Value(estimateKey{}).(SizeEstimator); known {
		return e(ctx)
	}
	return 0
}

// NoConditionalWritesRemedy is the advice for the user when a storage can't hold a lock because it lacks conditional writes.
const NoConditionalWritesRemedy = "once a manager answers, the cluster's lock is used instead; " +
	"otherwise move the repository to storage with conditional writes"
