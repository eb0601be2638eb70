package repository

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/lock"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store/object"
	"github.com/requeen/requeen/internal/repository/store/storetest"
)

// s3Server gives a repository at an S3 server whose answers are the test's.
func s3Server(t *testing.T, answer http.HandlerFunc) *Repository {
	t.Helper()
	server := httptest.NewServer(answer)
	t.Cleanup(func() { server.CloseClientConnections(); server.Close() })
	return s3At(t, server.URL)
}

func s3At(t *testing.T, endpoint string) *Repository {
	t.Helper()
	storetest.SetFakeS3Credentials(t)
	r, err := Open(ctx, Options{Name: "offsite", URL: "s3://bucket/place?endpoint=" + endpoint, Cluster: "prod", Plaintext: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.Close() })
	return r
}

// Whatever a server answers that is no listing: it is not taken for a
// repository without backups, an object that is not there, or no lock.
func TestMisleadingServers(t *testing.T) {
	for name, c := range map[string]struct {
		answer http.HandlerFunc
		words  []string
	}{
		"nothing, and well":  {func(http.ResponseWriter, *http.Request) {}, []string{"not an object listing"}},
		"a page":             {func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "<html><body>Log in</body></html>") }, []string{"not an object listing"}},
		"not found":          {storetest.S3ErrorHandler(404, ""), []string{"bucket bucket", "404"}},
		"no bucket":          {storetest.S3ErrorHandler(404, "NoSuchBucket"), []string{"there is no bucket bucket", "create it"}},
		"no key, no listing": {storetest.S3ErrorHandler(404, "NoSuchKey"), []string{"NoSuchKey"}},
		"wrong key":          {storetest.S3ErrorHandler(403, "SignatureDoesNotMatch"), []string{"the credentials were refused", "AWS_ACCESS_KEY_ID"}},
		"unknown key":        {storetest.S3ErrorHandler(403, "InvalidAccessKeyId"), []string{"the credentials were refused"}},
		"no right":           {storetest.S3ErrorHandler(403, "AccessDenied"), []string{"access was denied", "list, read, write and remove"}},
		"another region":     {storetest.S3ErrorHandler(301, "PermanentRedirect"), []string{"another region", "?region="}},
		"a wrong clock":      {storetest.S3ErrorHandler(403, "RequestTimeTooSkewed"), []string{"set this machine's clock", "as it is"}},
		"no word":            {storetest.S3ErrorHandler(400, ""), []string{"the server answered 400"}},
		"a strange word":     {storetest.S3ErrorHandler(400, "Strange"), []string{"400 Strange: as it is"}},
		"repeated credentials": {func(w http.ResponseWriter, q *http.Request) {
			w.WriteHeader(http.StatusForbidden)
			fmt.Fprintf(w, "<Error><Code>InvalidAccessKeyId</Code><Message>Not valid: %s</Message></Error>", q.Header.Get("Authorization"))
		}, []string{"Not valid: ", "Credential=(sensitive)/", "Signature=(sensitive)"}},
		"a cap": {func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusForbidden)
			fmt.Fprint(w, "<Error><Code>AccessDenied</Code><Message>Transaction cap exceeded</Message></Error>")
		}, []string{"Transaction cap exceeded", "the account's cap"}},
		"a wrong key at Garage": {func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusForbidden)
			_, _ = fmt.Fprint(w, "<Error><Code>AccessDenied</Code><Message>Forbidden: Invalid signature</Message></Error>")
		}, []string{"Invalid signature", "the credentials were refused"}},
	} {
		t.Run(name, func(t *testing.T) {
			r := s3Server(t, c.answer)
			list, err := r.List(ctx)
			if !errors.Is(err, repoerr.ErrUnavailable) || len(list) > 0 {
				t.Fatalf("listed: %v, %v", list, err)
			}
			for _, words := range append(c.words, "s3://bucket/place") {
				if !strings.Contains(err.Error(), words) {
					t.Errorf("it does not say %q: %v", words, err)
				}
			}
			if strings.Contains(err.Error(), "hush") || strings.Contains(err.Error(), "operation error") {
				t.Error(err)
			}
			if lock, err := r.Lock().ReadLock(ctx); err == nil {
				t.Errorf("the lock: %v", lock)
			}
			if name == "nothing, and well" || name == "a page" {
				return // for an object, that is its content: its digest tells
			}
			if _, err := r.store.Open(ctx, "prod/x"); err == nil || errors.Is(err, fs.ErrNotExist) {
				t.Errorf("opened: %v", err)
			}
			if err := r.store.Remove(ctx, "prod/x"); err == nil {
				t.Error("removed")
			}
		})
	}
}

