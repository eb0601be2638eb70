package gcs

import (
	"bytes"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"gocloud.dev/blob/driver"

	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/store/object"
	"github.com/requeen/requeen/internal/repository/store/storetest"
)

func TestContract(t *testing.T) {
	storetest.Run(t, func(t *testing.T) store.Store { return atGoogle(t, nil) })
}

// Objects of every size around a part's come back as they were, also where the server takes less of
// a part than it was sent, and where requests are lost on the way.
func TestUploadsToGoogle(t *testing.T) {
	defer func(d time.Duration) { object.Pause = d }(object.Pause)
	object.Pause = time.Millisecond
	for _, size := range []int{0, 1, object.MinPartSize - 1, object.MinPartSize, object.MinPartSize + 1, 2 * object.MinPartSize, 2*object.MinPartSize + 12345} {
		var mu sync.Mutex
		requests := 0
		s := atGoogle(t, func(q *http.Request) {
			mu.Lock()
			defer mu.Unlock()
			if requests++; requests%3 == 0 && q.Method != http.MethodGet {
				panic(http.ErrAbortHandler)
			}
		})
		data := storetest.Content(3, size)
		if err := store.WriteAll(ctx, s, "prod/x", data); err != nil {
			t.Errorf("%d bytes: %v", size, err)
			continue
		}
		if got, err := store.ReadAll(ctx, s, "prod/x", int64(size)); err != nil || !bytes.Equal(got, data) {
			t.Errorf("of %d bytes %d came back: %v", size, len(got), err)
		}
	}
}

// An upload whose end is never told, since a server has lost what it had, is an error and no object.
func TestAnUploadThatGoogleLoses(t *testing.T) {
	parts := 0
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if q.URL.Path != "/part" {
			w.Header().Set("Location", "http://"+q.Host+"/part")
			return
		}
		if parts++; parts == 1 {
			w.Header().Set("Range", fmt.Sprintf("bytes=0-%d", object.MinPartSize-1))
		}
		w.WriteHeader(http.StatusPermanentRedirect)
	}))
	defer server.Close()
	t.Setenv("STORAGE_EMULATOR_HOST", server.URL)
	s := Open(storetest.At(t, "gs://bucket"))
	if err := store.WriteAll(ctx, s, "prod/x", storetest.Content(3, object.MinPartSize+10)); err == nil || !strings.Contains(err.Error(), "has 0 bytes") {
		t.Error(err)
	}
}

// Nothing that is no listing is taken for an empty bucket, and what went wrong is said in plain words.
func TestMisleadingGoogle(t *testing.T) {
	for name, c := range map[string]struct {
		answer http.HandlerFunc
		words  string
	}{
		"nothing":      {func(http.ResponseWriter, *http.Request) {}, "not an object listing"},
		"a page":       {func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "<html>Log in</html>") }, "not an object listing"},
		"another JSON": {func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "{}") }, "not an object listing"},
		"no bucket":    {func(w http.ResponseWriter, _ *http.Request) { googleSays(w, 404, "notFound") }, "there is no bucket bucket"},
		"no right":     {func(w http.ResponseWriter, _ *http.Request) { googleSays(w, 403, "forbidden") }, "access was denied"},
		"elsewhere": {func(w http.ResponseWriter, q *http.Request) {
			http.Redirect(w, q, "http://127.0.0.1:1/", http.StatusFound)
		}, "302"},
	} {
		server := httptest.NewServer(c.answer)
		t.Setenv("STORAGE_EMULATOR_HOST", server.URL)
		s := Open(storetest.At(t, "gs://bucket"))
		if found, err := s.List(ctx, "prod/"); err == nil || !strings.Contains(err.Error(), c.words) {
			t.Errorf("%s: %v, %v", name, found, err)
		}
		if _, err := s.Open(ctx, "prod/x"); c.words != "not an object listing" && (err == nil || errors.Is(err, fs.ErrNotExist)) {
			t.Errorf("%s: opened: %v", name, err)
		}
		server.Close()
	}
}

