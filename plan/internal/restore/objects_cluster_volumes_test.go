package restore_test

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
)

func TestRemovedClusterVolumeIsNamed(t *testing.T) {
	volume := plantest.HeldObject(state.KindClusterVolume, "c1", "pg", "group=stores")
	for _, source := range []string{"pg", "group:stores"} {
		db := plantest.HeldObject("service", "v1", "db", "mode=replicated", "replicas=1", "image=db:1@sha256:aa")
		db.ClusterVolumes = []string{source}
		held, warning := []state.Spec{volume, db}, "db will not start: the swarm no longer has the cluster volume "+source
		if have := plantest.InLines(bringsOf(t, "missing", held, nil)); !strings.Contains(have, warning) {
			t.Errorf("it is gone:\n%s", have)
		}
		if have := plantest.InLines(bringsOf(t, "missing", held, []state.Spec{volume})); strings.Contains(have, warning) {
			t.Errorf("it is there:\n%s", have)
		}
	}
}
