package operation

import (
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/state"
)

// TestTheLivingSwarmIsTheBackups: somebody has typed docker swarm init on a manager, and the configuration does
// not say which swarm is meant. The backup that is compared does.
func TestTheLivingSwarmIsTheBackups(t *testing.T) {
	for _, args := range [][]string{{"latest", live}, {live, "latest"}} {
		ids, specs, err := compared(args,
			func(string) (state.Backup, []state.Spec, error) {
				return state.Backup{ID: "b1", SwarmID: "ours"}, []state.Spec{{Name: "then"}}, nil
			},
			func(swarmID string) ([]state.Spec, error) { return []state.Spec{{Name: "now in " + swarmID}}, nil })
		if err != nil {
			t.Fatal(err)
		}
		backup, now := slices.Index(args, "latest"), slices.Index(args, live)
		if ids[backup] != "b1" || ids[now] != live || specs[backup][0].Name != "then" || specs[now][0].Name != "now in ours" {
			t.Errorf("%v: %v, %+v", args, ids, specs)
		}
	}
}
