package backup_test

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/testing/plantest"
)

// TestContainersThatStayDown: without a docker program on the host nobody starts again what ran there
// outside the swarm, and the plan says so.
func TestContainersThatStayDown(t *testing.T) {
	for _, lacks := range []bool{false, true} {
		cfg, st := plantest.Literal(3, "state"), plantest.Observed(3)
		for i := range st.Hosts {
			st.Hosts[i].Engine.Containers, st.Hosts[i].Service.NoClient = 2, lacks
		}
		said := ""
		for _, h := range plantest.Build(t, cfg, st).Hazards {
			if h.Code == diag.TasksOnManager {
				said += h.Text + " " + h.Remedy
			}
		}
		if strings.Contains(said, "stay down") != lacks || strings.Contains(said, "unless-stopped") != lacks || said == "" {
			t.Errorf("no docker program: %v, and the plan says %q", lacks, said)
		}
	}
}
