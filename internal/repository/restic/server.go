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

// The directories of a restic repository, and its one file beside them.
const (
	dataDir      = "data"
	indexDir     = "index"
	keysDir      = "keys"
	locksDir     = "locks"
	snapshotsDir = "snapshots"
	configFile   = "config"
)

var (
	// IsID reports whether a name is an ID of restic's: the SHA-256 of the file that has it.
	IsID    = regexp.MustCompile(`^[0-9a-f]{64}$`).MatchString
	request = regexp.MustCompile(`^/(?:(config)|(data|index|keys|locks|snapshots)/([0-9a-f]{64})?)$`)
)

// mostLocks bounds the memory that a process can fill with locks.
const mostLocks = 16

// server answers one restic process. A failure of the storage ends that process at once, with the cause:
// the store has tried again already, and restic would go on trying for a quarter of an hour.
type server struct {
	Repository
	access Access
	secret string // "" where the connection itself is private
	fail   context.CancelCauseFunc

	answering sync.RWMutex // held for reading by each request
	packs     atomic.Int64 // counts those with a checksum, from a random number

	mu        sync.Mutex
	locks     map[string][]byte
	unsettled map[string]bool // directories with new names
	added     Added
	read      int64
	buffers   [][]byte // of receive, not in use
}

func (r Repository) serve(ctx context.Context, a Access, use func(context.Context, *server) error) (Added, error) {
	call, fail := context.WithCancelCause(ctx)
	s := &server{Repository: r, access: a, fail: fail, locks: map[string][]byte{}, unsettled: map[string]bool{}}
	s.packs.Store(rand.Int64N(sampledPacks))
	err := use(call, s)
	err = cmp.Or(context.Cause(call), err)
	fail(nil)
	s.answering.Lock() // nothing is written after the caller has let go of its lock
	defer s.answering.Unlock()
	if err != nil {
		return s.added, err
	}
	return s.added, s.settle(ctx)
}

// key returns where a file lies, as restic lays a repository out on a disk.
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
			if r.Context().Err() == nil { // else restic itself has lost interest
				s.fail(err)
			}
			panic(http.ErrAbortHandler) // a part of the answer may have been sent
		}
	}
}

func (s *server) answer(w http.ResponseWriter, r *http.Request, dir, id string) error {
	isContent := id != "" && dir != keysDir
	switch {
	case r.Method == http.MethodPost && isContent && s.access.MayAdd:
		return s.add(r.Context(), dir, id, r.Body, r.ContentLength)
	case r.Method == http.MethodDelete && isContent && s.access.MayRemove:
		if err := s.settle(r.Context()); err != nil { // its replacement must outlast a power cut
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

// entry is a file in a listing.
type entry struct {
	Name string `json:"name"`
	Size int64  `json:"size"`
}

// files returns restic's own files in a directory: a NAS and an interrupted upload leave others.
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
	_ = json.NewEncoder(w).Encode(list) // restic notices a list that ends early
}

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

// failing tells the error of a reader from that of the writer to which it is copied.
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

func (s *server) count(n int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.read += n; s.access.Reads != nil {
		s.access.Reads(s.read)
	}
}

// add stores a file. An index or a snapshot must not outlast a power cut without the files that it names.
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
	if s.added.Bytes += size; dir == snapshotsDir {
		s.added.Snapshots = append(s.added.Snapshots, id)
	}
	return nil
}

// put stores a file and reads it back. Its name has to be its digest, so no file can be replaced by other bytes.
// The bytes that come back are compared by a MAC with a key of their own, which takes a sixth of the time of a second SHA-256.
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

// compare reads a file, and compares its digest with its name. It needs no password.
func (r Repository) compare(ctx context.Context, dir, id string) error {
	sum := sha256.New()
	return r.readInto(ctx, dir, id, sum, func() bool { return hex.EncodeToString(sum.Sum(nil)) == id })
}

// readInto writes a file to a digest, and returns ErrDamaged unless that is as expected then.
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

// settle makes the new names durable.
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

// lock answers a request for restic's locks from memory.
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
