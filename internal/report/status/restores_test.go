package status_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// TestServicesThatWaitAreToldBesideNodes: a database has no tasks since its restore was cut, and a
// manager is to come back, too.
func TestServicesThatWaitAreToldBesideNodes(t *testing.T) {
	r := judged(t, "grow-fenced", func(in *status.Input) {
		in.State.Swarm.Services = []state.ServiceScale{{ID: "s1", Name: "db_postgres", Mode: "replicated", Scale: "1",
			Waits: state.PendingRestore{ID: "20250310T025500Z-c0ffee", Backup: "b", Repository: "local", Sources: []string{"volume.pgdata"}}.Value()}}
	})
	if !slices.ContainsFunc(r.Findings, func(f status.Finding) bool {
		return f.Severity == status.NeedsHand && strings.Contains(f.Text, "A data restore was interrupted")
	}) {
		t.Errorf("%+v", r.Findings)
	}
}

func TestTheRefillOfAnEmptyHostIsNoInterruptedRestore(t *testing.T) {
	g := plantest.ReplacedWorker(func(st *state.State) {
		st.Repositories[0].Backups[0].Containers = []state.BackupContainer{plantest.HeldContainer("agent", "w1", nil)}
	})
	g.Config = strings.Replace(g.Config, "  swarm {", "  applications {}\n  swarm {", 1)
	in := plantest.Given(t, g)
	p, err := plan.Build(in)
	if err != nil || !slices.ContainsFunc(p.Steps, func(s document.Step) bool { return s.Kind == document.Resume }) {
		t.Fatalf("the plan has no step that looks like the end of a restore: %v", err)
	}
	r, err := status.Judge(status.Input{Config: in.Config, State: in.State, Now: in.Now, Thresholds: status.Defaults()})
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range r.Findings {
		if strings.Contains(f.Text, "interrupted") {
			t.Errorf("no restore has begun, but status says: %s", f.Text)
		}
	}
}

func TestTheDataOfALostContainerIsNotUnused(t *testing.T) {
	g := plantest.ReplacedWorker(func(st *state.State) {
		for i := range st.Hosts {
			st.Hosts[i].Storage = &state.Storage{}
		}
		b := plantest.WithFound(st, time.Hour, "volume.notes w1")
		b.Data[0].Containers = []string{"notes"}
		b.Containers = []state.BackupContainer{
			plantest.HeldContainer("notes", "w1", []state.DataMount{{Type: state.MountVolume, Source: "notes"}}),
		}
		plantest.Keep(st, b)
	})
	g.Config = strings.Replace(g.Config, "  swarm {", "  applications {}\n  swarm {", 1)
	in := plantest.Given(t, g)
	r, err := status.Judge(status.Input{Config: in.Config, State: in.State, Now: in.Now, Thresholds: status.Defaults()})
	if err != nil {
		t.Fatal(err)
	}
	if len(r.Applications.Unused) > 0 {
		t.Errorf("unused: %+v", r.Applications.Unused)
	}
}
