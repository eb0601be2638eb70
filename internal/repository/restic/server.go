package restic

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"golang.org/x/crypto/poly1305" //nolint:staticcheck // each key is used for one file

	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/world/helper/packs"
)

// These are the names of a restic repository's directories and of its config file.
const (
	dataDir      = "data"
	indexDir     = "index"
	keysDir      = "keys"
	locksDir     = "locks"
	snapshotsDir = "snapshots"
	configFile   = "config"
)

// IsID reports whether a string has the format of a restic ID, which is a SHA-256 digest in hexadecimal.
func IsID(text string) bool {
	return len(text) == 64 && !strings.ContainsFunc(text, func(c rune) bool { return (c < '0' || c > '9') && (c < 'a' || c > 'f') })
}

// requestPathPattern matches the path of a REST request. It captures "config", or else a directory and an optional
// file ID.
var requestPathPattern = regexp.MustCompile(`^/(?:(config)|(data|index|keys|locks|snapshots)/([0-9a-f]{64})?)$`)

// server serves restic's REST protocol to one restic process. A storage failure stops that process at once and is
// reported as the cause, because the store has already retried, and restic would keep retrying for a quarter of an
// hour.
type server struct {
	Repository
	access            Access
	basicAuthPassword string // the password for HTTP basic auth; "" if the connection itself is private
	abort             context.CancelCauseFunc
	locks             packs.Locks

	activeRequests       sync.RWMutex // each request holds a read lock, so that shutdown can wait for all of them
	checksummedPackCount atomic.Int64 // counts the packs that the storage has verified, from a random start

	mu           sync.Mutex
	unsyncedDirs map[string]bool // the directories whose new files are not yet durable
	added        AddedData
	bytesRead    int64
	freeBuffers  [][]byte // idle buffers for receiving packs
}

// withServer calls use with a new server that has the permissions a. It then waits for all requests, makes the new
// files durable, and returns what was added.
func (r Repository) withServer(ctx context.Context, a Access, use func(context.Context, *server) error) (AddedData, error) {
	call, fail := context.WithCancelCause(ctx)
	s := &server{Repository: r, access: a, abort: fail, unsyncedDirs: map[string]bool{}}
	s.checksummedPackCount.Store(rand.Int64N(packsPerReadBackSample))
	err := use(call, s)
	err = cmp.Or(context.Cause(call), err)
	fail(nil)
	s.activeRequests.Lock() // no request may still write after the caller has released the repository's lock
	defer s.activeRequests.Unlock()
	if err != nil {
		return s.added, err
	}
	return s.added, s.syncNewFiles(ctx)
}

// fileKey returns the storage key of a repository file. It follows restic's layout for local directories, in which
// packs are grouped by the first two digits of their IDs.
func (r Repository) fileKey(dir, id string) string {
	if dir == dataDir && id != "" {
		dir += "/" + id[:2]
	}
	return r.Prefix + path.Join(dir, id)
}

func (s *server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.activeRequests.RLock()
	defer s.activeRequests.RUnlock()
	_, secret, _ := r.BasicAuth()
	parts := requestPathPattern.FindStringSubmatch(r.URL.Path)
	var err error
	switch {
	case subtle.ConstantTimeCompare([]byte(secret), []byte(s.basicAuthPassword)) != 1 || r.Context().Err() != nil:
		w.WriteHeader(http.StatusForbidden)
	case r.URL.Path == packs.ProgressReportEndpoint && s.access.MayUsePresignedURLs:
		s.countDirectDownloadBytes(r)
	case r.URL.Path == packs.CACertificatesEndpoint && s.access.MayUsePresignedURLs:
		s.sendCACertificates(w, r)
	case r.URL.Path == packs.OpeningEndpoint:
		s.sendOpening(r.Context(), w)
	case r.URL.Path == packs.UploadsEndpoint:
		err = s.addUploads(r)
	case parts == nil:
		w.WriteHeader(http.StatusNotFound)
	case parts[2] == locksDir:
		s.locks.Serve(w, r, parts[3])
	default:
		err = s.handleFileRequest(w, r, parts[1]+parts[2], parts[3])
	}
	if err != nil {
		if r.Context().Err() == nil { // otherwise restic itself has cancelled the request
			s.abort(err)
		}
		panic(http.ErrAbortHandler) // part of the response may already have been sent
	}
}

func isContentFile(dir, id string) bool { return id != "" && slices.Contains(referenceOrder, dir) }

func (s *server) mayAdd(dir, id string) bool { return s.access.MayAdd && isContentFile(dir, id) }

