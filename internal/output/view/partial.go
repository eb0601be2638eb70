package view

import (
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/plan/document"
)

// PartialText says of a partial plan what it is about and what that means; "" of a
// whole one.
func PartialText(p *document.Plan) string {
	if len(p.Targets) == 0 {
		return ""
	}
	return "Only " + words.List(p.Targets) + " " + words.Plural(len(p.Targets), "was", "were") + " planned. Other parts of the configuration may need changes or backups, too. To see all: requeen plan"
}

func (v planView) partial() layout.Block {
	if len(v.Targets) == 0 || v.isBackupRun {
		return nil
	}
	return layout.Diagnostic{Label: "Warning", Tone: layout.Warning, Summary: "this plan is partial",
		Body: []layout.Block{layout.Paragraph{Text: PartialText(v.Plan)}}}
}
