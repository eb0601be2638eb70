package restore_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
)

// TestWhatIsTrueForManyIsToldOnce: a swarm whose nodes have joined again without their labels and plugins lacks them for
// hundreds of services. A line for each would bury what else is to be known.
func TestWhatIsTrueForManyIsToldOnce(t *testing.T) {
	manager := plantest.HeldObject("node", "m1id", "m1", "role=manager")
	manager.Drivers = []string{"network overlay"}
	var held []state.Spec
	for i := range 100 {
		s := plantest.HeldObject("service", fmt.Sprintf("v%02d", i), fmt.Sprintf("web%02d", i), "mode=replicated", "replicas=1", "image=nginx:1@sha256:aa")
		s.Constraints, s.Drivers, s.Lost = []string{"node.labels.zone==a"}, []string{"volume rexray"}, []string{"swap limit"}
		key := plantest.HeldObject("secret", fmt.Sprintf("s%02d", i), fmt.Sprintf("key%02d", i))
		key.Drivers = []string{"secret vault"}
		held = append(held, s, key)
	}
	have := plantest.InLines(bringsOf(t, "missing", held, []state.Spec{manager}))
	for _, want := range []string{
		"web07 and 92 more will not start: no node meets their constraint node.labels.zone==a any more.",
		"No node has the volume driver rexray, which services web00,",
		"web07 and 92 more are restored without their swap limit: ",
		"key07 and 92 more get their values from the driver vault, which m1 does not have. While m1 leads the swarm, no task with one of these secrets starts.",
	} {
		if !strings.Contains(have, want) {
			t.Errorf("it does not say %q", want)
		}
	}
	if n := strings.Count(have, "\n"); n > 10 {
		t.Errorf("%d lines:\n%.2000s", n, have)
	}
}
