package backup

import (
	"testing"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/effectstest"
)

// A backup that somebody pins while others are removed stays.
func TestPinnedMeanwhile(t *testing.T) {
	declared, _, ids := effectstest.NewRepositoryWithBackups(t, 2)
	room := newEffects(declared)
	repo, err := repository.Open(t.Context(), room.Reach.Repositories["local"])
	if err != nil {
		t.Fatal(err)
	}
	defer repo.Close()
	if err := repo.Pin(t.Context(), ids[0], state.Pin{}); err != nil {
		t.Fatal(err)
	}
	q := ports.Removal{Repository: "local", ID: ids[0], Backup: "state", SwarmID: "swarm1", Keeps: ids[1]}
	if removed, err := room.Remove(t.Context(), q); removed || err != nil {
		t.Errorf("%v, %v", removed, err)
	}
	if _, err := repo.GetBackup(t.Context(), ids[0]); err != nil {
		t.Error(err)
	}
}
