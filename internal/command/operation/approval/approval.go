// Package approval implements the approve stage. It asks the user to approve a plan, and validates and describes the
// values of -approve.
package approval

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/rules/review"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// Given holds the approvals that apply to a whole command, and not only to the steps of one plan.
type Given struct {
	// Codes are the values of -approve.
	Codes []string
	// AcceptedCurrentCopyDataIDs lists the IDs of the data whose services keep the copy that they run with now.
	AcceptedCurrentCopyDataIDs []string
	// PlanFileDigest is the digest of the plan file that the command applies, or "".
	PlanFileDigest string
	// EarlierReviewedEffects is set if the reviewer has seen an earlier plan than the file. Only the backups that it
	// lists are deleted.
	EarlierReviewedEffects *review.Effects
}

// FromCodes returns the approvals that the values of -approve give.
func FromCodes(codes []string) Given {
	given := Given{Codes: codes}
	for _, code := range codes {
		if id, isOfData := strings.CutPrefix(code, diag.DataLeftBehind+":"); isOfData {
			given.AcceptedCurrentCopyDataIDs = append(given.AcceptedCurrentCopyDataIDs, id)
		}
	}
	return given
}

// MayOverwriteUnusableStateRecord reports whether the command may overwrite a state record that is unreadable or of a
// newer release.
func (g Given) MayOverwriteUnusableStateRecord() bool {
	return slices.Contains(g.Codes, diag.RecordUnusable)
}

// WithReplacedDirectoriesAccepted returns a copy in which the approval of a suspect copy also accepts the directory that it was
// read from, if an observation shows that directory as replaced.
func (g Given) WithReplacedDirectoriesAccepted(cfg *schema.Config, st *state.State) Given {
	for _, code := range g.Codes {
		id, isOfCopy := strings.CutPrefix(code, diag.DataShrunk+":")
		if isOfCopy && cluster.Join(cfg, st).Homes.IsReplacementAlreadyReported(id) {
			g.AcceptedCurrentCopyDataIDs = lists.AppendIfAbsent(slices.Clip(g.AcceptedCurrentCopyDataIDs), id)
		}
	}
	return g
}

// Ask asks the user to approve a plan, unless -auto-approve or -digest makes that unnecessary. A destructive plan needs
// the cluster's name as the answer. Ask returns flags, the approval from the command line, with the answer added.
func Ask(ws *workspace.Workspace, p *document.Plan, flags apply.Approval) (apply.Approval, error) {
	return ask(ws, p, flags, "Nothing was changed.")
}

// AskAfterRun is Ask for a command that has already finished an interrupted run, and so has changed something.
func AskAfterRun(ws *workspace.Workspace, p *document.Plan, flags apply.Approval) (apply.Approval, error) {
	return ask(ws, p, flags, "No step of the new plan was run.")
}

// ask implements Ask. consequence is printed if the plan is not approved.
func ask(ws *workspace.Workspace, p *document.Plan, flags apply.Approval, consequence string) (apply.Approval, error) {
	if ws.AutoApprove || flags.Digest != "" {
		return flags, nil
	}
	confirm, question, answer := ws.RequireTypedAnswer, "\nRun these steps? Type \"yes\" to run them: ", "yes"
	if needed := document.CodesNeedingApproval(p); len(needed) > 0 && len(flags.Codes) == 0 {
		question = fmt.Sprintf("\n%s (%s).\nTo run it, type the cluster's name: ",
			view.DescribeApprovalReason(p, needed), strings.Join(needed, ", "))
		confirm, answer = ws.RequireTypedClusterName, p.Cluster
	}
	err := confirm(question, answer, consequence,
		"-auto-approve, or use a reviewed plan file: requeen plan -out FILE, then requeen apply FILE")
	if exit, isDeclined := errors.AsType[terminal.SilentExitStatus](err); isDeclined {
		return flags, DeclinedError{exit}
	}
	flags.Typed = err == nil && answer != "yes"
	return flags, err
}

// DeclinedError reports that the user has not given the answer that approves a plan. Its message is already printed.
type DeclinedError struct{ terminal.SilentExitStatus }

// Unwrap returns the command's exit status.
func (e DeclinedError) Unwrap() error { return e.SilentExitStatus }

// NeedsNewApprovalError returns the error for an interrupted run that needs a new approval. missing is the error of apply.Check.
func NeedsNewApprovalError(run workspace.InterruptedRun, missing error) diag.Diagnostic {
	row, _ := diag.Lookup(diag.ApprovalLapsed)
	needed := document.CodesNeedingApproval(run.Plan)
	detail := fmt.Sprintf("It started at %s: %s. It has not replaced or destroyed anything yet. "+
		"The next steps need your approval (%s). Nothing was changed.",
		words.Time(run.BeganAt), run.Plan.Summary, strings.Join(needed, ", "))
	if mismatch, is := errors.AsType[*apply.NotApprovedError](missing); is && mismatch.Digest != "" {
		detail += " The plan of that run has the digest " + mismatch.Digest + ", but you gave another one."
	}
	return diag.Diagnostic{Severity: diag.Error, Code: diag.ApprovalLapsed, Summary: row.Title, Detail: detail,
		Remedy: "To give it up: requeen abandon. To continue, run requeen apply on a terminal: it shows the plan and asks. " +
			"Or without a question: requeen apply -auto-approve " + cmdline.Approve(needed...)}
}

// StaleRunApprovalCoversPlan reports whether the approval of an interrupted run, which was closed as stale, also covers
// a new plan, and prints why. digest is the value of -digest, or "".
func StaleRunApprovalCoversPlan(ws *workspace.Workspace, run workspace.InterruptedRun, p *document.Plan, digest string) bool {
	if digest != "" && digest != run.PlanDigest {
		return false
	}
	differences := review.CompareRemainder(run.Plan, run.Done, p)
	if p.ConfigSHA256 != run.Plan.ConfigSHA256 { // a plan does not show every edit, such as that of a command
		differences = append(differences, "The configuration was changed.")
	}
	if len(differences) > 0 {
		ws.PrintfWrappedUnlessJSON("The approval of the interrupted run does not cover the new plan. %s\n",
			strings.Join(differences, " "))
		return false
	}
	ws.PrintfWrappedUnlessJSON("The approval of the interrupted run covers this plan.\n")
	return true
}
