package restic

import (
	"bytes"
	"context"
	"encoding/pem"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/store/file"
	"github.com/requeen/requeen/internal/repository/store/storetest"
	"github.com/requeen/requeen/internal/world/helper/packs"
)

// signingStore has links to a web server, and counts the bytes that are read from the store itself.
type signingStore struct {
	store.Store
	server *httptest.Server
	read   atomic.Int64
}

func (s *signingStore) SignedLink(_ context.Context, key string, _ time.Duration) (string, error) {
	return s.server.URL + "/" + key, nil
}

func (s *signingStore) TrustedCAs(context.Context) ([]byte, error) {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.server.Certificate().Raw}), nil
}

func (s *signingStore) OpenRange(ctx context.Context, key string, offset, length int64) (io.ReadCloser, int64, error) {
	s.read.Add(max(length, 0))
	return s.Store.OpenRange(ctx, key, offset, length)
}

// shortResponse ends the connection in the middle of an answer.
type shortResponse struct {
	http.ResponseWriter
	left int
}

func (s *shortResponse) Write(p []byte) (int, error) {
	if s.left -= len(p); s.left < 0 {
		panic(http.ErrAbortHandler)
	}
	return s.ResponseWriter.Write(p)
}

func TestAHostFetchesPacksByLinksOrElseFromRequeen(t *testing.T) {
	root, content := t.TempDir(), storetest.Content(1, 3<<20)
	s := &signingStore{Store: file.Open(storetest.At(t, "file://"+root))}
	r := Repository{Store: s, Prefix: "prod.restic/a/", Password: NewPassword()}
	if err := r.Create(t.Context()); err != nil {
		t.Fatal(err)
	}
	added, err := r.RunLocally(t.Context(), Access{MayAdd: true}, Command{Args: []string{"backup", "--stdin"}, Stdin: bytes.NewReader(content)})
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("RESTIC_PASSWORD", r.Password)
	files := http.FileServer(http.Dir(root))
	for name, storage := range map[string]http.HandlerFunc{
		"works":   files.ServeHTTP,
		"refuses": func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) },
		"ends early": func(w http.ResponseWriter, q *http.Request) {
			files.ServeHTTP(&shortResponse{w, 1 << 20}, q)
		},
		"ignores the range": func(w http.ResponseWriter, q *http.Request) {
			q.Header.Del("Range")
			files.ServeHTTP(w, q)
		},
	} {
		server, target := httptest.NewTLSServer(storage), t.TempDir()
		var counted atomic.Int64
		var said strings.Builder
		s.server = server
		s.read.Store(0)
		_, err := r.ServeToHost(t.Context(), Access{VisibleSnapshotIDs: added.SnapshotIDs, MayUsePresignedURLs: true, OnBytesRead: counted.Store}, func(ctx context.Context, _ string, conn io.ReadWriter) error {
			return packs.RunRestic(ctx, conn, nil, &said, "restic", "restore", "--no-lock", "--no-cache", "--target="+target, added.SnapshotIDs[0])
		})
		server.Close()
		if restored, _ := os.ReadFile(filepath.Join(target, "stdin")); err != nil || !bytes.Equal(restored, content) {
			t.Fatalf("the storage %s, and %d bytes are restored: %v: %s", name, len(restored), err, &said)
		}
		if hasPassedThrough := s.read.Load() > 1<<20; hasPassedThrough == (name == "works") || counted.Load() < int64(len(content)) {
			t.Errorf("the storage %s: %d bytes have passed through requeen, and the progress has counted %d", name, s.read.Load(), counted.Load())
		}
	}
}

func TestHostsGetOnlyTheCertificatesOfTheCABundle(t *testing.T) {
	_, r := openBucket(t, behaviour{})
	bundle := os.Getenv("AWS_CA_BUNDLE")
	certificate, err := os.ReadFile(bundle)
	key := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: []byte("key")})
	if err := errors.Join(err, os.WriteFile(bundle, append(key, certificate...), 0o600)); err != nil {
		t.Fatal(err)
	}
	answer := httptest.NewRecorder()
	(&server{Repository: r}).sendCACertificates(answer, httptest.NewRequest(http.MethodGet, packs.CACertificatesEndpoint, nil))
	if !bytes.Equal(answer.Body.Bytes(), certificate) {
		t.Errorf("the host gets %q", answer.Body)
	}
}
