package status_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state"
)

// TestServicesThatWaitAreToldBesideNodes: a database has no tasks since its restore was cut, and a
// manager is to come back, too.
func TestServicesThatWaitAreToldBesideNodes(t *testing.T) {
	r := judged(t, "grow-fenced", func(in *status.Input) {
		in.State.Swarm.Services = []state.ServiceScale{{ID: "s1", Name: "db_postgres", Mode: "replicated", Scale: "1",
			Waits: state.PendingRestore{ID: "20250310T025500Z-c0ffee", Backup: "b", Repository: "local", Sources: []string{"volume.pgdata"}}.Value()}}
	})
	if !slices.ContainsFunc(r.Findings, func(f status.Finding) bool {
		return f.Severity == status.NeedsHand && strings.Contains(f.Text, "restore of their data was interrupted")
	}) {
		t.Errorf("%+v", r.Findings)
	}
}
