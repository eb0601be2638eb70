package wal

import (
	"context"
	"io"
	"os"
	"path"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/store/file"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/walchain"
)

// In these tests batch n holds the segment n, and ends at minute n.
const testDatabase, testSegmentBytes = "db", 1 << 20

func minute(n int) time.Time { return time.Date(2027, 1, 4, 0, n, 0, 0, time.UTC) }

var testBase = walchain.Base{Backup: "base", WALBase: state.WALBase{Timeline: 1, End: testSegmentBytes, EndedAt: minute(0)}}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

type testRepository struct {
	*repository.Repository
	t       *testing.T
	dir     string
	storage *failingStorage
}

// newRepository returns a repository with the batches 1 to count.
func newRepository(t *testing.T, name string, count int) testRepository {
	dir := filepath.Join(t.TempDir(), name)
	storage := &failingStorage{}
	repo, err := repository.Open(t.Context(), repository.Options{Name: name, URL: "file://" + dir, Cluster: "shop", Plaintext: true,
		OpenStore: func(o store.Options) store.Store {
			storage.Store = file.Open(o)
			return storage
		}})
	must(t, err)
	t.Cleanup(func() { must(t, repo.Close()) })
	stream := state.WALStream{Database: testDatabase, ID: "20270104T000000Z-aaaaaa", Timeline: 1, SegmentBytes: testSegmentBytes}
	for n := 1; n <= count; n++ {
		b := state.WALBatch{Start: state.LSN(n) * testSegmentBytes, End: state.LSN(n+1) * testSegmentBytes, Until: minute(n)}
		stored, err := repo.WAL().PutArchive(t.Context(), &stream, b, strings.NewReader("segments"))
		must(t, err)
		must(t, repo.WAL().Commit(t.Context(), repository.WALManifest{Stream: stream, Batch: b, Archive: &stored}))
	}
	return testRepository{repo, t, dir, storage}
}

// file returns the path of a batch's file with an extension.
func (r testRepository) file(n int, extension string) string {
	r.t.Helper()
	files, err := filepath.Glob(filepath.Join(r.dir, "shop.wal", testDatabase, "*", "*-"+minute(n).Format(state.IDTime)+"*"+extension))
	if err != nil || len(files) != 1 {
		r.t.Fatalf("batch %d has the files %v: %v", n, files, err)
	}
	return files[0]
}

// flip damages a batch's file with an extension, or repairs it if it was damaged that way.
func (r testRepository) flip(n int, extension string) {
	r.t.Helper()
	content, err := os.ReadFile(r.file(n, extension))
	must(r.t, err)
	content[0] ^= 1
	must(r.t, os.WriteFile(r.file(n, extension), content, 0o600))
}

// failReadsOf makes the storage fail to return a batch's archive, until repair is called.
func (r testRepository) failReadsOf(n int) (repair func()) {
	r.storage.failing = filepath.Base(r.file(n, ".zst"))
	return func() { r.storage.failing = "" }
}

// failingStorage fails to open the files with one name.
type failingStorage struct {
	store.Store
	failing string
}

func (s *failingStorage) Open(ctx context.Context, key string) (io.ReadCloser, error) {
	if path.Base(key) == s.failing {
		return nil, syscall.EIO
	}
	return s.Store.Open(ctx, key)
}

// readAll reads the WAL after testBase, and returns the minute that it reaches.
func readAll(t *testing.T, repositories ...*repository.Repository) (int, error) {
	replay, err := FindReplay(t.Context(), testDatabase, testBase, time.Time{}, repositories...)
	if err != nil {
		return 0, err
	}
	return replay.Until().Minute(), replay.VerifyDigests(t.Context())
}

func expectReach(t *testing.T, want int, repositories ...*repository.Repository) {
	t.Helper()
	if got, err := readAll(t, repositories...); got != want || err != nil {
		t.Errorf("the WAL reaches minute %d, want %d: %v", got, want, err)
	}
}
