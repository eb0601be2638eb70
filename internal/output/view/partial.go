package view

import (
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/plan"
)

// PartialText says of a partial plan what it is about and what that means; "" of a
// whole one.
func PartialText(p *plan.Plan) string {
	if len(p.Targets) == 0 {
		return ""
	}
	return "Only " + words.List(p.Targets) + " " + words.Plural(len(p.Targets), "was", "were") + " planned. Other parts of the configuration may need changes or backups, too. To see all: requeen plan"
}

// longPlan is from how many steps and goals on the top of a plan has left the screen at its end.
const longPlan = 8

// partial warns above the steps, and again below those of a long plan.
func (s Screen) partial(p *plan.Plan) {
	if text := PartialText(p); text != "" && !s.IsBackupRun {
		s.printf("%s\n", s.paint(yellow, "Warning: this plan is partial"))
		s.paragraph("  ", text)
		s.printf("\n")
	}
}
