package status

import (
	"github.com/requeen/requeen/internal/report/advice"
	"github.com/requeen/requeen/plan"
)

// replaceRefusedRestoreCommands replaces each restore command in the report's messages that the planner would refuse with the
// reason for the refusal.
func (j *judge) replaceRefusedRestoreCommands() {
	c, r := advice.NewCheckerForNow(plan.Input{Config: j.in.Config, State: j.in.State, Now: j.in.Now}), j.r
	for i, f := range r.Findings {
		r.Findings[i].Text, r.Findings[i].Remedy = c.ReplaceRefusedCommands(f.Text), c.ReplaceRefusedCommands(f.Remedy)
	}
	for i, t := range r.Troubles {
		r.Troubles[i].Text, r.Troubles[i].Remedy = c.ReplaceRefusedCommands(t.Text), c.ReplaceRefusedCommands(t.Remedy)
	}
	for i, a := range r.Protection {
		r.Protection[i].Remedy = c.ReplaceRefusedCommands(a.Remedy)
	}
}
