package restic

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"encoding/json"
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
	"time"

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

var (
	// IsID reports whether a string has the format of a restic ID, which is a SHA-256 digest in hexadecimal.
	IsID = regexp.MustCompile(`^[0-9a-f]{64}$`).MatchString
	// request matches the path of a REST request. It captures "config", or else a directory and an optional file ID.
	request = regexp.MustCompile(`^/(?:(config)|(data|index|keys|locks|snapshots)/([0-9a-f]{64})?)$`)
)

// mostLocks is the maximum number of locks that one restic process may hold. It limits the memory that they can use.
const mostLocks = 16

// server serves restic's REST protocol to one restic process. A storage failure stops that process at once and is
// reported as the cause, because the store has already retried, and restic would keep retrying for a quarter of an
// hour.
type server struct {
	Repository
	access Access
	secret string // the password for HTTP basic auth; "" if the connection itself is private
	fail   context.CancelCauseFunc

	answering sync.RWMutex // each request holds a read lock, so that shutdown can wait for all of them
	packs     atomic.Int64 // counts the packs that were sent with a checksum, from a random start

	mu        sync.Mutex
	locks     map[string][]byte
	unsettled map[string]bool // the directories whose new files are not yet durable
	added     Added
	read      int64
	buffers   [][]byte // idle buffers for receiving packs
}

// serve calls use with a new server that has the permissions a. It then waits for all requests, makes the new files
// durable, and returns what was added.
func (r Repository) serve(ctx context.Context, a Access, use func(context.Context, *server) error) (Added, error) {
	call, fail := context.WithCancelCause(ctx)
	s := &server{Repository: r, access: a, fail: fail, locks: map[string][]byte{}, unsettled: map[string]bool{}}
	s.packs.Store(rand.Int64N(sampledPacks))
	err := use(call, s)
	err = cmp.Or(context.Cause(call), err)
	fail(nil)
	s.answering.Lock() // no request may still write after the caller has released the repository's lock
	defer s.answering.Unlock()
	if err != nil {
		return s.added, err
	}
	return s.added, s.settle(ctx)
}

// key returns the storage key of a repository file. It follows restic's layout for local directories, in which packs
// are grouped by the first two digits of their IDs.
func (r Repository) key(dir, id string) string {
	if dir == dataDir && id != "" {
		dir += "/" + id[:2]
	}
	return r.Prefix + path.Join(dir, id)
}

func (s *server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.answering.RLock()
	defer s.answering.RUnlock()
	_, secret, _ := r.BasicAuth()
	parts := request.FindStringSubmatch(r.URL.Path)
	switch {
	case subtle.ConstantTimeCompare([]byte(secret), []byte(s.secret)) != 1 || r.Context().Err() != nil:
		w.WriteHeader(http.StatusForbidden)
	case r.URL.Path == packs.FetchedPath && s.access.MayUseLinks:
		s.countFetched(r)
	case r.URL.Path == packs.AuthoritiesPath && s.access.MayUseLinks:
		s.sendAuthorities(w, r)
	case parts == nil:
		w.WriteHeader(http.StatusNotFound)
	case parts[2] == locksDir:
		s.lock(w, r, parts[3])
	default:
		if err := s.answer(w, r, parts[1]+parts[2], parts[3]); err != nil {
			if r.Context().Err() == nil { // otherwise restic itself has cancelled the request
				s.fail(err)
			}
			panic(http.ErrAbortHandler) // part of the response may already have been sent
		}
	}
}

// answer handles a request to add, remove, list or read repository files. It returns an error if the process lacks the
// permission, or if the storage fails.
func (s *server) answer(w http.ResponseWriter, r *http.Request, dir, id string) error {
	isContent := id != "" && dir != keysDir
	switch {
	case r.Method == http.MethodPost && isContent && s.access.MayAdd:
		return s.add(r.Context(), dir, id, r.Body, r.ContentLength)
	case r.Method == http.MethodDelete && isContent && s.access.MayRemove:
		if err := s.settle(r.Context()); err != nil { // the files that replace this one must be durable first
			return err
		}
		return s.remove(r.Context(), dir, id)
	case r.Method != http.MethodGet && r.Method != http.MethodHead:
		return fmt.Errorf("restic may not %s %s", r.Method, r.URL.Path)
	case id == "" && dir != configFile:
		return s.list(r.Context(), w, dir)
	}
	return s.send(w, r, dir, id)
}

// entry is the name and the size of a repository file, as restic's REST protocol lists them.
type entry struct {
	Name string `json:"name"`
	Size int64  `json:"size"`
}

// files lists restic's files in a directory of the repository. It ignores other files, such as those that a NAS or an
// interrupted upload leaves.
func (r Repository) files(ctx context.Context, dir string) ([]entry, error) {
	objects, err := r.Store.List(ctx, r.Prefix+dir+"/")
	list := []entry{}
	for _, o := range objects {
		if id := path.Base(o.Key); IsID(id) && o.Key == r.key(dir, id) {
			list = append(list, entry{id, o.Size})
		}
	}
	return list, err
}

// list responds with the files in a directory. It hides the snapshots that the process may not see.
func (s *server) list(ctx context.Context, w http.ResponseWriter, dir string) error {
	list, err := s.files(ctx, dir)
	if err != nil {
		return err
	}
	if dir == snapshotsDir {
		s.mu.Lock()
		seen := slices.Concat(s.access.Snapshots, s.added.Snapshots)
		s.mu.Unlock()
		list = slices.DeleteFunc(list, func(e entry) bool { return !slices.Contains(seen, e.Name) })
	}
	writeList(w, list)
	return nil
}

