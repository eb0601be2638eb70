package operation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/operation/approval"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/runfiles/planfile"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/statefile"
	"github.com/requeen/requeen/plan/document"
)

// ReviewPlan is a saved plan for a review in a pipeline.
type ReviewPlan struct {
	planning.EncodedPlan
	// Acceptances lists the observed problems that the request's -approve accepts.
	Acceptances []approval.AcceptedProblem
}

// PlanForReview prints and saves the plan that Apply would make: with the approvals, and once no other run is active. If the
// plan reports a problem, it is returned together with the exit status of Plan. After any other error it is nil. A plan
// from a Recording is not saved, and pins nothing.
func (c *Commands) PlanForReview(ctx context.Context, opts ApplyOptions, file string) (*ReviewPlan, error) {
	if err := c.openForRequest(opts.Request); err != nil {
		return nil, err
	}
	isRecorded := c.ws.Recording != nil
	if isRecorded && len(opts.ApprovedCodes) > 0 {
		return nil, &workspace.NeedsLivePlanError{Reasons: []string{"The problems that -approve accepts have to be looked up."}}
	}
	known, err := c.ValidateApprovals(ctx, opts.ApprovedCodes)
	if err != nil {
		return nil, err
	}
	p, progress, err := c.runner.PlanAfterOtherRunsEnd(ctx, opts.newProgress(known), opts.Request, c.runner.NewLockWaiter())
	if err != nil {
		return nil, err
	}
	if err := checkSchedulesCanBeInstalled(c.ws, p, progress.Known.Latest); err != nil {
		return nil, err
	}
	acceptances := progress.Approvals.AcceptedProblems(progress.Known, c.observedOutcome(progress))
	for _, a := range acceptances {
		p.Hazards = append(p.Hazards, document.Hazard{Code: a.Code, Text: "The request accepts that " + a.Clause + ".",
			Remedy: "If that is not intended, see the other remedies: requeen status"})
	}
	if !isRecorded {
		seen := progress.Known.InventoryOrLatestObservation()
		if err := pinBackupsUntilPlanExpires(ctx, c.ws, p, workspace.BackupIDsRestoredByPlan(p), seen); err != nil {
			return nil, err
		}
		if err := planfile.Write(file, p); err != nil {
			return nil, err
		}
	}
	encoded, err := c.encodeAndPrintPlan(p, progress)
	if err != nil {
		return nil, err
	}
	return &ReviewPlan{encoded, acceptances}, planOnlyExitStatus(p, false)
}

// Record observes the cluster for plans that are made without access to it.
func (c *Commands) Record(ctx context.Context) (*workspace.Recording, error) {
	if err := c.ws.Open(); err != nil {
		return nil, err
	}
	return c.runner.Planner.Record(ctx, c.runner.NewLockWaiter())
}

// maxReviewPinDuration limits a pin whose duration comes from an unreviewed configuration.
const maxReviewPinDuration = 24 * time.Hour

// PinForReview pins the backups that a plan from a recording restores, for the plan's lifetime. It ignores an ID that the
// recording does not list.
func (c *Commands) PinForReview(ctx context.Context, r workspace.Recording, ids []string, lifetime time.Duration) error {
	if err := c.ws.Open(); err != nil {
		return err
	}
	file, err := statefile.Decode(r.StateFile)
	if err != nil {
		return err
	}
	p := &document.Plan{PlannedAt: r.ObservedAt, Expires: r.ObservedAt.Add(min(lifetime, maxReviewPinDuration))}
	return pinBackupsUntilPlanExpires(ctx, c.ws, p, lists.SortedUnique(ids), file.Observed())
}

// pinBackupsUntilPlanExpires keeps every machine's prunes from removing the backups that a plan restores until it expires. The
// plan gets a warning only if that fails. Pinning can't be a step, since the review comes before all steps. seen may be nil.
func pinBackupsUntilPlanExpires(
	ctx context.Context, ws *workspace.Workspace, p *document.Plan, ids []string, seen *state.State,
) error {
	if p.BegunUntil().IsZero() || p.AsOf != "" || seen == nil { // no removal changes the past
		return nil
	}
	if !ws.Config().Capabilities().StoresBackups {
		return nil
	}
	for _, id := range ids {
		isPinned, err := pinBackupCopiesUntilExpiry(ctx, ws, p, seen, id)
		switch {
		case isPinned:
			ws.PrintfWrappedUnlessJSON("Backup %s is pinned, so that no prune deletes it before this plan expires.\n\n", id)
		case err != nil:
			return diag.Diagnostic{Severity: diag.Error, Summary: "Backup " + id + " can't be pinned",
				Detail: words.Sentence(diag.Hide(err.Error())) + " A prune could delete it during the review.",
				Remedy: "make the repository writable, and comment /requeen retry. Or restore without the pipeline"}
		default:
			p.Hazards = append(p.Hazards, document.Hazard{Code: diag.OlderHoldsData,
				Text:   fmt.Sprintf("Backup %s could not be pinned. A prune may delete it once a newer backup exists.", id),
				Remedy: "To keep it: requeen backup pin " + id})
		}
	}
	return nil
}

// pinBackupCopiesUntilExpiry pins each copy of a backup until a plan expires, and reports whether any is pinned. It
// returns no error for the newest backup of a repository: no prune deletes that while the repository can't be written,
// so a full disk blocks no recovery.
func pinBackupCopiesUntilExpiry(
	ctx context.Context, ws *workspace.Workspace, p *document.Plan, seen *state.State, id string,
) (isPinned bool, err error) {
	for _, r := range ws.Config().Repositories {
		b := workspace.BackupRef{Repository: r.Name, ID: id}.FindInObservation(seen)
		if b == nil {
			continue
		}
		if pinLastsUntil(b.Pinned, p.BegunUntil()) {
			isPinned = true
			continue
		}
		pin := state.Pin{At: p.PlannedAt, Reason: "a plan in review restores it"}
		if b.Pinned != nil { // an existing pin is only extended
			pin = *b.Pinned
		}
		pin.Until = p.BegunUntil()
		repo, failure := ws.OpenRepository(ctx, r)
		if failure == nil {
			failure = errors.Join(repo.Pin(ctx, id, pin), repo.Close())
		}
		isPinned = isPinned || failure == nil
		isNewer := func(o state.Backup) bool {
			return o.Backup == b.Backup && o.Kind == state.KindRegular && o.TakenAt.After(b.TakenAt)
		}
		if slices.ContainsFunc(seen.Repository(r.Name).Backups, isNewer) {
			err = errors.Join(err, failure)
		}
	}
	return isPinned, err
}

// pinLastsUntil reports whether a pin exists, and does not expire before a time.
func pinLastsUntil(pin *state.Pin, until time.Time) bool {
	return pin != nil && (pin.Until.IsZero() || !pin.Until.Before(until))
}
