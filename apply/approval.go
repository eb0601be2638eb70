package apply

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/plan"
)

// Approval is what the operator agreed to.
type Approval struct {
	// Digest is the digest of the plan that was reviewed; it approves all of
	// that plan, and no other plan is run with it.
	Digest string
	// Codes are the codes that were approved one by one.
	Codes []string
	// Typed tells that the cluster's name was typed at the prompt.
	Typed bool
	// AtWork tells that another process was at work on the run when it was looked at. That approves
	// no run which has ended since and replaced nothing.
	AtWork bool
}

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

// NeedsApproval lists what of a plan must be approved: the codes of destructive
// hazards and of every hazard of a destructive step, and "step:N" for a
// destructive step without one. It is empty for a plan of safe and
// interrupting steps.
func NeedsApproval(p *plan.Plan) []string {
	var need []string
	add := func(s string) {
		need = lists.AppendNew(need, s)
	}
	for _, h := range p.Hazards {
		if row, ok := diag.Lookup(h.Code); ok && row.Class == diag.Destructive {
			add(h.Code)
		}
	}
	for _, s := range p.Steps {
		if s.Risk != plan.Destructive {
			continue
		}
		named := false
		for _, h := range p.Hazards {
			if h.Step == s.ID {
				named = true
				add(h.Code)
			}
		}
		if !named {
			add(fmt.Sprintf("step:%d", s.ID))
		}
	}
	slices.Sort(need)
	return need
}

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
	missing := lists.Filter(NeedsApproval(p), func(code string) bool { return !slices.Contains(a.Codes, code) })
	if len(missing) > 0 {
		return &NotApprovedError{Missing: missing}
	}
	return nil
}
