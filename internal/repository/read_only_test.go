package repository

import (
	"errors"
	"os"
	"syscall"
	"testing"

	"github.com/requeen/requeen/internal/repository/lock"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/state"
)

func mustOpen(t *testing.T, o Options) *Repository {
	t.Helper()
	r, err := Open(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Close() })
	return r
}

func TestACopyChangesNothingInTheRepository(t *testing.T) {
	ctx, root := t.Context(), t.TempDir()
	r := mustOpen(t, Options{URL: "file://" + root, Cluster: "prod", Plaintext: true, IsOfOriginal: true})
	_, lockErr := r.Lock().Acquire(ctx, lock.Options{Run: "refresh"})
	for name, err := range map[string]error{
		"lock": lockErr, "write test": r.TryStore(ctx), "probe": r.PutScheduleProbe(ctx, "state", "token"),
		"drill result": r.RecordDrill(ctx, "20260310T020000Z-0a1b2c", state.Drill{}),
		"removal":      r.store.Remove(ctx, "prod/anything"),
	} {
		if !errors.Is(err, syscall.EROFS) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if entries, err := os.ReadDir(root); err != nil || len(entries) > 0 {
		t.Errorf("the repository holds %v (%v)", entries, err)
	}
}

func TestACopyDoesNotSeeTheLockOfItsOriginal(t *testing.T) {
	ctx, o := t.Context(), Options{URL: "file://" + t.TempDir(), Cluster: "prod", Plaintext: true}
	held, err := mustOpen(t, o).Lock().Acquire(ctx, lock.Options{Run: "backup"})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = held.Release(ctx) }()
	o.IsOfOriginal = true
	if seen, err := mustOpen(t, o).Lock().ReadLock(ctx); seen != nil || err != nil {
		t.Errorf("the copy sees %+v (%v)", seen, err)
	}
}

func TestACopyGetsOnlyTheReadingInterfacesOfABucket(t *testing.T) {
	s := mustOpen(t, Options{URL: "s3://bucket?endpoint=http://127.0.0.1:1", Cluster: "prod", IsOfOriginal: true}).store
	_, canSign := store.As[store.URLSigner](s)
	_, isRemote := store.As[store.Remote](s)
	if !canSign || !isRemote {
		t.Errorf("signs download links: %v, is remote: %v", canSign, isRemote)
	}
	_, isDirect := store.As[store.DirectWritable](s)
	_, sweeps := store.As[store.UploadSweeper](s)
	_, uploads := store.As[store.ChecksumVerifier](s)
	_, probes := store.As[safetyProber](s)
	if isDirect || sweeps || uploads || probes {
		t.Errorf("direct access: %v, sweeps: %v, uploads: %v, probes: %v", isDirect, sweeps, uploads, probes)
	}
}
