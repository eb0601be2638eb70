package view

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/plan/document"
)

func planText(p *document.Plan) string {
	var out strings.Builder
	Screen{Out: &out, Width: 200}.Plan(p, "sha256:1")
	return out.String()
}

func TestTheReasonLeadsAnUnmetGoal(t *testing.T) {
	const away = "w1 can't be reached. Its data stays as it is."
	text := planText(&document.Plan{Unmet: []cluster.Unmet{
		{Code: diag.NodeDiffers, Node: "w2", Goal: "w2 has the declared labels", Reason: "The labels of w2 differ."},
		{Code: diag.DataUnfit, Goal: "restore volume.a", Reason: away},
		{Code: diag.DataUnfit, Goal: "restore volume.b", Reason: away},
		{Code: diag.DataUnfit, Goal: "scale db back up", Reason: away},
		{Code: diag.NotHealthy, Goal: `backup "state": a new one`, Reason: "You asked for a new one. No leader answers."},
	}})
	for phrase, want := range map[string]int{
		"Problem: The labels of w2 differ [":             1,
		"has the declared labels":                        0,
		"Problem: w1 can't be reached [":                 1,
		"The same is true":                               0,
		"Not planned: restore volume.a (also volume.b).": 1,
		"Not planned: scale db back up.":                 1,
		"Problem: No leader answers [":                   1,
		"3 unsolved problems":                            1,
	} {
		if have := strings.Count(text, phrase); have != want {
			t.Errorf("%q appears %d times, want %d:\n%s", phrase, have, want, text)
		}
	}
}

func TestAnUnreachableHostIsOneWarning(t *testing.T) {
	p := &document.Plan{Hazards: []document.Hazard{
		{Code: diag.NodeNotChecked, Node: "w1", Text: "The volumes of w1 were not checked.", Remedy: "Second remedy."},
		{Code: diag.HostUnreachable, Node: "w1", Text: "w1: no route to host.", Remedy: "Check SSH."},
		{Code: diag.DataLeftOut, Node: "w2", Text: "volume.a is not in the backup.", Remedy: "Create it."},
	}}
	text := planText(p)
	if strings.Count(text, "Warning:") != 2 || strings.Contains(text, "Second") || !strings.Contains(text, "not checked") {
		t.Error(text)
	}
	if p.Hazards[1].Text != "w1: no route to host." {
		t.Errorf("printing has changed the plan: %+v", p.Hazards)
	}
}
