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

// PartsAtOnce is how many parts of an upload are under way. Each is held in memory, and so is the one that
// is being filled.
const PartsAtOnce = 1

// smallObject is the size up to which an object is stored without an estimate of its size.
const smallObject = 1 << 20

// UploadTries is how often a part of an upload is sent, for five minutes: see Patience. Left alone the
// libraries give up after seconds, and with the part all that went before it.
const UploadTries = 24

// ContentType is the type of every object.
const ContentType = "application/octet-stream"

// AbortGrace is how long an upload that is given up may take to take its parts
// back.
const AbortGrace = 20 * time.Second

var errCancelled = errors.New("the upload was given up")

// blobWriter feeds an upload. The upload's own context outlives the caller's,
// so that an upload which is given up can still take back its parts; nothing of
// it is ever seen, since the last request is what makes the object.
type blobWriter struct {
	service Service
	ctx     context.Context // the caller's
	pipe    *io.PipeWriter
	ended   chan struct{}
	err     error // of the upload, once ended
	abort   context.CancelFunc
	gentle  bool
	unwatch func() bool
	once    sync.Once
}

// Create starts an upload.
func (s *Store) Create(ctx context.Context, key string) (store.Writer, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	bucket, err := s.opened(ctx)
	if err != nil {
		return nil, err
	}
	own, abort := context.WithCancel(context.WithoutCancel(ctx))
	if s.Patient != nil {
		own = s.Patient(own)
	}
	out, in := io.Pipe()
	w := &blobWriter{service: s.Service, ctx: ctx, pipe: in, ended: make(chan struct{}), abort: abort, gentle: s.Service.Gentle}
	go func() {
		defer close(w.ended)
		w.err = s.upload(own, bucket, key, out, func() int64 { return s.partFor(ctx, bucket, key) })
		_ = out.CloseWithError(errors.Join(w.err, errCancelled))
	}()
	w.unwatch = context.AfterFunc(ctx, func() { w.giveUp(ctx.Err()) })
	return w, nil
}

// upload makes an object of a source. It calls choosePart only for one that is not small.
func (s *Store) upload(ctx context.Context, bucket *blob.Bucket, key string, source io.Reader, choosePart func() int64) error {
	head, err := io.ReadAll(io.LimitReader(source, smallObject))
	if err != nil {
		return err
	}
	part := int64(PartSize)
	if len(head) == smallObject {
		part = choosePart()
		defer leanly(part)()
	}
	options := &blob.WriterOptions{
		BufferSize: int(part), MaxConcurrency: PartsAtOnce,
		ContentType: ContentType, DisableContentTypeDetection: true,
	}
	if s.Writing != nil {
		options.BeforeWrite = s.Writing(bucket, part)
	}
	return bucket.Upload(ctx, s.Prefix+key, io.MultiReader(bytes.NewReader(head), source), options)
}

