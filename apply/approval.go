package apply

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/plan"
)

// NotApprovedError names what would have to be approved.
type NotApprovedError struct {
	Missing []string // codes, or "step:N" where a step has none
	// Digest is the plan's, where the approval names another one.
	Digest string
}

// Diagnostic is the error with its remedy.
func (e *NotApprovedError) Diagnostic() diag.Diagnostic {
	d := diag.Diagnostic{Severity: diag.Error, Code: diag.NotApproved,
		Summary: "Some destructive steps are not approved",
		Detail:  "Missing: " + strings.Join(e.Missing, ", ") + ". Nothing was changed.",
		Remedy:  "Review the plan. Then approve these steps with -approve=" + strings.Join(e.Missing, ",") + ", or the whole plan with -digest."}
	if e.Digest != "" {
		d.Summary = "This is not the plan that was approved"
		d.Detail = "Its digest is " + e.Digest + ", not the one that you gave. Nothing was changed."
		d.Remedy = "Use the file that was reviewed. Or review this plan (requeen show) and approve its digest."
	}
	return d
}

func (e *NotApprovedError) Error() string { return e.Diagnostic().Error() }

// Unwrap gives the diagnostic.
func (e *NotApprovedError) Unwrap() error { return e.Diagnostic() }

// Check tells whether an approval covers a plan; its error is a
// *NotApprovedError.
func Check(p *plan.Plan, digest string, a Approval) error {
	if a.Digest != "" {
		if a.Digest != digest {
			return &NotApprovedError{Digest: digest}
		}
		return nil
	}
	if a.Typed {
		return nil
	}
	missing := lists.Filter(runstate.NeedsApproval(p), func(code string) bool { return !slices.Contains(a.Codes, code) })
	if len(missing) > 0 {
		return &NotApprovedError{Missing: missing}
	}
	return nil
}
