package view_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/runfiles/planfile"
	"github.com/requeen/requeen/plan/document"
)

// panelPlan returns a plan for a lab with twenty applications in Dokploy's layout.
func panelPlan(t *testing.T, name string) *document.Plan {
	t.Helper()
	p, _, err := planfile.Read(filepath.Join("testdata", "plan", "panel-"+name+".json"))
	if err != nil {
		t.Fatal(err)
	}
	return withForecasts(p)
}

func TestPlansUnderAPanel(t *testing.T) {
	for name, most := range map[string]int{"rollback": 53, "recovery": 63} {
		p := panelPlan(t, name)
		// The files are from an earlier release, and only a code's current default remedy is left off the screen.
		for i, h := range p.Hazards {
			if strings.HasPrefix(h.Remedy, "Approve it, or ") {
				p.Hazards[i].Remedy = diag.Remedy(h.Code)
			}
		}
		p.Hazards = append(p.Hazards, document.Hazard{Code: diag.IdentityOnNode, Text: "The identity is here."})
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
	p.Steps = append(p.Steps, document.Step{ID: 90, Kind: document.Adapt, Adapt: &document.Adaptation{Stopped: []string{"worker"}}, Notice: "A side effect."},
		document.Step{ID: 91, Kind: document.StopContainers, Containers: []document.ContainerWork{{Name: "job"}}})
	p.Hazards = append(p.Hazards, document.Hazard{Code: diag.DataReplaced, Text: "The copy is older.", Remedy: "Use the newer one."},
		document.Hazard{Code: diag.NotAsItWas, Text: "A volume is lost.", Remedy: "Restore it."}.AsTask(document.TaskMissing))
	p.Unmet = []cluster.Unmet{{Code: diag.PartUnfit, Reason: "A port is taken."}}
	text := unwrapped(planText(view.Screen{}, p))
	for _, want := range []string{`"worker" stays stopped`, `"job" stays stopped`, "A side effect.",
		"The copy is older. Use the newer one.", "A volume is lost [" + diag.NotAsItWas + "] Restore it.",
		"A port is taken [" + diag.PartUnfit + "]"} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is not in:\n%s", want, text)
		}
	}
}

func TestAnApprovalDoesNotRepeatTheReplacedSources(t *testing.T) {
	p := serverRecovery(t)
	for i, step := range p.Steps {
		if step.Kind == document.RestoreVolume && step.DataRestore.Volume != "" {
			p.Steps[i].Risk = document.Destructive
			p.Hazards = append(p.Hazards, document.Hazard{Code: diag.DataReplaced, Step: step.ID,
				Text: `The data of volume "` + step.DataRestore.Volume + `" are replaced.`})
		}
	}
	text := unwrapped(planText(view.Screen{}, p))
	if strings.Count(text, "volume.app20_uploads1") != 1 || !strings.Contains(text, "listed as replaced above") {
		t.Error(text)
	}
}
