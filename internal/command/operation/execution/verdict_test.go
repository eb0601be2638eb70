package execution

import (
	"slices"
	"testing"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/command/operation/assessment"
	"github.com/requeen/requeen/internal/command/operation/observation"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plancase"
	"github.com/requeen/requeen/internal/testing/workspacetest"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

func TestAQuickBackupFailsForItsDataOnAnUndeclaredNode(t *testing.T) {
	cfg, st := plancase.Load(t, "fresh")
	st.Swarm.Applications = []state.Application{{Name: "shop_db", Stack: "shop", Mode: state.ModeReplicated, Replicas: 1,
		Mounts: []state.DataMount{{Type: state.MountVolume, Source: "shop_data"}}, Tasks: []state.PlannedTask{{Slot: 1, NodeID: st.Host("w1").NodeID(), Running: true}}}}
	st.Hosts = slices.DeleteFunc(st.Hosts, func(h state.Host) bool { return h.Name == "w1" })
	for i := range st.Hosts {
		st.Hosts[i].Storage = &state.Storage{}
	}
	cfg.Nodes = slices.DeleteFunc(cfg.Nodes, func(n schema.Node) bool { return n.Name == "w1" })
	cfg.Backups[0].Applications = &schema.Applications{Images: schema.ImagesNone}
	s := workspacetest.With(t, cfg)
	prior := PriorProgress{Basis: planning.Basis{Known: observation.WithInventory(s, st)}}
	a := NewExecutor(planning.NewPlanner(s), assessment.NewAssessor(s)).newActiveRun(prior, Job{EncodedPlan: planning.EncodedPlan{Plan: &document.Plan{}}})
	for only, want := range map[string]int{"application.shop": 1, "application.blog": 0} {
		quick := state.Backup{ID: "quick", Kind: state.KindQuick, Backup: cfg.Backups[0].Name, Only: []string{only}}
		if texts := a.describeBackupGaps(t.Context(), apply.Result{Backups: []state.Backup{quick}}); len(texts) != want {
			t.Errorf("%s: %q", only, texts)
		}
	}
}
