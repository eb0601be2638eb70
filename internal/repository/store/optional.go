package store

import (
	"context"
	"crypto/sha256"
	"fmt"
	"time"

	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/state"
)

// FileSystemStore is implemented by stores on a local or remote file system. Their CreateOnce is always exclusive.
type FileSystemStore interface {
	// FirstUse describes the directory and disk in which a new repository would be created. It returns nil if the
	// repository has been used before.
	FirstUse() (*state.FirstUse, error)
	// MakeRoot creates the directory of a new repository, and reports whether it had to.
	MakeRoot(ctx context.Context) (bool, error)
	// CheckWritable checks that a file can be written where a cluster's backups would go. It leaves nothing behind.
	CheckWritable(ctx context.Context, cluster string) error
	// DiskSpace returns the size and the free space of the file system, or nil if they are unknown.
	DiskSpace(ctx context.Context) *state.Room
}

// Remote is implemented by stores behind a network link, which may fail temporarily.
type Remote interface {
	// MaxOutage returns how long a transfer waits for a failed link to recover.
	MaxOutage() time.Duration
}

// Bucket is implemented by stores that hold their own credentials and connections, which a command opens only once.
type Bucket interface {
	Store
	// WithListingRetries returns a store with the same connections, which retries listings for half a minute while the
	// server is busy.
	WithListingRetries() Store
}

// RootLister is implemented by stores that can't detect by themselves whether their root lies inside another
// repository. They list their root so that CheckNotInsideRepository can decide.
type RootLister interface {
	// ListRootNames returns enough of the names in the store's root for layout.CheckIsRepositoryRoot to recognise a
	// directory inside a repository.
	ListRootNames(ctx context.Context) ([]string, error)
}

// KeyLister is implemented by stores that list keys faster than their sizes and times.
type KeyLister interface {
	// ListKeys is List, but may set only the objects' keys.
	ListKeys(ctx context.Context, prefix string) ([]Object, error)
}

// A Lister is ListObjects or ListKeys.
type Lister func(ctx context.Context, s Store, prefix string) ([]Object, error)

// ListObjects calls s.List.
func ListObjects(ctx context.Context, s Store, prefix string) ([]Object, error) {
	return s.List(ctx, prefix)
}

// ListKeys is ListObjects for a caller that needs only the keys.
func ListKeys(ctx context.Context, s Store, prefix string) ([]Object, error) {
	lister, isFaster := As[KeyLister](s)
	if !isFaster {
		return s.List(ctx, prefix)
	}
	l, _ := withoutViewAndRetries(s).(logged)
	call := l.begin("list", prefix)
	objects, err := lister.ListKeys(ctx, prefix)
	call.End(err)
	return objects, err
}

// UploadSweeper is implemented by stores in which interrupted multipart uploads take up space without being listed.
type UploadSweeper interface {
	// AbortAbandonedUploads aborts the unfinished uploads below prefix that isAbandoned selects, and returns their keys.
	AbortAbandonedUploads(
		ctx context.Context, prefix string, isAbandoned func(key string, begun time.Time) bool,
	) ([]string, error)
}

// As returns s as the optional interface T, and reports whether the backend implements T. It looks through the wrappers
// for the view, logging and outages.
func As[T any](s Store) (T, bool) {
	s = withoutViewAndRetries(s)
	if l, ok := s.(logged); ok {
		s = l.Store
	}
	if view, ok := s.(readOnly); ok && onlyReads[T]() {
		s = view.Store
	}
	optional, ok := s.(T)
	return optional, ok
}

// withoutViewAndRetries returns s without the wrappers for the view and outages. The logging wrapper stays.
func withoutViewAndRetries(s Store) Store {
	s = withoutView(s)
	if w, ok := s.(retryingStore); ok {
		return w.Store
	}
	return s
}

// CheckNotInsideRepository returns an error if the root of s lies inside another repository. It is meant for a store in which the
// cluster has no objects yet. A root that can't be listed passes, because the credentials may be limited to the
// cluster's prefix.
func CheckNotInsideRepository(ctx context.Context, s Store, redactedURL string) error {
	top, ok := As[RootLister](s)
	if !ok {
		return nil
	}
	names, err := top.ListRootNames(ctx)
	if err != nil {
		return ctx.Err()
	}
	return layout.CheckIsRepositoryRoot(redactedURL, names)
}

// ProbeObjectKey returns the key of the temporary object with which a storage is tested. The key lies below the cluster's
// prefix, because the credentials may be limited to that prefix.
func ProbeObjectKey(cluster string) string { return cluster + "/" + layout.StorageProbeObjectName }

// RemoveProbeObject removes the test object at ProbeObjectKey, even if ctx is cancelled. It ignores errors.
func RemoveProbeObject(ctx context.Context, s Store, cluster string) {
	ctx, cancel := wait.Cleanup(ctx)
	defer cancel()
	_ = s.Remove(ctx, ProbeObjectKey(cluster))
}

// ChecksumVerifier is implemented by stores whose server may verify uploads against a checksum.
type ChecksumVerifier interface {
	// VerifiesChecksums reports whether the server has rejected a wrong checksum since the store was opened. The first call
	// tests this by uploading an object to probeKey.
	VerifiesChecksums(ctx context.Context, probeKey string) bool
	// PutWithChecksum stores an object together with the kind of checksum that the server verifies. It does not retry.
	PutWithChecksum(ctx context.Context, key string, content []byte, sum [sha256.Size]byte) error
}

// PutWithChecksum stores an object with a checksum in a store whose VerifiesChecksums has returned true. If it succeeds, the
// server holds exactly these bytes.
func PutWithChecksum(ctx context.Context, s Store, key string, content []byte, sum [sha256.Size]byte) error {
	c, _ := As[ChecksumVerifier](s)
	l, _ := withoutViewAndRetries(s).(logged)
	call := l.begin("store", fmt.Sprintf("%s, %d bytes, with a checksum", key, len(content)))
	err := c.PutWithChecksum(ctx, key, content, sum)
	call.End(err)
	return recordChange(s, written, Object{Key: key, Size: int64(len(content))}, err)
}

// ServerHasher is implemented by stores whose server may be able to compute the SHA-256 of a stored object.
type ServerHasher interface {
	// ConfirmsSHA256 reports whether the server has read the object and found this SHA-256, which is in hexadecimal.
	// False does not mean that the object is damaged: the caller has to read it to find out.
	ConfirmsSHA256(ctx context.Context, key, sum string) bool
}

// URLSigner is implemented by stores that can issue signed URLs, which give temporary read access to one object without
// the store's credentials.
type URLSigner interface {
	// SignedLink returns a URL from which an object can be downloaded until life has passed, or errors.ErrBackupAPIUnsupported.
	SignedLink(ctx context.Context, key string, life time.Duration) (string, error)
	// TrustedCAs returns the additional CA certificates that the store trusts, in PEM format, or nil if there are
	// none.
	TrustedCAs(ctx context.Context) ([]byte, error)
}
