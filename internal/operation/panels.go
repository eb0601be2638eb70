package operation

import (
	"strings"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/terminal"
	"github.com/requeen/requeen/internal/view"
	"github.com/requeen/requeen/plan"
)

// showPanelTasks repeats at the end of a run what its plan leaves to do in a panel.
func (s *Session) showPanelTasks(p *plan.Plan) {
	for _, h := range lists.Filter(p.Hazards, func(h plan.Hazard) bool { return h.Code == diag.PanelDiffers }) {
		if s.JSON {
			_ = terminal.WriteReviewed(s.Out, EventLine{view.LinesVersion, apply.Event{Type: apply.Note, At: s.Now().UTC(), Text: h.Text, Remedy: h.Remedy}})
			continue
		}
		if text, command, found := strings.Cut(h.Remedy, ": requeen "); found {
			h.Remedy = text + ":\n  " + view.Typed(s.Chdir, command)
		}
		s.tell("\nLeft to do (%s): %s\n%s\n", h.Code, h.Text, h.Remedy)
	}
}
