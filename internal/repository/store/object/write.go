package object

import (
	"bytes"
	"context"
	"crypto/md5"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gocloud.dev/blob"
	"gocloud.dev/gcerrors"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/wait"
)

// ConcurrentUploadParts is the number of parts that an upload sends concurrently. Each is held in memory, in addition
// to the part that is being filled.
const ConcurrentUploadParts = 1

// smallObjectBytes is the size in bytes below which an object is uploaded without asking for an estimate of its size.
const smallObjectBytes = 1 << 20

// MaxPartUploadAttempts is the maximum number of attempts to send one part of an upload. They span five minutes, like
// Patience. By default the libraries give up after seconds, which also loses all earlier parts.
const MaxPartUploadAttempts = 24

// ContentType is the MIME type with which every object is stored.
const ContentType = "application/octet-stream"

// UploadAbortTimeout is how long a cancelled upload may take to delete the parts that it has sent.
const UploadAbortTimeout = 20 * time.Second

var errCancelled = errors.New("the upload was aborted")

// blobWriter is a store.Writer that feeds an upload through a pipe. The upload's context outlives the caller's, so that
// a cancelled upload can still delete its parts. A cancelled upload never becomes visible, because only its last
// request creates the object.
type blobWriter struct {
	service               Service
	ctx                   context.Context // the caller's context
	pipe                  *io.PipeWriter
	ended                 chan struct{}      // closed when the upload has ended
	err                   error              // the result of the upload, valid once the upload has ended
	abort                 context.CancelFunc // cancels the upload's context
	cleansUpOnSourceError bool               // whether the upload cleans up and leaves no object if its source fails
	stopWatchingContext   func() bool        // stops the caller's context from cancelling the upload
	once                  sync.Once
}

// Create starts an upload. The object stays invisible until the returned Writer is committed.
func (s *Store) Create(ctx context.Context, key string) (store.Writer, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	bucket, err := s.ensureBucketOpen(ctx)
	if err != nil {
		return nil, err
	}
	own, abort := context.WithCancel(context.WithoutCancel(ctx))
	if s.WithUploadRetries != nil {
		own = s.WithUploadRetries(own)
	}
	out, in := io.Pipe()
	w := &blobWriter{
		service: s.Service, ctx: ctx, pipe: in, ended: make(chan struct{}), abort: abort, cleansUpOnSourceError: s.Service.Gentle,
	}
	go func() {
		defer close(w.ended)
		w.err = s.upload(own, bucket, key, out, func() int64 { return s.choosePartSize(ctx, bucket, key) })
		_ = out.CloseWithError(errors.Join(w.err, errCancelled))
	}()
	w.stopWatchingContext = context.AfterFunc(ctx, func() { w.cancelUpload(ctx.Err()) })
	return w, nil
}

// upload stores everything from source as an object. It calls choosePartSize only if the object has at least
// smallObjectBytes bytes.
func (s *Store) upload(
	ctx context.Context, bucket *blob.Bucket, key string, source io.Reader, choosePartSize func() int64,
) error {
	head, err := io.ReadAll(io.LimitReader(source, smallObjectBytes))
	if err != nil {
		return err
	}
	partSize := int64(MinPartSize)
	if len(head) == smallObjectBytes {
		partSize = choosePartSize()
		defer limitMemoryForUpload(partSize)()
	}
	options := &blob.WriterOptions{
		BufferSize: int(partSize), MaxConcurrency: ConcurrentUploadParts,
		ContentType: ContentType, DisableContentTypeDetection: true,
	}
	if s.NewBeforeWriteHook != nil {
		options.BeforeWrite = s.NewBeforeWriteHook(bucket, partSize)
	}
	return bucket.Upload(ctx, s.KeyPrefix+key, io.MultiReader(bytes.NewReader(head), source), options)
}

// cancelUpload ends the upload without creating an object. If the provider deletes the parts of an upload whose source
// fails, the source is made to fail. Other providers would store the data written so far, so the upload's context is
// cancelled first.
func (w *blobWriter) cancelUpload(cause error) {
	w.once.Do(func() {
		if w.cleansUpOnSourceError {
			time.AfterFunc(UploadAbortTimeout, w.abort)
		} else {
			w.abort()
		}
		_ = w.pipe.CloseWithError(cause)
	})
}

func (w *blobWriter) Write(p []byte) (int, error) {
	n, err := w.pipe.Write(p)
	if err != nil {
		if ended := w.ctx.Err(); ended != nil {
			return n, ended
		}
		<-w.ended // the upload ended before its source did, so its error is the cause
		if w.err != nil {
			err = w.service.Explain(w.err)
		}
	}
	return n, err
}