// giveUp ends an upload so that no object comes of it. Where the service takes
// back the parts of an upload whose source failed, the source fails; elsewhere
// that would make an object of what was written so far, and the context ends.
func (w *blobWriter) giveUp(cause error) {
	w.once.Do(func() {
		if w.gentle {
			time.AfterFunc(AbortGrace, w.abort)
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
		<-w.ended // the upload ended before its source did, and says why
		if w.err != nil {
			err = w.service.Explain(w.err)
		}
	}
	return n, err
}

// Commit ends the source and waits for the object. Once all is handed over, a
// context that ends cuts the upload at once.
func (w *blobWriter) Commit() error {
	defer w.abort()
	if err := w.ctx.Err(); err != nil {
		w.Cancel()
		return err
	}
	w.unwatch()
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
	w.unwatch()
	w.giveUp(errCancelled)
	<-w.ended
	w.abort()
}

// CreateOnce is a conditional write: the server refuses it when the object is
// there. A refusal may be of this call's own object, when the answer to an
// earlier attempt was lost on the way; the bytes tell.
func (s *Store) CreateOnce(ctx context.Context, key string, data []byte) error {
	bucket, err := s.opened(ctx)
	if err != nil {
		return err
	}
	for attempt := 0; ; attempt++ {
		err := putNew(ctx, bucket, s.Prefix+key, data)
		said, _ := s.Service.Answered(err)
		switch {
		case err == nil:
			return nil
		case gcerrors.Code(err) == gcerrors.FailedPrecondition:
			return s.whose(ctx, key, data)
		case ctx.Err() != nil:
			return ctx.Err()
		case said.unconditional():
			return s.untrusted(err)
		case !said.conflicts() || attempt == 5:
			return s.Service.Explain(err)
		}
		if err := wait.Sleep(ctx, wait.Jitter()); err != nil {
			return err
		}
	}
}

// putNew hands the object over whole: a writer of Azure's library crashes when the
// server refuses what was written to it.
func putNew(ctx context.Context, bucket *blob.Bucket, key string, data []byte) error {
	return bucket.Upload(ctx, key, bytes.NewReader(data), &blob.WriterOptions{
		IfNotExist: true, ContentType: ContentType, DisableContentTypeDetection: true,
	})
}

// whose tells of an object that is in the way whether this call made it.
func (s *Store) whose(ctx context.Context, key string, data []byte) error {
	got, err := store.ReadAll(ctx, s, key, int64(len(data)))
	switch {
	case err == nil && bytes.Equal(got, data):
		return nil
	case err == nil, errors.Is(err, repoerr.ErrTooLong), errors.Is(err, fs.ErrNotExist): // the last was removed meanwhile
		return fmt.Errorf("%s: %w", key, fs.ErrExist)
	}
	return err
}

// untrusted is for a server that does not know conditional writes and says so;
// one that silently ignores them is found out by the lock's self-test.
func (s *Store) untrusted(cause error) error {
	return &repoerr.Error{
		Kind: repoerr.ErrNoConditionalWrites, Code: diag.RepositoryUnusable, URL: s.url,
		What:   "it does not know conditional writes (If-None-Match: *)",
		Why:    "Two runs would both believe that they hold the lock",
		Remedy: store.LockRemedy, Cause: s.Service.Explain(cause),
	}
}

// The parts of one upload are of one size, as Cloudflare R2 requires. So that size is chosen when the
// upload begins, from an estimate of the archive's.
const (
	PartSize    = 5 << 20    // the smallest that S3 takes
	largestPart = 4000 << 20 // that Azure takes; S3 takes more

	FewestMaxParts = 1_000 // as at Scaleway
)

// partFor returns the size of the parts in which the object of ctx fits, also if it is a quarter larger than
// its estimate.
func (s *Store) partFor(ctx context.Context, bucket *blob.Bucket, key string) int64 {
	least := max(PartSize, s.leastPart)
	if s.MaxParts == nil {
		return least
	}
	size := store.ExpectedSize(ctx)
	if size += size / 4; size <= FewestMaxParts*least {
		return least
	}
	mebibytes := size/s.MaxParts(ctx, bucket, s.Prefix+key)>>20 + 1
	return min(max(mebibytes<<20, least), largestPart)
}

// leanBytes is what the runtime may take while an upload is under way before it
// collects garbage whatever the rest of the process is used to: the parts of an upload
// are most of what lives, and with Go's usual pace as much garbage lies beside them.
const leanBytes = 28 << 20

// partsHeld is how many parts an upload to S3 holds: its first, one under way, and one that is being filled.
const partsHeld = 3

var lean struct {
	sync.Mutex
	uploads int
	before  int64 // what was set before the first of them
	more    int64 // what their parts take beyond the smallest
}

// leanly keeps memory small until what it gives is called. Larger parts, and more than two uploads, raise the limit:
// below what lives, the collector would run all the time.
func leanly(part int64) (done func()) {
	lean.Lock()
	defer lean.Unlock()
	if lean.uploads++; lean.uploads == 1 {
		lean.before = debug.SetMemoryLimit(-1)
	}
	more := partsHeld * (part - PartSize)
	lean.more += more
	debug.SetMemoryLimit(min(lean.before, leanBytes*int64(max(1, lean.uploads-1))+lean.more))
	return func() {
		lean.Lock()
		defer lean.Unlock()
		lean.more -= more
		if lean.uploads--; lean.uploads == 0 {
			debug.SetMemoryLimit(lean.before)
		}
	}
}

// Checksums are sent with an upload.
type Checksums struct {
	SHA256 [sha256.Size]byte
	MD5    *[md5.Size]byte // nil where the server compares the SHA-256, which callers have anyway
}

// checking is the result of the probe. It is never stored, so every run has its own.
type checking struct {
	probe    sync.Once
	isShown  atomic.Bool
	needsMD5 bool
}

// mismatchCodes are the answers to an upload that differs from its checksum.
var mismatchCodes = []string{"XAmzContentSHA256Mismatch", "XAmzContentChecksumMismatch", "BadDigest", "InvalidDigest"}

// ChecksUploads sends a few bytes with a wrong SHA-256, and then with a wrong MD5. A server that rejects the first gets
// one request and stores nothing. Each PutChecked shows the other half: that the server accepts a right checksum.
func (s *Store) ChecksUploads(ctx context.Context, probeKey string) bool {
	bucket, err := s.opened(ctx)
	if err != nil || s.Put == nil {
		return false
	}
	s.checking.probe.Do(func() {
		content, other := []byte("sent"), []byte("meant")
		wrongMD5 := md5.Sum(other)
		for _, wrong := range []Checksums{{SHA256: sha256.Sum256(other)}, {SHA256: sha256.Sum256(content), MD5: &wrongMD5}} {
			err := s.Put(ctx, bucket, s.Prefix+probeKey, content, wrong)
			if err == nil {
				_ = s.Remove(ctx, probeKey) // if it stays, the next probe has the same key
			} else if said, _ := s.Service.Answered(err); slices.Contains(mismatchCodes, said.Code) {
				s.checking.needsMD5 = wrong.MD5 != nil
				s.checking.isShown.Store(true)
				return
			}
		}
	})
	return s.checking.isShown.Load()
}

// PutChecked stores an object with one request. After a refusal ChecksUploads is false: the server, or a proxy
// before it, may refuse all such requests.
func (s *Store) PutChecked(ctx context.Context, key string, content []byte, sum [sha256.Size]byte) error {
	bucket, err := s.opened(ctx)
	if err != nil {
		return err
	}
	sums := Checksums{SHA256: sum}
	if s.checking.needsMD5 {
		digest := md5.Sum(content)
		sums.MD5 = &digest
	}
	err = s.Put(ctx, bucket, s.Prefix+key, content, sums)
	if said, _ := s.Service.Answered(err); said.Status/100 == 4 && said.Status != http.StatusTooManyRequests {
		s.checking.isShown.Store(false)
	}
	return s.Service.Explain(err)
}
