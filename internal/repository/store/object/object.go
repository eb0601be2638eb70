// Package object implements store.Store for object storage, on top of a gocloud.dev bucket. It adds retries and
// readable messages for a server's errors. The packages s3, gcs and azure supply the provider-specific parts.
package object

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"path"
	"slices"
	"sort"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gocloud.dev/blob"
	"gocloud.dev/gcerrors"

	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/state"
)

// Store keeps objects in a bucket. An object appears atomically, and is durable as soon as it appears. The function
// fields supply the provider-specific behaviour.
type Store struct {
	Service Service
	BucketLocation
	// MaxUploadParts returns the maximum number of parts in a multipart upload. It is nil if there is no limit.
	MaxUploadParts func(ctx context.Context, b *blob.Bucket, key string) int64
	// OpenBucket opens the bucket. It may read credentials from their usual locations, but defers all network requests that
	// can wait.
	OpenBucket func(context.Context) (*blob.Bucket, error)
	// ProbeDeletionProtection implements ProbeSafety, and receives keys that include the store's prefix. It is nil if the
	// provider has no such test.
	ProbeDeletionProtection func(ctx context.Context, b *blob.Bucket, key string, dirs []string) state.Safety
	// BeforeList is passed to every listing as blob.ListOptions.BeforeList, so that the provider can validate the
	// server's response.
	BeforeList func(as func(any) bool) error
	// NewBeforeWriteHook returns the blob.WriterOptions.BeforeWrite hook for an upload with the given part size. It is nil
	// if uploads need no setup.
	NewBeforeWriteHook func(b *blob.Bucket, part int64) func(as func(any) bool) error
	// WithUploadRetries returns a context that makes the provider's library retry an upload for longer. It is nil if
	// NewBeforeWriteHook or the library itself takes care of that.
	WithUploadRetries func(context.Context) context.Context
	// AbortUploads aborts the unfinished uploads below prefix that isAbandoned selects, and returns their keys. It is
	// nil if the provider expires such uploads by itself.
	AbortUploads func(
		ctx context.Context, b *blob.Bucket, prefix string, isAbandoned func(key string, begun time.Time) bool,
	) ([]string, error)
	// TryDelete tries to remove an object with a single request. If it is nil or returns false, the blob library
	// removes the object.
	TryDelete func(ctx context.Context, b *blob.Bucket, key string) (isDeleted bool)
	// PutSingleRequest stores an object with a single request that carries checksums. It is nil if the provider is sent
	// no checksums.
	PutSingleRequest func(ctx context.Context, b *blob.Bucket, key string, content []byte, sums Checksums) error
	// WasRangeIgnored reports whether the server ignored a range request and is sending the object from its start. It is
	// nil if the provider's driver treats that as an error.
	WasRangeIgnored func(*blob.Reader) bool
	// ListVersions returns the object versions below prefix, newest first for each key. It is nil if versions can't be
	// read from the provider.
	ListVersions func(ctx context.Context, b *blob.Bucket, bucket, prefix string) ([]store.Version, error)
	// CanSignURLs is set if the bucket's SignedURL method works.
	CanSignURLs bool
	// LoadCABundle returns the additional trusted CA certificates in PEM format. It is nil if only the system's
	// certificates are trusted.
	LoadCABundle func(context.Context) ([]byte, error)
	// ResticEnvironment implements ResticSettings, and receives a directory that includes the store's prefix.
	ResticEnvironment func(ctx context.Context, dir string) (map[string]string, error)

	checksumSupport checksumSupport
	openMutex       sync.Mutex
	bucket          atomic.Pointer[blob.Bucket]
}