// Commit closes the upload's source and waits until the object is stored. Once all data is handed over, cancelling the
// caller's context aborts the upload immediately.
func (w *blobWriter) Commit() error {
	defer w.abort()
	if err := w.ctx.Err(); err != nil {
		w.Cancel()
		return err
	}
	w.stopWatchingContext()
	stop := context.AfterFunc(w.ctx, w.abort)
	defer stop()
	_ = w.pipe.Close()
	<-w.ended
	if err := w.ctx.Err(); err != nil && w.err != nil {
		return err
	}
	return w.service.Explain(w.err)
}

func (w *blobWriter) Cancel() {
	w.stopWatchingContext()
	w.cancelUpload(errCancelled)
	<-w.ended
	w.abort()
}

// CreateOnce creates an object with a conditional write, which the server refuses if the key exists. If the reply to an
// earlier attempt was lost, the existing object may be this call's own, so the contents are compared.
func (s *Store) CreateOnce(ctx context.Context, key string, data []byte) error {
	bucket, err := s.ensureBucketOpen(ctx)
	if err != nil {
		return err
	}
	for attempt := 0; ; attempt++ {
		err := putIfAbsent(ctx, bucket, s.KeyPrefix+key, data)
		response, _ := s.Service.Answered(err)
		switch {
		case err == nil:
			return nil
		case gcerrors.Code(err) == gcerrors.FailedPrecondition:
			return s.checkExistingHasContent(ctx, key, data)
		case ctx.Err() != nil:
			return ctx.Err()
		case response.unconditional():
			return s.noConditionalWritesError(err)
		case !response.conflicts() || attempt == 5:
			return s.Service.Explain(err)
		}
		if err := wait.Sleep(ctx, wait.Jitter()); err != nil {
			return err
		}
	}
}

// putIfAbsent uploads data on the condition that the key does not exist. It passes the data in one piece, because a
// writer of Azure's library crashes if the server refuses what was written to it.
func putIfAbsent(ctx context.Context, bucket *blob.Bucket, key string, data []byte) error {
	return bucket.Upload(ctx, key, bytes.NewReader(data), &blob.WriterOptions{
		IfNotExist: true, ContentType: ContentType, DisableContentTypeDetection: true,
	})
}

// checkExistingHasContent returns nil if the existing object at key contains exactly data, and so was created by this
// caller. It returns fs.ErrExist if the object differs or has been removed in the meantime.
func (s *Store) checkExistingHasContent(ctx context.Context, key string, data []byte) error {
	got, err := store.ReadAll(ctx, s, key, int64(len(data)))
	switch {
	case err == nil && bytes.Equal(got, data):
		return nil
	case err == nil, errors.Is(err, repoerr.ErrTooLong), errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%s: %w", key, fs.ErrExist)
	}
	return err
}

// noConditionalWritesError returns the error for a server that rejects conditional writes as unsupported. A server that
// silently ignores the condition is detected by the lock's self-test.
func (s *Store) noConditionalWritesError(cause error) error {
	return &repoerr.Error{
		Kind: repoerr.ErrNoConditionalWrites, Code: diag.RepositoryUnusable, URL: s.redactedURL,
		What:   "it does not support conditional writes (If-None-Match: *)",
		Why:    "Two runs would both believe that they hold the lock",
		Remedy: store.NoConditionalWritesRemedy, Cause: s.Service.Explain(cause),
	}
}

// All parts of an upload have the same size, as Cloudflare R2 requires. So the size is chosen when the upload begins,
// from an estimate of the object's size.
const (
	MinPartSize = 5 << 20    // the smallest part that S3 accepts
	maxPartSize = 4000 << 20 // the largest part that Azure accepts; S3 accepts larger ones

	LowestPartCountLimit = 1_000 // the lowest known limit on the number of parts, which is Scaleway's
)

// choosePartSize returns a part size with which an object stays within the provider's limit on parts, even if it is a
// quarter larger than the estimate in ctx.
func (s *Store) choosePartSize(ctx context.Context, bucket *blob.Bucket, key string) int64 {
	least := max(MinPartSize, s.minPartSize)
	if s.MaxUploadParts == nil {
		return least
	}
	size := store.ExpectedSize(ctx)
	if size += size / 4; size <= LowestPartCountLimit*least {
		return least
	}
	mebibytes := size/s.MaxUploadParts(ctx, bucket, s.KeyPrefix+key)>>20 + 1
	return min(max(mebibytes<<20, least), maxPartSize)
}

// uploadSoftMemoryLimitBytes is the Go runtime's soft memory limit during an upload. The upload's parts are most of the live
// heap, and at the collector's default pace as much garbage again would pile up.
const uploadSoftMemoryLimitBytes = 28 << 20