// A server that is not there, and one that says nothing, are told from one
// without backups, and soon.
func TestUnreachableServers(t *testing.T) {
	defer func(d time.Duration) { object.StallAfter = d }(object.StallAfter)
	object.StallAfter = 100 * time.Millisecond
	ended := make(chan struct{})
	silent := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		select {
		case <-ended:
		case <-r.Context().Done():
		}
	}))
	defer silent.Close()
	defer close(ended)
	gone := httptest.NewServer(nil)
	gone.Close()
	for words, endpoint := range map[string]string{"the server did not respond": silent.URL, "connection refused": gone.URL} {
		r := s3At(t, endpoint)
		if list, err := r.List(ctx); !errors.Is(err, repoerr.ErrUnavailable) || !strings.Contains(err.Error(), words) {
			t.Errorf("%s: %v, %v", words, list, err)
		}
	}
}

// A server that does not know conditional writes, or refuses them, is no place for a
// lock, and says so in requeen's words and as an error of its own kind.
func TestNoConditionalWrites(t *testing.T) {
	for name, answer := range map[string]http.HandlerFunc{
		"does not know them": storetest.S3ErrorHandler(501, "NotImplemented"),
		"refuses them": func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(400)
			fmt.Fprint(w, "<Error><Code>InvalidArgument</Code><Message>If-None-Match is not supported on PUT</Message></Error>")
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := s3Server(t, func(w http.ResponseWriter, q *http.Request) {
				switch {
				case q.Header.Get("If-None-Match") != "":
					answer(w, q)
				case q.Method == http.MethodHead, q.URL.Query().Get("list-type") == "":
					storetest.S3ErrorHandler(404, "NoSuchKey")(w, q)
				default:
					fmt.Fprint(w, "<ListBucketResult><Name>bucket</Name><KeyCount>0</KeyCount></ListBucketResult>")
				}
			})
			_, err := r.Lock().Acquire(ctx, lock.Options{Run: "one"})
			if !errors.Is(err, repoerr.ErrNoConditionalWrites) || !errors.Is(err, repoerr.ErrLockUntrusted) || !strings.Contains(err.Error(), "conditional") || !strings.Contains(err.Error(), "once a manager answers") {
				t.Error(err)
			}
		})
	}
}

// Credentials that are nowhere are said to be missing, and where to put them.
func TestNoCredentials(t *testing.T) {
	r := s3At(t, "http://127.0.0.1:1")
	t.Setenv("AWS_ACCESS_KEY_ID", "")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "")
	if _, err := r.List(ctx); err == nil || !strings.Contains(err.Error(), "no credentials were found") {
		t.Error(err)
	}
	t.Setenv("GOOGLE_APPLICATION_CREDENTIALS", "/nonexistent")
	t.Setenv("AZURE_STORAGE_ACCOUNT", "")
	for url, words := range map[string]string{
		"gs://bucket":        "GOOGLE_APPLICATION_CREDENTIALS",
		"azblob://container": "?storage_account=",
	} {
		r, err := Open(ctx, Options{URL: url, Cluster: "prod", Plaintext: true})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := r.List(context.Background()); !errors.Is(err, repoerr.ErrUnavailable) || !strings.Contains(err.Error(), words) {
			t.Errorf("%s: %v", url, err)
		}
	}
}

// Credentials may be good for what is one cluster's alone: that is enough for all that is
// tried before a run.
func TestCredentialsOfOneCluster(t *testing.T) {
	r := s3Server(t, func(w http.ResponseWriter, q *http.Request) {
		switch own := strings.Contains(q.URL.Path, "/prod/") || strings.Contains(q.URL.Query().Get("prefix"), "prod/"); {
		case !own:
			storetest.S3ErrorHandler(403, "AccessDenied")(w, q)
		case q.Method == http.MethodGet:
			fmt.Fprint(w, "<ListBucketResult><Name>bucket</Name><KeyCount>0</KeyCount></ListBucketResult>")
		}
	})
	if err := r.TryStore(ctx); err != nil {
		t.Error(err)
	}
	if lacking, err := r.Lock().NoConditionalWrites(ctx); !lacking || err != nil {
		t.Errorf("a server that ignores the condition: %v, %v", lacking, err)
	}
}

// TestTheLibraryIsSilent where it finds no credentials: the screen is for requeen's own error. The machine's own
// service for them is one of this test, which knows no tokens.
func TestTheLibraryIsSilent(t *testing.T) {
	machine := httptest.NewServer(http.NotFoundHandler())
	defer machine.Close()
	screen, err := os.Create(filepath.Join(t.TempDir(), "stderr"))
	if err != nil {
		t.Fatal(err)
	}
	defer screen.Close()
	was := os.Stderr
	os.Stderr = screen
	defer func() { os.Stderr = was }()
	r := s3At(t, machine.URL)
	t.Setenv("AWS_ACCESS_KEY_ID", "")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "false")
	t.Setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", machine.URL)
	if _, err := r.List(ctx); err == nil || !strings.Contains(err.Error(), "no credentials were found") {
		t.Error(err)
	}
	if said, err := os.ReadFile(screen.Name()); err != nil || len(said) > 0 {
		t.Errorf("on the screen: %s %v", said, err)
	}
}