// handleFileRequest handles a request to add, remove, list or read repository files. It returns an error if the process
// lacks the permission, or if the storage fails.
func (s *server) handleFileRequest(w http.ResponseWriter, r *http.Request, dir, id string) error {
	switch {
	case r.Method == http.MethodPost && s.mayAdd(dir, id):
		return s.addFile(r.Context(), dir, id, r.Body, r.ContentLength)
	case r.Method == http.MethodDelete && isContentFile(dir, id) && s.access.MayRemove:
		if err := s.syncNewFiles(r.Context()); err != nil { // the files that replace this one must be durable first
			return err
		}
		return s.removeFile(r.Context(), dir, id)
	case r.Method != http.MethodGet && r.Method != http.MethodHead:
		return fmt.Errorf("restic may not %s %s", r.Method, r.URL.Path)
	case id == "" && dir != configFile:
		list, err := s.listVisibleFiles(r.Context(), dir)
		if err == nil {
			packs.WriteListing(w, list)
		}
		return err
	}
	return s.sendFile(w, r, dir, id)
}

// fileEntry is the name and the size of a repository file, as restic's REST protocol lists them.
type fileEntry = packs.FileEntry

// listResticFiles lists restic's files in a directory of the repository. It ignores other files, such as those that a NAS or
// an interrupted upload leaves.
func (r Repository) listResticFiles(ctx context.Context, dir string) ([]fileEntry, error) {
	objects, err := r.Store.List(ctx, r.Prefix+dir+"/")
	list := []fileEntry{}
	for _, o := range objects {
		if id := path.Base(o.Key); IsID(id) && o.Key == r.fileKey(dir, id) {
			list = append(list, fileEntry{Name: id, Size: o.Size})
		}
	}
	return r.Uploads.appendQueued(list, dir), err
}

// listVisibleFiles returns the files in a directory, without the snapshots that the process may not see.
func (s *server) listVisibleFiles(ctx context.Context, dir string) ([]fileEntry, error) {
	list, err := s.listResticFiles(ctx, dir)
	if dir == snapshotsDir {
		s.mu.Lock()
		seen := slices.Concat(s.access.VisibleSnapshotIDs, s.added.SnapshotIDs)
		s.mu.Unlock()
		list = slices.DeleteFunc(list, func(e fileEntry) bool { return !slices.Contains(seen, e.Name) })
	}
	return list, err
}

// openRange opens a byte range of a file, which may still be queued.
func (r Repository) openRange(ctx context.Context, dir, id string, offset, length int64) (io.ReadCloser, int64, error) {
	if content := r.Uploads.content(dir, id); content != nil {
		return store.OpenBytesRange(content, offset, length)
	}
	return r.Store.OpenRange(ctx, r.fileKey(dir, id), offset, length)
}

// sendFile responds with a file or a byte range of it, or redirects the request to a presigned URL.
func (s *server) sendFile(w http.ResponseWriter, r *http.Request, dir, id string) error {
	first, last, _ := strings.Cut(strings.TrimPrefix(r.Header.Get("Range"), "bytes="), "-")
	offset, _ := strconv.ParseInt(first, 10, 64)
	length := int64(-1)
	if end, err := strconv.ParseInt(last, 10, 64); err == nil {
		length = max(end-offset+1, 1)
	}
	if s.redirectToPresignedURL(w, r, dir, id, length) {
		return nil
	}
	name := strings.TrimPrefix(s.fileKey(dir, id), s.Prefix)
	in, size, err := s.openRange(r.Context(), dir, id, offset, length)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w: %s", errFileMissing, name)
	}
	if err != nil {
		return err
	}
	defer func() { _ = in.Close() }()
	if length < 0 {
		length = size - offset
	}
	if length <= 0 || offset+length > size {
		return fmt.Errorf("%w: %s has only %d bytes", ErrDamaged, name, size)
	}
	w.Header().Set("Content-Length", strconv.FormatInt(length, 10))
	if length < size {
		w.Header().Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", offset, offset+length-1, size))
		w.WriteHeader(http.StatusPartialContent)
	}
	if r.Method == http.MethodHead {
		return nil
	}
	from := &errorRecordingReader{Reader: in}
	n, _ := io.CopyBuffer(struct{ io.Writer }{w}, from, make([]byte, min(length, copyBufferBytes)))
	s.addBytesRead(n)
	return from.err
}

const copyBufferBytes = 256 << 10

// errorRecordingReader is a reader that records its own error, so that after a copy a read error can be distinguished
// from a write error.
type errorRecordingReader struct {
	io.Reader
	err error
}

func (f *errorRecordingReader) Read(p []byte) (int, error) {
	n, err := f.Reader.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		f.err = err
	}
	return n, err
}

// addBytesRead adds n to the bytes that the process has read, and reports the new total.
func (s *server) addBytesRead(n int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.bytesRead += n
	if s.access.OnBytesRead != nil {
		s.access.OnBytesRead(s.bytesRead)
	}
}

