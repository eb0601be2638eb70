package view_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/planfile"
)

// panelPlan returns a plan for a lab with twenty applications in Dokploy's layout.
func panelPlan(t *testing.T, name string) *plan.Plan {
	t.Helper()
	p, _, err := planfile.Read(filepath.Join("testdata", "plan", "panel-"+name+".json"))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestPlansUnderAPanel(t *testing.T) {
	for name, most := range map[string]int{"rollback": 52, "recovery": 61} {
		p := panelPlan(t, name)
		p.Hazards = append(p.Hazards, plan.Hazard{Code: diag.IdentityOnNode, Text: "The identity is here."})
		text := planText(view.Screen{Width: 80}, p)
		fits(t, name, text, 80)
		golden(t, filepath.Join("testdata", "plan", "panel-"+name+"-80.txt"), text)
		if n := strings.Count(text, "\n"); n > most || strings.Contains(text, diag.IdentityOnNode) {
			t.Errorf("the %s has %d lines, or standing advice:\n%s", name, n, text)
		}
		if !strings.Contains(planText(view.Screen{Verbose: true}, p), diag.IdentityOnNode) {
			t.Errorf("-verbose lacks the advice in the %s", name)
		}
	}
}

func TestAnOutcomeHidesNoLoss(t *testing.T) {
	p := panelPlan(t, "rollback")
	p.Steps = append(p.Steps, plan.Step{ID: 90, Kind: plan.Adapt, Adapt: &document.Adaptation{Stopped: []string{"worker"}}, Notice: "A side effect."},
		plan.Step{ID: 91, Kind: plan.StopContainers, Containers: []document.ContainerWork{{Name: "job"}}})
	p.Hazards = append(p.Hazards, plan.Hazard{Code: diag.DataReplaced, Text: "The copy is older.", Remedy: "Use the newer one."},
		plan.Hazard{Code: diag.NotAsItWas, Text: "A volume is lost.", Remedy: "Restore it."}.AsTask(document.TaskMissing))
	p.Unmet = []plan.Unmet{{Code: diag.PartUnfit, Reason: "A port is taken."}}
	text := unwrapped(planText(view.Screen{}, p))
	for _, want := range []string{`"worker" stays stopped`, `"job" stays stopped`, "A side effect.",
		"The copy is older. Use the newer one.", "A volume is lost [" + diag.NotAsItWas + "] Restore it.", "A port is taken."} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is not in:\n%s", want, text)
		}
	}
}
