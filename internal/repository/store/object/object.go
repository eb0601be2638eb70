// Package object is what the object storages share: a store on a bucket of gocloud.dev, its retries,
// and plain words for a server's errors. The packages s3, gcs and azure fill in what differs.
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

// Store keeps objects in a bucket of an object storage. What it holds
// appears whole or not at all, and is durable as soon as it appears.
type Store struct {
	Service Service
	Place
	// MaxParts returns how many parts an object may have; nil for any number.
	MaxParts func(ctx context.Context, b *blob.Bucket, key string) int64
	// Dial gives the bucket; it may read the credentials' usual places, and
	// contacts nothing that it can put off.
	Dial func(context.Context) (*blob.Bucket, error)
	// Probe is ProbeSafety with the bucket's own keys; nil where the service has no probe.
	Probe func(ctx context.Context, b *blob.Bucket, key string, dirs []string) state.Safety
	// Before is called by listings, to see what the server answered.
	Before func(as func(any) bool) error
	// Writing gives what sets up the library's upload; nil where nothing has to be.
	Writing func(b *blob.Bucket, part int64) func(as func(any) bool) error
	// Patient gives an upload's context what makes the library try for longer; nil where writing
	// sees to that, or the library does.
	Patient func(context.Context) context.Context
	// Parts ends the uploads below a prefix that left calls left over; nil
	// where the service lets them expire by itself.
	Parts func(ctx context.Context, b *blob.Bucket, prefix string, left func(key string, begun time.Time) bool) ([]string, error)
	// Delete removes an object with one request; nil where the library does. The library repeats a removal that fails.
	Delete func(ctx context.Context, b *blob.Bucket, key string) (isDeleted bool)
	// Put stores an object with one request that carries checksums; nil where the service gets none.
	Put func(ctx context.Context, b *blob.Bucket, key string, content []byte, sums Checksums) error
	// GivesAll reports whether a ranged read got the object from its beginning; nil where that is an error.
	GivesAll func(*blob.Reader) bool
	// ListVersions returns the versions below a prefix, the newest of each key first; nil where none can be read.
	ListVersions func(ctx context.Context, b *blob.Bucket, bucket, prefix string) ([]store.Version, error)
	// SignsLinks reports that the bucket's SignedURL works.
	SignsLinks bool
	// Authorities is LinkAuthorities; nil where only those of the system count.
	Authorities func(context.Context) ([]byte, error)
	// Restic is ResticSettings for a directory of the bucket.
	Restic func(ctx context.Context, dir string) (map[string]string, error)

	checking checking
	dialing  sync.Mutex
	bucket   atomic.Pointer[blob.Bucket]
}

// opened gives the bucket. A failure is not kept: credentials may come.
func (s *Store) opened(ctx context.Context) (*blob.Bucket, error) {
	if b := s.bucket.Load(); b != nil {
		return b, nil
	}
	return wait.UntilDone(ctx, func() (*blob.Bucket, error) {
		s.dialing.Lock()
		defer s.dialing.Unlock()
		if b := s.bucket.Load(); b != nil {
			return b, nil
		}
		// What is opened outlives this call: tokens are refreshed much later.
		b, err := s.Dial(context.WithoutCancel(ctx))
		if err != nil {
			return nil, s.Service.Explain(err)
		}
		s.bucket.Store(b)
		return b, nil
	})
}

// Open reads an object, and continues where a connection breaks.
func (s *Store) Open(ctx context.Context, key string) (io.ReadCloser, error) {
	r, _, err := s.OpenRange(ctx, key, 0, -1)
	return r, err
}

// OpenRange is Open for a part of an object.
func (s *Store) OpenRange(ctx context.Context, key string, offset, length int64) (io.ReadCloser, int64, error) {
	bucket, err := s.opened(ctx)
	if err != nil {
		return nil, 0, err
	}
	var in *blob.Reader
	err = s.there(ctx, bucket, key, func() (err error) {
		in, err = bucket.NewRangeReader(ctx, s.Prefix+key, offset, length, nil)
		return err
	})
	if err != nil {
		return nil, 0, err
	}
	r := &resuming{ctx: ctx, store: s, key: key, in: in, size: in.Size(), modified: in.ModTime(), at: offset, until: in.Size()}
	if length >= 0 {
		r.until = min(r.size, offset+length)
	}
	if offset > 0 {
		r.skipRepeated()
	}
	return r, r.size, nil
}