// addFile stores or queues a file that restic has sent, and records it in s.added. Before an index or a snapshot it makes
// all earlier files durable, so that a power failure can't leave references to missing files.
func (s *server) addFile(ctx context.Context, dir, id string, body io.Reader, size int64) (err error) {
	queued, err := s.Uploads.snapshot()
	if err == nil && dir != dataDir {
		err = s.syncNewFiles(ctx)
	}
	isQueued := err == nil && s.Uploads.reserve(size)
	switch {
	case err != nil:
	case isQueued:
		err = s.queueFile(dir, id, body, size)
	case dir == dataDir:
		size, err = s.putPack(ctx, id, body, size)
	default:
		if err = s.Uploads.awaitReferencedBy(dir, queued); err == nil {
			size, err = s.writeAndVerifyFile(ctx, dir, id, body)
		}
	}
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !isQueued {
		s.unsyncedDirs[path.Dir(s.fileKey(dir, id))+"/"] = true
	}
	s.added.Bytes += size
	if dir == snapshotsDir {
		s.added.SnapshotIDs = append(s.added.SnapshotIDs, id)
	}
	return nil
}

func (s *server) queueFile(dir, id string, body io.Reader, size int64) error {
	content := make([]byte, size)
	if _, err := io.ReadFull(body, content); err != nil {
		return err
	}
	if contentID(content) != id {
		return fmt.Errorf("%s/%s was received with a wrong checksum", dir, id)
	}
	s.Uploads.add(s, dir, id, content)
	return nil
}

// writeAndVerifyFile stores a file, reads it back, and returns its size.
func (r Repository) writeAndVerifyFile(ctx context.Context, dir, id string, body io.Reader) (int64, error) {
	size, readBack, err := r.writeFile(ctx, dir, id, body)
	if err != nil {
		return 0, err
	}
	return size, readBack()
}

// writeFile stores a file, and returns its size and a function that reads it back. It rejects content whose SHA-256 is
// not id, so no file can be replaced by different bytes. The read-back is compared by a MAC with a one-time key, which
// is six times faster than a second SHA-256.
func (r Repository) writeFile(
	ctx context.Context, dir, id string, body io.Reader,
) (size int64, readBack func() error, _ error) {
	out, err := r.Store.Create(ctx, r.fileKey(dir, id))
	if err != nil {
		return 0, nil, err
	}
	key := [32]byte(randomBytes(32))
	sum, sent, stored := sha256.New(), poly1305.New(&key), poly1305.New(&key)
	size, err = io.CopyBuffer(io.MultiWriter(out, sum, sent), body, make([]byte, copyBufferBytes))
	if err == nil && hex.EncodeToString(sum.Sum(nil)) != id {
		err = fmt.Errorf("%s/%s was received with a wrong checksum", dir, id)
	}
	if err != nil {
		out.Cancel()
		return 0, nil, err
	}
	return size, func() error {
		return r.hashFileAndVerify(ctx, dir, id, stored, func() bool { return stored.Verify(sent.Sum(nil)) })
	}, out.Commit()
}

// verifyFileDigest reads a file, and returns an ErrDamaged if it is missing or if its SHA-256 differs from its name. It
// needs no password.
func (r Repository) verifyFileDigest(ctx context.Context, dir, id string) error {
	sum := sha256.New()
	return r.hashFileAndVerify(ctx, dir, id, sum, func() bool { return hex.EncodeToString(sum.Sum(nil)) == id })
}

// hashFileAndVerify copies a file to digest, and then calls isAsExpected. It returns an ErrDamaged if that reports
// false, or if the file is missing.
func (r Repository) hashFileAndVerify(ctx context.Context, dir, id string, digest io.Writer, isAsExpected func() bool) error {
	in, err := r.uncached().Store.Open(ctx, r.fileKey(dir, id))
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w: %s/%s is missing", ErrDamaged, dir, id)
	}
	if err != nil {
		return err
	}
	defer func() { _ = in.Close() }()
	if _, err := io.CopyBuffer(digest, struct{ io.Reader }{in}, make([]byte, copyBufferBytes)); err != nil {
		return err
	}
	if !isAsExpected() {
		return fmt.Errorf("%w: %s/%s does not match its checksum", ErrDamaged, dir, id)
	}
	return nil
}

// syncNewFiles makes the files that were added so far durable, by syncing their directories.
func (s *server) syncNewFiles(ctx context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for dir := range s.unsyncedDirs {
		if err := s.Store.SyncDirectory(ctx, dir); err != nil {
			return err
		}
		delete(s.unsyncedDirs, dir)
	}
	return nil
}
