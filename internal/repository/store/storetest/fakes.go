package storetest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"sort"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/wait"
)

// FakeTime is a clock that goes on only when somebody sleeps; asleep runs then.
type FakeTime struct {
	At     time.Time
	Asleep func()
}

// Clock returns it as a clock.
func (f *FakeTime) Clock() wait.Clock {
	return wait.Clock{
		Now: func() time.Time { return f.At },
		Sleep: func(_ context.Context, d time.Duration) error {
			f.At = f.At.Add(d)
			if f.Asleep != nil {
				f.Asleep()
			}
			return nil
		},
	}
}

// Retaining is a storage with a retention policy: new objects are taken, and none is written
// over or removed before it is old enough.
type Retaining struct {
	store.Store
	Clock wait.Clock
	Until map[string]time.Time
}

func (k *Retaining) refusal(ctx context.Context, key string) error {
	if _, err := store.ReadAll(ctx, k.Store, key, 1<<20); errors.Is(err, fs.ErrNotExist) || !k.Clock.Now().Before(k.Until[key]) {
		return nil
	}
	return fmt.Errorf("a retention policy keeps %s: %w", key, store.ErrProtected)
}

// Create refuses to replace an object that is kept.
func (k *Retaining) Create(ctx context.Context, key string) (store.Writer, error) {
	if err := k.refusal(ctx, key); err != nil {
		return nil, err
	}
	k.Until[key] = k.Clock.Now().Add(24 * time.Hour)
	return k.Store.Create(ctx, key)
}

// CreateOnce keeps the new object for a day.
func (k *Retaining) CreateOnce(ctx context.Context, key string, data []byte) error {
	err := k.Store.CreateOnce(ctx, key, data)
	if err == nil {
		k.Until[key] = k.Clock.Now().Add(24 * time.Hour)
	}
	return err
}

// Remove refuses an object that is kept.
func (k *Retaining) Remove(ctx context.Context, key string) error {
	if err := k.refusal(ctx, key); err != nil {
		return err
	}
	return k.Store.Remove(ctx, key)
}

// S3Objects is a server that keeps what it is given; before is called first.
type S3Objects struct {
	Mu      sync.Mutex
	Objects map[string][]byte
	Parts   map[string][]byte
	before  func(*http.Request)
}

// First replaces Before while the server runs.
func (s *S3Objects) First(before func(*http.Request)) {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	s.before = before
}

// ServeHTTP answers as S3 does.
func (s *S3Objects) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	body, err := io.ReadAll(q.Body)
	s.Mu.Lock()
	before := s.before
	s.Mu.Unlock()
	if before != nil {
		before(q)
	}
	if err != nil {
		return
	}
	s.Mu.Lock()
	defer s.Mu.Unlock()
	key, query := strings.TrimPrefix(q.URL.Path, "/bucket/"), q.URL.Query()
	data, there := s.Objects[key]
	switch {
	case query.Get("list-type") != "":
		s.list(w, query.Get("prefix"), query.Get("delimiter"))
	case query.Has("uploads"):
		fmt.Fprint(w, "<InitiateMultipartUploadResult><UploadId>one</UploadId></InitiateMultipartUploadResult>")
	case q.Method == http.MethodPut && query.Has("partNumber"):
		s.Parts[fmt.Sprintf("%05s", query.Get("partNumber"))] = body
		w.Header().Set("ETag", `"part"`)
	case q.Method == http.MethodPost:
		s.Objects[key] = s.joined()
		fmt.Fprint(w, "<CompleteMultipartUploadResult><ETag>whole</ETag></CompleteMultipartUploadResult>")
	case q.Method == http.MethodPut && there && q.Header.Get("If-None-Match") != "":
		S3Refusal(412, "PreconditionFailed")(w, q)
	case q.Method == http.MethodPut:
		s.Objects[key] = body
	case q.Method == http.MethodDelete:
		delete(s.Objects, key)
		w.WriteHeader(http.StatusNoContent)
	case !there:
		S3Refusal(404, "NoSuchKey")(w, q)
	default:
		http.ServeContent(w, q, "", time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC), bytes.NewReader(data))
	}
}

func (s *S3Objects) joined() (whole []byte) {
	var numbers []string
	for n := range s.Parts {
		numbers = append(numbers, n)
	}
	sort.Strings(numbers)
	for _, n := range numbers {
		whole = append(whole, s.Parts[n]...)
	}
	return whole
}

func (s *S3Objects) list(w http.ResponseWriter, prefix, delimiter string) {
	fmt.Fprint(w, "<ListBucketResult><Name>bucket</Name>")
	told := map[string]bool{}
	for key, data := range s.Objects {
		rest, below := strings.CutPrefix(key, prefix)
		dir, _, deeper := strings.Cut(rest, "/")
		switch {
		case !below:
		case delimiter == "" || !deeper:
			fmt.Fprintf(w, "<Contents><Key>%s</Key><Size>%d</Size><LastModified>%s</LastModified></Contents>", key, len(data), time.Now().UTC().Format(time.RFC3339))
		case !told[dir]:
			told[dir] = true
			fmt.Fprintf(w, "<CommonPrefixes><Prefix>%s/</Prefix></CommonPrefixes>", prefix+dir)
		}
	}
	fmt.Fprint(w, "</ListBucketResult>")
}

// S3Credentials sets credentials for a test's own server, and hides the machine's.
func S3Credentials(t *testing.T) {
	for name, value := range map[string]string{
		"AWS_ACCESS_KEY_ID": "AKIAEXAMPLE", "AWS_SECRET_ACCESS_KEY": "hush", "AWS_EC2_METADATA_DISABLED": "true",
		"AWS_CONFIG_FILE": "/dev/null", "AWS_SHARED_CREDENTIALS_FILE": "/dev/null", "AWS_PROFILE": "", "AWS_REGION": "", "AWS_CA_BUNDLE": "",
	} {
		t.Setenv(name, value)
	}
}

// S3Refusal returns a server that answers every request with an error of S3.
func S3Refusal(status int, code string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/xml")
		w.WriteHeader(status)
		if code != "" {
			fmt.Fprintf(w, "<Error><Code>%s</Code><Message>as it is</Message></Error>", code)
		}
	}
}

// BreakingWriter breaks the connection after some bytes.
type BreakingWriter struct {
	http.ResponseWriter
	Left int
}

// Write aborts the handler once Left bytes are written.
func (c *BreakingWriter) Write(p []byte) (int, error) {
	if len(p) <= c.Left {
		c.Left -= len(p)
		return c.ResponseWriter.Write(p)
	}
	_, _ = c.ResponseWriter.Write(p[:c.Left])
	c.ResponseWriter.(http.Flusher).Flush()
	panic(http.ErrAbortHandler)
}

// Away makes a server drop so many requests, from the second of a kind on.
func Away(requests int, kind func(*http.Request) bool) func(*http.Request) {
	var mu sync.Mutex
	seen := 0
	return func(q *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		if kind(q) {
			seen++
		}
		if seen > 1 && requests > 0 {
			requests--
			panic(http.ErrAbortHandler)
		}
	}
}
