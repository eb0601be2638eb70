//go:build slow

package host

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/world/host/hosttest"
)

// sharedDirectory is a store that restic reaches by a path.
type sharedDirectory struct {
	store.Store
	root string
}

func (s sharedDirectory) ResticSettings(_ context.Context, dir string) (map[string]string, error) {
	return map[string]string{store.ResticRepositoryEnv: s.root + "/" + dir}, nil
}

// newDirectHost returns a host that finds its repository under a name that a shell could take apart.
func newDirectHost(t *testing.T) resticHost {
	t.Helper()
	r := newResticHost(t)
	root := r.path(`a b\n$x*`)
	if err := os.Symlink(r.path("repo"), root); err != nil {
		t.Fatal(err)
	}
	r.repo.Store = sharedDirectory{r.repo.Store, root}
	return r
}

// directStream stores what a script writes in the helper's place.
func (r resticHost) directStream(ctx context.Context, script string) (restic.AddedData, error) {
	write(r.t, r.path("helper"), "#!/bin/sh\n"+script, 0o700)
	s := ResticStreamRequest{MachineID: "machine1", HelperPath: r.path("helper"), HelperRequest: []byte("the order"), FileNameInSnapshot: restic.StreamFileName}
	return r.repo.RunDirectBackup(ctx, func(ctx context.Context, password string, conn io.ReadWriter) error {
		return r.host.BackUpStream(ctx, s, ResticConnection{PasswordAndStorageSettings: password, Conn: conn})
	})
}

func TestAKilledDirectRunLeavesNothingInTheWay(t *testing.T) {
	r := newDirectHost(t)
	locks := func() []string {
		list, _ := filepath.Glob(r.path("repo/prod.restic/data/locks/" + strings.Repeat("?", 64)))
		return list
	}
	ctx, interrupt := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() {
		_, err := r.directStream(ctx, "exec sleep 600")
		ended <- err
	}()
	hosttest.Eventually(t, "restic's lock", func() bool { return len(locks()) > 0 })
	interrupt()
	if err := <-ended; err == nil {
		t.Error("an interrupted run has succeeded")
	}

	added, err := r.directStream(t.Context(), `cat; printf %s "$RESTIC_PASSWORD$RESTIC_REPOSITORY"`)
	if err != nil || len(added.SnapshotIDs) != 1 || added.Bytes == 0 || len(locks()) > 0 {
		t.Fatalf("%+v, with the locks %q: %v", added, locks(), err)
	}
	in := r.repo.OpenAsTar(t.Context(), added.SnapshotIDs[0], "", true, nil)
	defer func() { _ = in.Close() }()
	if got, err := io.ReadAll(in); string(got) != "the order\n" {
		t.Errorf("the helper has got %q: %v", got, err)
	}
}

func TestADirectRunNeedsItsStorage(t *testing.T) {
	r := newResticHost(t)
	if _, err := r.directStream(t.Context(), "cat"); err == nil || !strings.Contains(err.Error(), "can't write to the repository directly") {
		t.Errorf("a directory of requeen's machine: %v", err)
	}
	r.repo.Store = sharedDirectory{r.repo.Store, r.path("elsewhere")}
	if _, err := r.directStream(t.Context(), "cat"); !errors.Is(err, ErrGuard) || !strings.Contains(err.Error(), "has to reach the storage itself") {
		t.Errorf("a storage that the host does not reach: %v", err)
	}
}