// partsInMemory is the number of parts that an upload to S3 holds in memory: the first part, the one being sent, and
// the one being filled.
const partsInMemory = 3

// runningUploads tracks the running uploads, which together determine the runtime's soft memory limit.
var runningUploads struct {
	sync.Mutex
	uploads int
	before  int64 // the memory limit before the first of the uploads began
	more    int64 // the bytes that the uploads need in addition because their parts exceed the minimum size
}

// limitMemoryForUpload lowers the runtime's soft memory limit for an upload with the given part size, until done is
// called. Larger parts, and more than two uploads, raise the limit: with a limit below the live heap, the collector
// would run constantly.
func limitMemoryForUpload(partSize int64) (done func()) {
	runningUploads.Lock()
	defer runningUploads.Unlock()
	if runningUploads.uploads++; runningUploads.uploads == 1 {
		runningUploads.before = debug.SetMemoryLimit(-1)
	}
	more := partsInMemory * (partSize - MinPartSize)
	runningUploads.more += more
	debug.SetMemoryLimit(min(runningUploads.before,
		uploadSoftMemoryLimitBytes*int64(max(1, runningUploads.uploads-1))+runningUploads.more))
	return func() {
		runningUploads.Lock()
		defer runningUploads.Unlock()
		runningUploads.more -= more
		if runningUploads.uploads--; runningUploads.uploads == 0 {
			debug.SetMemoryLimit(runningUploads.before)
		}
	}
}

// Checksums are the digests that are sent with an upload for the server to verify.
type Checksums struct {
	SHA256 [sha256.Size]byte
	MD5    *[md5.Size]byte // nil if the server verifies the SHA-256, which callers have already computed
}

// checksumSupport holds the result of testing whether the server verifies checksums. It is never stored, so every run
// repeats the test.
type checksumSupport struct {
	probeOnce   sync.Once
	isConfirmed atomic.Bool // whether the server has rejected a wrong checksum, and has refused no checked upload since
	needsMD5    bool        // whether the server verifies only the MD5
}

// checksumMismatchCodes are the error codes with which servers reject an upload that does not match its checksum.
var checksumMismatchCodes = []string{"XAmzContentSHA256Mismatch", "XAmzContentChecksumMismatch", "BadDigest", "InvalidDigest"}

// VerifiesChecksums reports whether the server verifies checksums. The first call sends a few bytes with a wrong SHA-256,
// and then with a wrong MD5. A server that rejects the wrong SHA-256 gets only one request and stores nothing. Each
// PutWithChecksum then proves that the server also accepts a correct checksum.
func (s *Store) VerifiesChecksums(ctx context.Context, probeKey string) bool {
	bucket, err := s.ensureBucketOpen(ctx)
	if err != nil || s.PutSingleRequest == nil {
		return false
	}
	s.checksumSupport.probeOnce.Do(func() {
		content, other := []byte("sent"), []byte("meant")
		wrongMD5 := md5.Sum(other)
		for _, wrong := range []Checksums{
			{SHA256: sha256.Sum256(other)},
			{SHA256: sha256.Sum256(content), MD5: &wrongMD5},
		} {
			err := s.PutSingleRequest(ctx, bucket, s.KeyPrefix+probeKey, content, wrong)
			if err == nil {
				_ = s.Remove(ctx, probeKey) // if this fails, the next test overwrites the object
			} else if response, _ := s.Service.Answered(err); slices.Contains(checksumMismatchCodes, response.Code) {
				s.checksumSupport.needsMD5 = wrong.MD5 != nil
				s.checksumSupport.isConfirmed.Store(true)
				return
			}
		}
	})
	return s.checksumSupport.isConfirmed.Load()
}

// PutWithChecksum stores an object with a single request that carries its checksum. If the request is refused, VerifiesChecksums
// returns false from then on, because the server or a proxy may refuse all such requests.
func (s *Store) PutWithChecksum(ctx context.Context, key string, content []byte, sum [sha256.Size]byte) error {
	bucket, err := s.ensureBucketOpen(ctx)
	if err != nil {
		return err
	}
	sums := Checksums{SHA256: sum}
	if s.checksumSupport.needsMD5 {
		digest := md5.Sum(content)
		sums.MD5 = &digest
	}
	err = s.PutSingleRequest(ctx, bucket, s.KeyPrefix+key, content, sums)
	if response, _ := s.Service.Answered(err); response.Status/100 == 4 && response.Status != http.StatusTooManyRequests {
		s.checksumSupport.isConfirmed.Store(false)
	}
	return s.Service.Explain(err)
}
