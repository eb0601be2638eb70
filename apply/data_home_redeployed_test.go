package apply_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
)

// redeployed is a swarm in which db works on the node on.
type redeployed struct {
	ports.Data
	ports.Observer
	on *string
}

// ServiceResumed: the engine's client has found out of the spec before that m2 has the data, see TestADeploymentDuringABackupMovesNoHome.
func (r redeployed) ServiceResumed(ctx context.Context, s ports.Shape) (bool, string, error) {
	*r.on = "node2"
	return r.Data.ServiceResumed(ctx, s)
}

func (r redeployed) Observe(ctx context.Context) (*state.State, error) {
	st, err := r.Observer.Observe(ctx)
	if err != nil || st.Swarm == nil {
		return st, err
	}
	if s := st.Swarm.Service("db"); s != nil {
		s.Volumes, s.OwnVolumes = []string{"pgdata"}, []string{"pgdata"}
		if s.Replicas > 0 {
			s.RunsOn = []string{*r.on}
		}
	}
	return st, nil
}

// TestNobodyIsSentAwayFromHisData: a backup was cut with db at rest, and docker stack deploy has
// started it on m3, on an empty volume. requeen apply goes on, and db comes back to m2, of which the
// plan reads pgdata. Nothing says that its data are on m3.
func TestNobodyIsSentAwayFromHisData(t *testing.T) {
	w, p := runtest.WithData(nil)
	root, on := t.TempDir(), "node2"
	runtest.KillAfter(w, "StoreData")
	if _, _, killed := runtest.Start(w.Process(), runtest.Request(p, root)); !killed {
		t.Fatal("it was not cut")
	}
	w.Hook = nil
	w.Apps["db"].Scale, w.Apps["db"].Recorded, on = 3, "", "node3"
	ports := w.Process().Ports()
	r := redeployed{ports.Data, ports.Observer, &on}
	ports.Data, ports.Observer = r, applytest.ObserverFunc(r.Observe)
	_, err := apply.Start(t.Context(), ports, runtest.Request(p, root))
	var failed *apply.RunError
	if on != "node2" || errors.As(err, &failed) && strings.Contains(failed.Diag.Detail, "without its data") {
		t.Errorf("pgdata is read on m2, and db works there; the run ends with: %v", err)
	}
}