// there does something with an object, and gives fs.ErrNotExist only when a
// listing shows that the object is not there. The libraries also say "not
// found" of a bucket that is not there, of one that may not be read, of a host
// without an address (safety rule 4). An object that is listed all the same was
// made in between, or is about to go, and is tried again.
func (s *Store) there(ctx context.Context, bucket *blob.Bucket, key string, do func() error) error {
	for attempt := 0; ; attempt++ {
		err := do()
		if gcerrors.Code(err) != gcerrors.NotFound {
			return s.Service.Explain(err)
		}
		listed, lookErr := s.listed(ctx, bucket, key)
		switch {
		case lookErr != nil:
			return lookErr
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

func (s *Store) listed(ctx context.Context, bucket *blob.Bucket, key string) (bool, error) {
	found, err := s.each(ctx, bucket, &blob.ListOptions{Prefix: s.Prefix + key})
	return slices.ContainsFunc(found, func(o *blob.ListObject) bool { return o.Key == s.Prefix+key }), err
}

// busyFor is for how long a listing is tried again that a run needs. It is far less than an upload has
// (Patience): a recovery that can do without the repository waits for it, too.
const busyFor = 30 * time.Second

// each collects a listing.
func (s *Store) each(ctx context.Context, bucket *blob.Bucket, o *blob.ListOptions) ([]*blob.ListObject, error) {
	for began, try := time.Now(), 1; ; try++ {
		list, err := s.eachOnce(ctx, bucket, o)
		said, _ := s.Service.Answered(err)
		busy := said.Status >= http.StatusInternalServerError || said.Status == http.StatusTooManyRequests
		if err == nil || !s.insists || !busy || time.Since(began) > busyFor {
			return list, s.Service.Explain(err)
		}
		if err := wait.Sleep(ctx, PauseBefore(try)); err != nil {
			return nil, err
		}
	}
}

func (s *Store) eachOnce(ctx context.Context, bucket *blob.Bucket, o *blob.ListOptions) ([]*blob.ListObject, error) {
	o.BeforeList = s.Before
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

// List returns the objects below a prefix.
func (s *Store) List(ctx context.Context, prefix string) ([]store.Object, error) {
	bucket, err := s.opened(ctx)
	if err != nil {
		return nil, err
	}
	all, err := s.each(ctx, bucket, &blob.ListOptions{Prefix: s.Prefix + prefix})
	if err != nil {
		return nil, err
	}
	var found []store.Object
	for _, o := range all {
		key := strings.TrimPrefix(o.Key, s.Prefix)
		if strings.HasSuffix(key, "/") {
			continue // a "folder" that a console made
		}
		var kept time.Time
		o.As(&kept) // where the service tells that in its listings
		found = append(found, store.Object{Key: key, Size: o.Size, Modified: o.ModTime, Kept: kept, MD5: hex.EncodeToString(o.MD5)})
	}
	sort.Slice(found, func(i, j int) bool { return found[i].Key < found[j].Key })
	return found, nil
}

// Names returns the names right below a prefix.
func (s *Store) Names(ctx context.Context, prefix string) ([]string, error) {
	bucket, err := s.opened(ctx)
	if err != nil {
		return nil, err
	}
	all, err := s.each(ctx, bucket, &blob.ListOptions{Prefix: s.Prefix + prefix, Delimiter: "/"})
	if err != nil {
		return nil, err
	}
	var list []string
	for _, o := range all {
		if key := strings.TrimPrefix(o.Key, s.Prefix+prefix); key != "" {
			list = append(list, path.Base(key))
		}
	}
	sort.Strings(list)
	return list, nil
}

// Remove deletes an object.
func (s *Store) Remove(ctx context.Context, key string) error {
	bucket, err := s.opened(ctx)
	if err != nil || s.Delete != nil && s.Delete(ctx, bucket, s.Prefix+key) {
		return err
	}
	err = s.there(ctx, bucket, key, func() error { return bucket.Delete(ctx, s.Prefix+key) })
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// Settle has nothing to do: an object that was acknowledged is durable.
func (s *Store) Settle(context.Context, string) error { return nil }

// Tidy has nothing to do: a prefix is there only while an object has it.
func (s *Store) Tidy(context.Context, string) error { return nil }

// SweepParts ends uploads that a killed process left open. It gives the keys
// that they were to become. Where that may not be done, as few grant it, a
// lifecycle rule of the bucket's does it.
func (s *Store) SweepParts(ctx context.Context, prefix string, left func(key string, begun time.Time) bool) ([]string, error) {
	if s.Parts == nil {
		return nil, nil
	}
	bucket, err := s.opened(ctx)
	if err != nil {
		return nil, err
	}
	ended, err := s.Parts(ctx, bucket, s.Prefix+prefix, func(key string, begun time.Time) bool {
		return left(strings.TrimPrefix(key, s.Prefix), begun)
	})
	for i := range ended {
		ended[i] = strings.TrimPrefix(ended[i], s.Prefix)
	}
	if a, _ := s.Service.Answered(err); a.notBuilt() || a.Status == http.StatusForbidden {
		return ended, nil
	}
	return ended, s.Service.Explain(err)
}

// Close closes the bucket, if it was opened.
func (s *Store) Close() error {
	if b := s.bucket.Swap(nil); b != nil {
		return b.Close()
	}
	return nil
}

// Place is what a URL of an object storage says.
type Place struct {
	url       string // for messages
	Name      string // of the bucket
	insists   bool   // a listing tries for longer than the library does
	leastPart int64  // in bytes, as the parameter part_size asks for it
	Prefix    string // "" or "some/path/"
	Query     url.Values
}

// PlaceAt reads the options of a store.
func PlaceAt(o store.Options) Place {
	p := Place{url: o.Shown, Name: o.URL.Host, Prefix: strings.Trim(o.URL.Path, "/"), Query: o.URL.Query(), insists: o.Patient}
	mebibytes, _ := strconv.ParseInt(p.Take("part_size"), 10, 64) // repourl has checked it
	p.leastPart = mebibytes << 20
	if p.Prefix != "" {
		p.Prefix += "/"
	}
	return p
}

// Take reads a parameter that is seen to here, and takes it out.
func (p Place) Take(name string) string {
	value := p.Query.Get(name)
	p.Query.Del(name)
	return value
}

// Yes takes a parameter that is true or false.
func (p Place) Yes(name string, unset bool) bool {
	if value := p.Take(name); value != "" {
		return value == "true"
	}
	return unset
}

// LookAround is how long a new repository waits for the names beside it. They are there to name a
// mistake: a slow storage keeps no backup from being stored.
var LookAround = 10 * time.Second

// NamesAround are names at the top of the path by which layout.CheckTop knows a directory within a repository: that
// of a manifest, or those of backups, which begin with their year. Hardly anything else is in such a
// directory, so that the first of them are enough: a bucket may have millions of other objects there.
func (s *Store) NamesAround(ctx context.Context) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, LookAround)
	defer cancel()
	bucket, err := s.opened(ctx)
	if err != nil {
		return nil, err
	}
	begin := "2"
	if _, err := layout.ParseID(path.Base(s.Prefix)); err == nil {
		begin = layout.ManifestName
	}
	var names []string
	for page := blob.FirstPageToken; len(page) > 0 && len(names) == 0; { // a page may be empty, and not the last
		var list []*blob.ListObject
		list, page, err = bucket.ListPage(ctx, page, 1000, &blob.ListOptions{Prefix: s.Prefix + begin, Delimiter: "/", BeforeList: s.Before})
		if err != nil {
			return nil, err
		}
		for _, o := range list {
			names = append(names, path.Base(strings.TrimPrefix(o.Key, s.Prefix)))
		}
	}
	return names, nil
}