// ensureBucketOpen returns the bucket, and opens it on first use. A failure is not cached, because credentials may
// become available later.
func (s *Store) ensureBucketOpen(ctx context.Context) (*blob.Bucket, error) {
	if b := s.bucket.Load(); b != nil {
		return b, nil
	}
	return wait.UntilDone(ctx, func() (*blob.Bucket, error) {
		s.openMutex.Lock()
		defer s.openMutex.Unlock()
		if b := s.bucket.Load(); b != nil {
			return b, nil
		}
		// The bucket must outlive this call's context, because it refreshes its tokens much later.
		b, err := s.OpenBucket(context.WithoutCancel(ctx))
		if err != nil {
			return nil, s.Service.Explain(err)
		}
		s.bucket.Store(b)
		return b, nil
	})
}

// Open opens an object for reading. The reader resumes if its connection breaks.
func (s *Store) Open(ctx context.Context, key string) (io.ReadCloser, error) {
	r, _, err := s.OpenRange(ctx, key, 0, -1)
	return r, err
}

// OpenRange opens a byte range of an object, and returns the size of the whole object. The reader resumes if its
// connection breaks.
func (s *Store) OpenRange(ctx context.Context, key string, offset, length int64) (io.ReadCloser, int64, error) {
	bucket, err := s.ensureBucketOpen(ctx)
	if err != nil {
		return nil, 0, err
	}
	var in *blob.Reader
	err = s.callConfirmingNotFound(ctx, bucket, key, func() (err error) {
		in, err = bucket.NewRangeReader(ctx, s.KeyPrefix+key, offset, length, nil)
		return err
	})
	if err != nil {
		return nil, 0, err
	}
	r := &resuming{
		ctx: ctx, store: s, key: key, in: in,
		size: in.Size(), modified: in.ModTime(), at: offset, until: in.Size(),
	}
	if length >= 0 {
		r.until = min(r.size, offset+length)
	}
	if offset > 0 {
		r.skipRepeated()
	}
	return r, r.size, nil
}

// callConfirmingNotFound calls do for an object, and returns fs.ErrNotExist only if a listing confirms that the object
// is missing. The libraries also report "not found" for a missing bucket, a forbidden bucket and a host name that does
// not resolve (safety rule 4). If the object is listed after all, it was just created or is being deleted, and do is
// retried.
func (s *Store) callConfirmingNotFound(ctx context.Context, bucket *blob.Bucket, key string, do func() error) error {
	for attempt := 0; ; attempt++ {
		err := do()
		if gcerrors.Code(err) != gcerrors.NotFound {
			return s.Service.Explain(err)
		}
		listed, listErr := s.isListed(ctx, bucket, key)
		switch {
		case listErr != nil:
			return listErr
		case !listed:
			return fmt.Errorf("%s: %w", key, fs.ErrNotExist)
		case attempt == 5:
			return s.Service.Explain(err)
		}
		if err := wait.Sleep(ctx, wait.Jitter()); err != nil {
			return err
		}
	}
}

func (s *Store) isListed(ctx context.Context, bucket *blob.Bucket, key string) (bool, error) {
	found, err := s.listWithRetries(ctx, bucket, &blob.ListOptions{Prefix: s.KeyPrefix + key})
	return slices.ContainsFunc(found, func(o *blob.ListObject) bool { return o.Key == s.KeyPrefix+key }), err
}

// busyListingRetryTimeout is how long a listing that a run needs is retried while the server is busy. It is much shorter
// than the limit for transfers (Patience), because it also delays a recovery that could do without the repository.
const busyListingRetryTimeout = 30 * time.Second

// listWithRetries returns all entries of a listing. For a store from WithListingRetries, it retries for up to
// busyListingRetryTimeout while the server is busy.
func (s *Store) listWithRetries(ctx context.Context, bucket *blob.Bucket, o *blob.ListOptions) ([]*blob.ListObject, error) {
	for began, try := time.Now(), 1; ; try++ {
		list, err := s.listOnce(ctx, bucket, o)
		response, _ := s.Service.Answered(err)
		busy := response.Status >= http.StatusInternalServerError || response.Status == http.StatusTooManyRequests
		mayRetry := err != nil && ctx.Value(retriesListingsKey{}) != nil && busy
		if !mayRetry || time.Since(began) > busyListingRetryTimeout {
			return list, s.Service.Explain(err)
		}
		if err := wait.Sleep(ctx, PauseBefore(try)); err != nil {
			return nil, err
		}
	}
}