// A person's login, a service account's key, a federated identity and the machine's own account each
// give the token that a request carries. A login that is refused is said to be refused.
func TestLoginsAtGoogle(t *testing.T) {
	refuse := false
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		switch bucket := strings.HasPrefix(q.URL.Path, "/storage/"); {
		case bucket && q.Header.Get("Authorization") == "Bearer good":
			fmt.Fprint(w, `{"kind": "storage#objects"}`)
		case bucket:
			googleSays(w, http.StatusUnauthorized, "required")
		case refuse:
			w.WriteHeader(http.StatusBadRequest)
			fmt.Fprint(w, `{"error": "invalid_grant"}`)
		default: // whoever gives tokens
			fmt.Fprint(w, `{"access_token": "good", "issued_token_type": "urn:ietf:params:oauth:token-type:access_token", "token_type": "Bearer", "expires_in": 3600}`)
		}
	}))
	defer server.Close()
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	subject := filepath.Join(dir, "subject")
	if err := os.WriteFile(subject, []byte("another cloud's token"), 0o600); err != nil {
		t.Fatal(err)
	}
	logins := map[string]map[string]any{
		"a person": {"type": "authorized_user", "client_id": "c", "client_secret": "hush", "refresh_token": "r", "token_uri": server.URL},
		"a service account": {"type": "service_account", "client_email": "a@example.com", "token_uri": server.URL,
			"private_key": string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}))},
		"a federated identity": {"type": "external_account", "audience": "//iam.googleapis.com/x", "subject_token_type": "urn:ietf:params:oauth:token-type:jwt",
			"token_url": server.URL, "credential_source": map[string]string{"file": subject}},
		"the machine": nil,
	}
	t.Setenv("STORAGE_EMULATOR_HOST", "")
	t.Setenv("HOME", dir)
	t.Setenv("CLOUDSDK_CONFIG", "")
	t.Setenv("GCE_METADATA_HOST", strings.TrimPrefix(server.URL, "http://"))
	list := func() error {
		b, err := openGoogleBucket(ctx, "bucket")
		if err != nil {
			return err
		}
		b.server = server.URL
		_, err = b.ListPaged(ctx, &driver.ListOptions{})
		return object.Service{Login: credentialsHint, Answered: parseErrorResponse}.Explain(err)
	}
	for who, login := range logins {
		file := ""
		if login != nil {
			file = filepath.Join(dir, "login.json")
			text, err := json.Marshal(login)
			if err == nil {
				err = os.WriteFile(file, text, 0o600)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		t.Setenv("GOOGLE_APPLICATION_CREDENTIALS", file)
		if err := list(); err != nil {
			t.Errorf("%s: %v", who, err)
		}
		refuse = true
		if err := list(); login != nil && (err == nil || !strings.Contains(err.Error(), "the credentials were refused")) {
			t.Errorf("%s is refused: %v", who, err)
		}
		refuse = false
	}
}

// More roles would change nothing on a machine whose scopes only let it read.
func TestScopesAtGoogle(t *testing.T) {
	for message, remedy := range map[string]string{"Provided scope(s) are not authorized": "storage-rw", "a@example.com does not have storage.objects.create access": "the right to list"} {
		var said *repoerr.Trouble
		err := object.Service{Answered: parseErrorResponse}.Explain(&googleRefusal{object.Answer{Status: http.StatusForbidden, Code: "forbidden", Message: message}})
		if !errors.As(err, &said) || !strings.Contains(err.Error(), message) || !strings.Contains(said.Remedy, remedy) {
			t.Errorf("%+v", said)
		}
	}
}

// Google's listings tell until when a bucket's policy keeps an object, and its own one.
func TestKeptUntil(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, `{"kind": "storage#objects", "items": [{"name": "prod/a", "size": "1"},
			{"name": "prod/b", "size": "1", "retentionExpirationTime": "2026-04-01T00:00:00Z"},
			{"name": "prod/c", "size": "1", "retentionExpirationTime": "2026-04-01T00:00:00Z", "retention": {"mode": "Locked", "retainUntilTime": "2026-05-01T00:00:00Z"}}]}`)
	}))
	defer server.Close()
	t.Setenv("STORAGE_EMULATOR_HOST", strings.TrimPrefix(server.URL, "http://"))
	s := Open(storetest.At(t, "gs://bucket"))
	defer s.Close()
	list, err := s.List(ctx, "prod/")
	if err != nil || len(list) != 3 {
		t.Fatalf("%+v, %v", list, err)
	}
	for i, want := range []time.Time{{}, time.Date(2026, 4, 1, 0, 0, 0, 0, time.UTC), time.Date(2026, 5, 1, 0, 0, 0, 0, time.UTC)} {
		if !list[i].RetainedUntil.Equal(want) {
			t.Errorf("%s is kept until %s, want %s", list[i].Key, list[i].RetainedUntil, want)
		}
	}
}

// And at Google.
func TestALineToGoogleThatIsGoneForAMinute(t *testing.T) {
	if err := storeAtGoogle(t, storetest.DropRequests(3, func(q *http.Request) bool { return q.URL.Path == "/part" })); err != nil {
		t.Errorf("storing: %v", err)
	}
}

// A connection that has died without a word is given up only after as long as a line may be away. Its
// part is sent again all the same.
func TestAConnectionToGoogleThatDies(t *testing.T) {
	const silent = 500 * time.Millisecond
	var died sync.Once
	err := storeAtGoogle(t, func(q *http.Request) {
		if q.URL.Path == "/part" {
			died.Do(func() {
				time.Sleep(silent)
				panic(http.ErrAbortHandler)
			})
		}
	})
	if err != nil {
		t.Errorf("storing: %v", err)
	}
}

// storeAtGoogle stores an object of two parts at a server that answers as Google's; drop sees each
// request first.
func storeAtGoogle(t *testing.T, drop func(*http.Request)) error {
	t.Helper()
	whole := false
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		_, _ = io.Copy(io.Discard, q.Body)
		drop(q)
		switch {
		case q.URL.Path != "/part":
			w.Header().Set("Location", "http://"+q.Host+"/part")
		case strings.HasSuffix(q.Header.Get("Content-Range"), "/*"):
			w.Header().Set("Range", fmt.Sprintf("bytes=0-%d", object.MinPartSize-1))
			w.WriteHeader(http.StatusPermanentRedirect) // it waits for the next
		default:
			whole = true
			fmt.Fprint(w, "{}")
		}
	}))
	defer server.Close()
	t.Setenv("STORAGE_EMULATOR_HOST", strings.TrimPrefix(server.URL, "http://"))
	s := Open(storetest.At(t, "gs://bucket"))
	defer s.Close()
	err := store.WriteAll(ctx, s, "prod/x", storetest.Content(7, object.MinPartSize+1000))
	if err == nil && !whole {
		return errors.New("the object is not whole")
	}
	return err
}
