package locks

import (
	"errors"
	"testing"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/world/effects/effectstest"
	"github.com/requeen/requeen/internal/world/effects/reach"
)

// TestALockSaysThatItIsAlone: a run that begins while no manager answers has the repositories'
// locks alone, and others must not take it for one that has the cluster's, too.
func TestALockSaysThatItIsAlone(t *testing.T) {
	declared, _, _ := effectstest.NewRepositoryWithBackups(t, 0)
	locker := &Locker{Reach: reach.New(declared), Nonce: "test"}
	for _, alone := range []bool{false, true} {
		if alone {
			if _, err := locker.LockCluster(t.Context(), ports.LockRequest{Cluster: "prod", Run: "sha256:x"}); !errors.Is(err, ports.ErrNoManager) {
				t.Fatal(err)
			}
		}
		lock, err := locker.Lock(t.Context(), "local", "sha256:x", 0)
		if err != nil {
			t.Fatal(err)
		}
		repo, err := locker.Reach.OpenRepository(t.Context(), "local")
		if err != nil {
			t.Fatal(err)
		}
		if held, err := repo.Lock().ReadLock(t.Context()); err != nil || held == nil || held.Cluster == alone {
			t.Errorf("alone %v: %+v, %v", alone, held, err)
		}
		if err := errors.Join(repo.Close(), lock.Release(t.Context())); err != nil {
			t.Error(err)
		}
	}
}