func (s *Store) listOnce(ctx context.Context, bucket *blob.Bucket, o *blob.ListOptions) ([]*blob.ListObject, error) {
	o.BeforeList = s.BeforeList
	var list []*blob.ListObject
	for it := bucket.List(o); ; {
		next, err := it.Next(ctx)
		if err == io.EOF {
			return list, nil
		}
		if err != nil {
			return nil, err
		}
		list = append(list, next)
	}
}

// List returns the objects below prefix, sorted by key.
func (s *Store) List(ctx context.Context, prefix string) ([]store.Object, error) {
	bucket, err := s.ensureBucketOpen(ctx)
	if err != nil {
		return nil, err
	}
	all, err := s.listWithRetries(ctx, bucket, &blob.ListOptions{Prefix: s.KeyPrefix + prefix})
	if err != nil {
		return nil, err
	}
	var found []store.Object
	for _, o := range all {
		key := strings.TrimPrefix(o.Key, s.KeyPrefix)
		if strings.HasSuffix(key, "/") {
			continue // a placeholder for a folder, as web consoles create them
		}
		var kept time.Time
		o.As(&kept) // only some providers list the end of the retention period
		found = append(found, store.Object{
			Key: key, Size: o.Size, Modified: o.ModTime, RetainedUntil: kept, MD5: hex.EncodeToString(o.MD5),
		})
	}
	sort.Slice(found, func(i, j int) bool { return found[i].Key < found[j].Key })
	return found, nil
}

// ListNames returns the sorted names of the objects and directories directly below prefix.
func (s *Store) ListNames(ctx context.Context, prefix string) ([]string, error) {
	bucket, err := s.ensureBucketOpen(ctx)
	if err != nil {
		return nil, err
	}
	all, err := s.listWithRetries(ctx, bucket, &blob.ListOptions{Prefix: s.KeyPrefix + prefix, Delimiter: "/"})
	if err != nil {
		return nil, err
	}
	var list []string
	for _, o := range all {
		if key := strings.TrimPrefix(o.Key, s.KeyPrefix+prefix); key != "" {
			list = append(list, path.Base(key))
		}
	}
	sort.Strings(list)
	return list, nil
}

