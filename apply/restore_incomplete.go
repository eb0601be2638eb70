package apply

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/journal"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/words"
)

// allowIncomplete decides whether the step's source is restored without its lost files, and records the loss.
// No plan shows the loss, so a plan's digest or a typed name does not approve it.
func (t *task) allowIncomplete(loss string, replacesData bool) error {
	source := sourceOf(t.step)
	text := "The copy of " + source + " is incomplete. " + loss
	refusal := diag.Diagnostic{Severity: diag.Error, Code: diag.IncompleteCopy, Node: t.step.Node,
		Summary: "An incomplete copy would replace " + source, Detail: words.Sentence(loss),
		Remedy: "Use another backup. Or, to restore it without these files, repeat the command with -approve=" + strings.Join(append(NeedsApproval(t.plan), diag.IncompleteCopy), ",")}
	switch {
	case slices.ContainsFunc(t.journal.Complaints[t.step.ID], func(c journal.Record) bool { return c.Text == text }):
		return nil
	case t.plan.Move != nil:
		refusal.Remedy = "The old server still has the files. Make a new backup there, then move again."
		return refusal
	case replacesData && !slices.Contains(t.req.Approval.Codes, diag.IncompleteCopy):
		return refusal
	}
	t.note(t.step, "%s", text)
	return t.complain(text)
}
