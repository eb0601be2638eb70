package restic

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/store/file"
	"github.com/requeen/requeen/internal/repository/store/storetest"
	"github.com/requeen/requeen/internal/world/helper/packs"
)

// slowPacksStore holds back the packs until it is released, and records the order in which files appear.
type slowPacksStore struct {
	store.Store
	release      chan struct{}
	damagesPacks bool

	mu   sync.Mutex
	dirs []string
}

type hookedWriter struct {
	store.Writer
	beforeCommit func()
}

func (w hookedWriter) Commit() error {
	w.beforeCommit()
	return w.Writer.Commit()
}

func (s *slowPacksStore) Create(ctx context.Context, key string) (store.Writer, error) {
	w, err := s.Store.Create(ctx, key)
	return hookedWriter{w, func() {
		dir := strings.Split(key, "/")[2]
		if dir == dataDir {
			if <-s.release; s.damagesPacks {
				_, _ = w.Write([]byte("more"))
			}
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		s.dirs = append(s.dirs, dir)
	}}, err
}

func newLocalRepository(t *testing.T) Repository {
	r := Repository{Store: file.Open(storetest.At(t, "file://"+t.TempDir())), Prefix: "prod.restic/a/", Password: NewPassword()}
	if err := r.Create(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Setenv("RESTIC_PASSWORD", r.Password)
	return r
}

// backUpOnHost has restic store a stream through the host's proxy, and returns the requests that reach requeen.
func backUpOnHost(ctx context.Context, r Repository, a Access, content []byte) (added AddedData, requests []string, err error) {
	var mu sync.Mutex
	added, err = r.withServer(ctx, a, func(ctx context.Context, s *server) error {
		near, far := net.Pipe()
		defer func() { _ = far.Close() }()
		web := &http.Server{Protocols: new(http.Protocols), ErrorLog: discardLogger}
		web.Handler = http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
			mu.Lock()
			requests = append(requests, q.Method+" /"+strings.Split(q.URL.Path, "/")[1])
			mu.Unlock()
			s.ServeHTTP(w, q)
		})
		web.Protocols.SetUnencryptedHTTP2(true)
		go func() { _ = web.Serve(&singleConnListener{newBatchedConn(near)}) }()
		return packs.RunRestic(ctx, far, bytes.NewReader(content), io.Discard, "restic", "backup", "--no-cache", "--stdin")
	})
	return added, requests, err
}

func TestASmallBackupTakesTwoRequestsAndWaitsForNoUpload(t *testing.T) {
	stored := newLocalRepository(t)
	slow := &slowPacksStore{Store: stored.Store, release: make(chan struct{})}
	r := stored
	r.Store, r.Uploads = slow, NewUploadQueue(t.Context())
	var snapshots []string
	for _, content := range []string{"first", "second"} { // The second restic reads the queued index.
		added, requests, err := backUpOnHost(t.Context(), r, Access{MayAdd: true}, []byte(content))
		if err != nil || !slices.Equal(requests, []string{"GET /opening", "POST /uploads"}) {
			t.Errorf("%v: %v", requests, err)
		}
		snapshots = append(snapshots, added.SnapshotIDs...)
	}
	if len(slow.dirs) > 0 {
		t.Errorf("before any pack the storage has got %v", slow.dirs)
	}
	close(slow.release)
	if err := r.Uploads.Flush(); err != nil || len(snapshots) != 2 {
		t.Fatal(snapshots, err)
	}
	if slices.Index(slow.dirs, snapshotsDir) < slices.Index(slow.dirs, indexDir) {
		t.Errorf("the order is %v", slow.dirs)
	}
	var restored strings.Builder
	err := errors.Join(stored.RunStructureCheck(t.Context(), snapshots), stored.runResticDump(t.Context(), snapshots[1], "/stdin", nil, &restored))
	if err != nil || restored.String() != "second" {
		t.Errorf("%q: %v", &restored, err)
	}
}

func TestNoIndexIsStoredAfterABadPack(t *testing.T) {
	r := newLocalRepository(t)
	bad := &slowPacksStore{Store: r.Store, release: make(chan struct{}), damagesPacks: true}
	r.Store, r.Uploads = bad, NewUploadQueue(t.Context())
	_, _, err := backUpOnHost(t.Context(), r, Access{MayAdd: true}, []byte("content"))
	close(bad.release)
	if err != nil || !errors.Is(r.Uploads.AwaitWritten(), ErrDamaged) || !errors.Is(r.Uploads.Flush(), ErrDamaged) {
		t.Fatalf("%v, %v", err, r.Uploads.Flush())
	}
	if _, _, err := backUpOnHost(t.Context(), r, Access{MayAdd: true}, []byte("more")); !errors.Is(err, ErrDamaged) {
		t.Errorf("the next restic ends with %v", err)
	}
	if slices.Contains(bad.dirs, indexDir) || slices.Contains(bad.dirs, snapshotsDir) {
		t.Errorf("stored: %v", bad.dirs)
	}
}

func TestLargePacksPassTheProxyAndTheQueue(t *testing.T) {
	r, content := newLocalRepository(t), storetest.Content(1, 3*packs.MaxHeldBytes)
	r.Uploads = NewUploadQueue(t.Context())
	added, requests, err := backUpOnHost(t.Context(), r, Access{MayAdd: true}, content)
	if err = errors.Join(err, r.Uploads.Flush()); err != nil || !slices.Contains(requests, "POST /data") {
		t.Fatal(requests, err)
	}
	var restored bytes.Buffer
	r.Uploads = nil
	if err := r.runResticDump(t.Context(), added.SnapshotIDs[0], "/stdin", nil, &restored); err != nil || !bytes.Equal(restored.Bytes(), content) {
		t.Errorf("%d bytes: %v", restored.Len(), err)
	}
}

func TestUploadsAndTheOpeningKeepAHostsPermissions(t *testing.T) {
	r := newLocalRepository(t)
	if _, _, err := backUpOnHost(t.Context(), r, Access{}, []byte("content")); err == nil || !strings.Contains(err.Error(), "may not POST") {
		t.Errorf("a reader adds files: %v", err)
	}
	for _, name := range []string{"/config", "/keys/" + digest("key"), "/locks/" + digest("key"), "/data/", "/index/" + digest("other")} {
		var body strings.Builder
		if err := gob.NewEncoder(&body).Encode([]packs.Upload{{Path: name, Content: []byte("key")}}); err != nil {
			t.Fatal(err)
		}
		r.Uploads = NewUploadQueue(t.Context())
		if _, err := ask(t.Context(), r, Access{MayAdd: true}, http.MethodPost, packs.UploadsEndpoint[1:], body.String()); err == nil || strings.Contains(err.Error(), "404") {
			t.Errorf("%s is stored", name)
		}
	}
	r.Uploads = nil
	added, _, err := backUpOnHost(t.Context(), r, Access{MayAdd: true}, []byte("content"))
	if err != nil {
		t.Fatal(err)
	}
	for _, visible := range [][]string{nil, added.SnapshotIDs} {
		answer, err := ask(t.Context(), r, Access{VisibleSnapshotIDs: visible}, http.MethodGet, packs.OpeningEndpoint[1:], "")
		if isShown := strings.Contains(answer, added.SnapshotIDs[0]); err != nil || isShown != (visible != nil) {
			t.Errorf("with access to %v, the snapshot is shown: %t: %v", visible, isShown, err)
		}
	}
}