// Remove deletes an object, and succeeds if the object does not exist.
func (s *Store) Remove(ctx context.Context, key string) error {
	bucket, err := s.ensureBucketOpen(ctx)
	if err != nil {
		return err
	}
	if s.TryDelete != nil && s.TryDelete(ctx, bucket, s.KeyPrefix+key) {
		return nil
	}
	err = s.callConfirmingNotFound(ctx, bucket, key, func() error { return bucket.Delete(ctx, s.KeyPrefix+key) })
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// SyncDirectory does nothing, because an object is durable once the server has acknowledged it.
func (s *Store) SyncDirectory(context.Context, string) error { return nil }

// RemoveEmptyDirectory does nothing, because a bucket has no empty directories.
func (s *Store) RemoveEmptyDirectory(context.Context, string) error { return nil }

// AbortAbandonedUploads aborts the unfinished uploads below prefix that isAbandoned selects, such as those of a killed process,
// and returns their keys. It is no error if the server does not support or permit this, since few credentials grant the
// right. A lifecycle rule of the bucket then has to remove the uploads.
func (s *Store) AbortAbandonedUploads(
	ctx context.Context, prefix string, isAbandoned func(key string, begun time.Time) bool,
) ([]string, error) {
	if s.AbortUploads == nil {
		return nil, nil
	}
	bucket, err := s.ensureBucketOpen(ctx)
	if err != nil {
		return nil, err
	}
	aborted, err := s.AbortUploads(ctx, bucket, s.KeyPrefix+prefix, func(key string, begun time.Time) bool {
		return isAbandoned(strings.TrimPrefix(key, s.KeyPrefix), begun)
	})
	for i := range aborted {
		aborted[i] = strings.TrimPrefix(aborted[i], s.KeyPrefix)
	}
	if a, _ := s.Service.Answered(err); a.notBuilt() || a.Status == http.StatusForbidden {
		return aborted, nil
	}
	return aborted, s.Service.Explain(err)
}

// Close closes the bucket, if it was opened.
func (s *Store) Close() error {
	if b := s.bucket.Swap(nil); b != nil {
		return b.Close()
	}
	return nil
}

// BucketLocation is the parsed URL of a repository in object storage: its bucket, key prefix and parameters.
type BucketLocation struct {
	redactedURL     string     // the URL without credentials, for messages
	Name            string     // the name of the bucket
	minPartSize     int64      // the minimum size of an upload's parts in bytes, from the parameter part_size
	KeyPrefix       string     // the start of every key: "" or "some/path/"
	UnconsumedQuery url.Values // the URL's parameters that have not been consumed yet
}

// ParseLocation extracts the bucket, the key prefix and the parameters from the URL in a store's options.
func ParseLocation(o store.Options) BucketLocation {
	p := BucketLocation{
		redactedURL: o.RedactedURL, Name: o.URL.Host, KeyPrefix: strings.Trim(o.URL.Path, "/"), UnconsumedQuery: o.URL.Query(),
	}
	mebibytes, _ := strconv.ParseInt(p.TakeParameter("part_size"), 10, 64) // repourl has validated the value
	p.minPartSize = mebibytes << 20
	if p.KeyPrefix != "" {
		p.KeyPrefix += "/"
	}
	return p
}

// TakeParameter returns the value of a URL parameter and removes the parameter from UnconsumedQuery, to mark it as handled.
func (p BucketLocation) TakeParameter(name string) string {
	value := p.UnconsumedQuery.Get(name)
	p.UnconsumedQuery.Del(name)
	return value
}

// TakeBoolParameter returns the value of a boolean URL parameter and removes the parameter from Query. It returns
// fallback if the parameter is not set.
func (p BucketLocation) TakeBoolParameter(name string, fallback bool) bool {
	if value := p.TakeParameter(name); value != "" {
		return value == "true"
	}
	return fallback
}

// RootListingTimeout limits how long the root of a new repository is listed. That listing only helps to detect a wrong URL, so
// a slow storage must not keep a backup from being stored.
var RootListingTimeout = 10 * time.Second

// ListRootNames returns the names in the store's root by which layout.CheckIsRepositoryRoot recognises a directory inside a
// repository: a manifest's name, or backup IDs, which begin with their year. It returns only the first page. Such a
// directory holds hardly anything else, whereas an unrelated one may hold millions of objects.
func (s *Store) ListRootNames(ctx context.Context) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, RootListingTimeout)
	defer cancel()
	bucket, err := s.ensureBucketOpen(ctx)
	if err != nil {
		return nil, err
	}
	namePrefix := "2"
	if _, err := layout.ParseBackupIDTime(path.Base(s.KeyPrefix)); err == nil {
		namePrefix = layout.ManifestName
	}
	var names []string
	for page := blob.FirstPageToken; len(page) > 0 && len(names) == 0; { // an empty page need not be the last one
		var list []*blob.ListObject
		list, page, err = bucket.ListPage(ctx, page, 1000,
			&blob.ListOptions{Prefix: s.KeyPrefix + namePrefix, Delimiter: "/", BeforeList: s.BeforeList})
		if err != nil {
			return nil, err
		}
		for _, o := range list {
			names = append(names, path.Base(strings.TrimPrefix(o.Key, s.KeyPrefix)))
		}
	}
	return names, nil
}
