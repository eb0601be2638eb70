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

// FakeTime is a fake clock that advances only when its Sleep function is called.
type FakeTime struct {
	Now     time.Time // the current time
	OnSleep func()    // called after each sleep, unless it is nil
}

// Clock returns a wait.Clock that reads and advances the fake time.
func (f *FakeTime) Clock() wait.Clock {
	return wait.Clock{
		Now: func() time.Time { return f.Now },
		Sleep: func(_ context.Context, d time.Duration) error {
			f.Now = f.Now.Add(d)
			if f.OnSleep != nil {
				f.OnSleep()
			}
			return nil
		},
	}
}

// RetentionStore wraps a Store to simulate a retention policy. It accepts new objects, but refuses to overwrite or remove
// them for a day.
type RetentionStore struct {
	store.Store
	Clock         wait.Clock
	RetainedUntil map[string]time.Time // the end of each object's retention period, by key
}

func (k *RetentionStore) checkNotRetained(ctx context.Context, key string) error {
	_, err := store.ReadAll(ctx, k.Store, key, 1<<20)
	if errors.Is(err, fs.ErrNotExist) || !k.Clock.Now().Before(k.RetainedUntil[key]) {
		return nil
	}
	return fmt.Errorf("a retention policy keeps %s: %w", key, store.ErrUnderRetention)
}

// Create starts an object that is retained for a day. It returns store.ErrUnderRetention if the key holds an object that is
// still retained.
func (k *RetentionStore) Create(ctx context.Context, key string) (store.Writer, error) {
	if err := k.checkNotRetained(ctx, key); err != nil {
		return nil, err
	}
	k.RetainedUntil[key] = k.Clock.Now().Add(24 * time.Hour)
	return k.Store.Create(ctx, key)
}

// CreateOnce creates an object if its key is free, and retains the new object for a day.
func (k *RetentionStore) CreateOnce(ctx context.Context, key string, data []byte) error {
	err := k.Store.CreateOnce(ctx, key, data)
	if err == nil {
		k.RetainedUntil[key] = k.Clock.Now().Add(24 * time.Hour)
	}
	return err
}

// Remove deletes an object, or returns store.ErrUnderRetention if the object is still retained.
func (k *RetentionStore) Remove(ctx context.Context, key string) error {
	if err := k.checkNotRetained(ctx, key); err != nil {
		return err
	}
	return k.Store.Remove(ctx, key)
}

// FakeS3Server is a fake S3 server that keeps its objects in memory.
type FakeS3Server struct {
	Mu            sync.Mutex
	Objects       map[string][]byte
	Parts         map[string][]byte
	beforeRequest func(*http.Request)
}

// SetBeforeRequest sets the function that is called before each request is handled. It is safe to call while the server
// runs.
func (s *FakeS3Server) SetBeforeRequest(before func(*http.Request)) {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	s.beforeRequest = before
}

// ServeHTTP handles S3's requests for listing, reading, writing and deleting objects, and for multipart uploads.
func (s *FakeS3Server) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	body, err := io.ReadAll(q.Body)
	s.Mu.Lock()
	before := s.beforeRequest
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
	data, exists := s.Objects[key]
	switch {
	case query.Get("list-type") != "":
		s.writeListing(w, query.Get("prefix"), query.Get("delimiter"))
	case query.Has("uploads"):
		fmt.Fprint(w, "<InitiateMultipartUploadResult><UploadId>one</UploadId></InitiateMultipartUploadResult>")
	case q.Method == http.MethodPut && query.Has("partNumber"):
		s.Parts[fmt.Sprintf("%05s", query.Get("partNumber"))] = body
		w.Header().Set("ETag", `"part"`)
	case q.Method == http.MethodPost:
		s.Objects[key] = s.concatenateParts()
		fmt.Fprint(w, "<CompleteMultipartUploadResult><ETag>whole</ETag></CompleteMultipartUploadResult>")
	case q.Method == http.MethodPut && exists && q.Header.Get("If-None-Match") != "":
		S3ErrorHandler(412, "PreconditionFailed")(w, q)
	case q.Method == http.MethodPut:
		s.Objects[key] = body
	case q.Method == http.MethodDelete:
		delete(s.Objects, key)
		w.WriteHeader(http.StatusNoContent)
	case !exists:
		S3ErrorHandler(404, "NoSuchKey")(w, q)
	default:
		http.ServeContent(w, q, "", time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC), bytes.NewReader(data))
	}
}

func (s *FakeS3Server) concatenateParts() (whole []byte) {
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

func (s *FakeS3Server) writeListing(w http.ResponseWriter, prefix, delimiter string) {
	fmt.Fprint(w, "<ListBucketResult><Name>bucket</Name>")
	isListed := map[string]bool{}
	for key, data := range s.Objects {
		rest, below := strings.CutPrefix(key, prefix)
		dir, _, deeper := strings.Cut(rest, "/")
		switch {
		case !below:
		case delimiter == "" || !deeper:
			fmt.Fprintf(w, "<Contents><Key>%s</Key><Size>%d</Size><LastModified>%s</LastModified></Contents>",
				key, len(data), time.Now().UTC().Format(time.RFC3339))
		case !isListed[dir]:
			isListed[dir] = true
			fmt.Fprintf(w, "<CommonPrefixes><Prefix>%s/</Prefix></CommonPrefixes>", prefix+dir)
		}
	}
	fmt.Fprint(w, "</ListBucketResult>")
}

// SetFakeS3Credentials sets dummy AWS credentials in the test's environment, and hides the machine's real AWS configuration.
func SetFakeS3Credentials(t *testing.T) {
	for name, value := range map[string]string{
		"AWS_ACCESS_KEY_ID": "AKIAEXAMPLE", "AWS_SECRET_ACCESS_KEY": "hush", "AWS_EC2_METADATA_DISABLED": "true",
		"AWS_CONFIG_FILE": "/dev/null", "AWS_SHARED_CREDENTIALS_FILE": "/dev/null",
		"AWS_PROFILE": "", "AWS_REGION": "", "AWS_CA_BUNDLE": "",
	} {
		t.Setenv(name, value)
	}
}

// S3ErrorHandler returns a handler that answers every request with the given HTTP status and S3 error code.
func S3ErrorHandler(status int, code string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/xml")
		w.WriteHeader(status)
		if code != "" {
			fmt.Fprintf(w, "<Error><Code>%s</Code><Message>as it is</Message></Error>", code)
		}
	}
}

// BreakingWriter is an http.ResponseWriter that breaks the connection after a given number of bytes.
type BreakingWriter struct {
	http.ResponseWriter
	BytesLeft int
}

// Write passes on the bytes that are still allowed, and aborts the handler if p holds more.
func (c *BreakingWriter) Write(p []byte) (int, error) {
	if len(p) <= c.BytesLeft {
		c.BytesLeft -= len(p)
		return c.ResponseWriter.Write(p)
	}
	_, _ = c.ResponseWriter.Write(p[:c.BytesLeft])
	c.ResponseWriter.(http.Flusher).Flush()
	panic(http.ErrAbortHandler)
}

// DropRequests returns a request hook that simulates an outage. Starting with the second request for which matches
// returns true, the hook drops the given number of requests of any kind.
func DropRequests(requests int, matches func(*http.Request) bool) func(*http.Request) {
	var mu sync.Mutex
	seen := 0
	return func(q *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		if matches(q) {
			seen++
		}
		if seen > 1 && requests > 0 {
			requests--
			panic(http.ErrAbortHandler)
		}
	}
}
