package operation

import (
	"errors"
	"fmt"
	"strings"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/plan"
)

// ask lets a person agree: with yes, or, where something is destructive, by
// typing the cluster's name.
func (s *Session) ask(opts ApplyOptions, p *plan.Plan) (typed bool, err error) {
	if s.AutoApprove || opts.Digest != "" {
		return false, nil
	}
	question, answer := "\nRun these steps? Type \"yes\" to run them: ", "yes"
	if need := apply.NeedsApproval(p); len(need) > 0 && len(opts.Approve) == 0 {
		question, answer = fmt.Sprintf("\n%s (%s). To run it, type the cluster's name: ", view.Stake(p, need), strings.Join(need, ", ")), p.Cluster
	}
	err = s.Confirm(question, answer, "Nothing was changed.", "-auto-approve, or use a reviewed plan file: requeen plan -out FILE, then requeen apply FILE")
	s.result.isDeclined = errors.As(err, new(terminal.ExitStatus))
	return err == nil && answer != "yes", err
}

// lapsed is the refusal to go on with a run whose approval was for its time.
func (s *Session) lapsed(c InterruptedRun, missing error) diag.Diagnostic {
	row, _ := diag.Lookup(diag.ApprovalLapsed)
	need := apply.NeedsApproval(c.Plan)
	detail := fmt.Sprintf("It started at %s: %s. It has not replaced or destroyed anything yet. The next steps need your approval (%s). Nothing was changed.",
		words.Time(c.BeganAt), c.Plan.Summary, strings.Join(need, ", "))
	var other *apply.NotApprovedError
	if errors.As(missing, &other) && other.Digest != "" {
		detail += " Its plan has the digest " + other.Digest + ", but you gave another one."
	}
	return diag.Diagnostic{Severity: diag.Error, Code: diag.ApprovalLapsed, Summary: row.Title, Detail: detail,
		Remedy: "To give it up: requeen abandon. To continue, run requeen apply on a terminal: it shows the plan and asks. Or without a question: requeen apply -auto-approve -approve=" + strings.Join(need, ",")}
}