func writeList(w http.ResponseWriter, list []entry) {
	w.Header().Set("Content-Type", "application/vnd.x.restic.rest.v2")
	_ = json.NewEncoder(w).Encode(list) // restic notices a truncated list
}

// send responds with a file or a byte range of it, or redirects the request to a presigned URL.
func (s *server) send(w http.ResponseWriter, r *http.Request, dir, id string) error {
	first, last, _ := strings.Cut(strings.TrimPrefix(r.Header.Get("Range"), "bytes="), "-")
	offset, _ := strconv.ParseInt(first, 10, 64)
	length := int64(-1)
	if end, err := strconv.ParseInt(last, 10, 64); err == nil {
		length = max(end-offset+1, 1)
	}
	if s.sendLink(w, r, dir, id, length) {
		return nil
	}
	name := strings.TrimPrefix(s.key(dir, id), s.Prefix)
	in, size, err := s.openRange(r.Context(), s.Prefix+name, offset, length)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w: %s", errMissing, name)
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
	from := &failing{Reader: in}
	n, _ := io.CopyBuffer(struct{ io.Writer }{w}, from, make([]byte, min(length, copyBuffer)))
	s.count(n)
	return from.err
}

const copyBuffer = 256 << 10

// failing is a reader that records its own error, so that after a copy a read error can be distinguished from a write
// error.
type failing struct {
	io.Reader
	err error
}

func (f *failing) Read(p []byte) (int, error) {
	n, err := f.Reader.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		f.err = err
	}
	return n, err
}

// count adds n to the bytes that the process has read, and reports the new total.
func (s *server) count(n int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.read += n
	if s.access.Reads != nil {
		s.access.Reads(s.read)
	}
}

// add stores a file that restic has sent, and records it in s.added. Before an index or a snapshot it makes all earlier
// files durable, so that a power failure can't leave references to missing files.
func (s *server) add(ctx context.Context, dir, id string, body io.Reader, size int64) (err error) {
	if dir == dataDir {
		size, err = s.putPack(ctx, id, body, size)
	} else if err = s.settle(ctx); err == nil {
		size, err = s.put(ctx, dir, id, body)
	}
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unsettled[path.Dir(s.key(dir, id))+"/"] = true
	s.added.Bytes += size
	if dir == snapshotsDir {
		s.added.Snapshots = append(s.added.Snapshots, id)
	}
	return nil
}

// put stores a file, reads it back, and returns its size. It rejects content whose SHA-256 is not id, so no file can be
// replaced by different bytes. The read-back is compared by a MAC with a one-time key, which is six times faster than a
// second SHA-256.
func (r Repository) put(ctx context.Context, dir, id string, body io.Reader) (int64, error) {
	out, err := r.Store.Create(ctx, r.key(dir, id))
	if err != nil {
		return 0, err
	}
	key := [32]byte(random(32))
	sum, sent, stored := sha256.New(), poly1305.New(&key), poly1305.New(&key)
	size, err := io.CopyBuffer(io.MultiWriter(out, sum, sent), body, make([]byte, copyBuffer))
	if err == nil && hex.EncodeToString(sum.Sum(nil)) != id {
		err = fmt.Errorf("%s/%s has arrived with other bytes than its name says", dir, id)
	}
	if err != nil {
		out.Cancel()
		return 0, err
	}
	if err := out.Commit(); err != nil {
		return 0, err
	}
	return size, r.readInto(ctx, dir, id, stored, func() bool { return stored.Verify(sent.Sum(nil)) })
}

// compare reads a file, and returns an ErrDamaged if it is missing or if its SHA-256 differs from its name. It needs no
// password.
func (r Repository) compare(ctx context.Context, dir, id string) error {
	sum := sha256.New()
	return r.readInto(ctx, dir, id, sum, func() bool { return hex.EncodeToString(sum.Sum(nil)) == id })
}

// readInto copies a file to digest, and then calls isAsExpected. It returns an ErrDamaged if that reports false, or if
// the file is missing.
func (r Repository) readInto(ctx context.Context, dir, id string, digest io.Writer, isAsExpected func() bool) error {
	in, err := r.Store.Open(ctx, r.key(dir, id))
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w: %s/%s is missing", ErrDamaged, dir, id)
	}
	if err != nil {
		return err
	}
	defer func() { _ = in.Close() }()
	if _, err := io.CopyBuffer(digest, struct{ io.Reader }{in}, make([]byte, copyBuffer)); err != nil {
		return err
	}
	if !isAsExpected() {
		return fmt.Errorf("%w: %s/%s has other bytes than were stored", ErrDamaged, dir, id)
	}
	return nil
}

// settle makes the files that were added so far durable, by syncing their directories.
func (s *server) settle(ctx context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for dir := range s.unsettled {
		if err := s.Store.Settle(ctx, dir); err != nil {
			return err
		}
		delete(s.unsettled, dir)
	}
	return nil
}

// lock handles a request to list, add, read or remove restic's locks, which are kept only in memory.
func (s *server) lock(w http.ResponseWriter, r *http.Request, id string) {
	body, _ := io.ReadAll(io.LimitReader(r.Body, store.RecordLimit))
	s.mu.Lock()
	defer s.mu.Unlock()
	held, isHeld := s.locks[id]
	switch {
	case id == "":
		list := []entry{}
		for name, content := range s.locks {
			list = append(list, entry{name, int64(len(content))})
		}
		writeList(w, list)
	case r.Method == http.MethodPost && len(s.locks) < mostLocks:
		s.locks[id] = body
	case !isHeld:
		w.WriteHeader(http.StatusNotFound)
	case r.Method == http.MethodDelete:
		delete(s.locks, id)
	default:
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(held))
	}
}
