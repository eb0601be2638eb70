package planning

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/operation/locking"
	"github.com/requeen/requeen/plan/document"
)

// MakesBackup reports whether a plan makes a backup of a block.
func MakesBackup(p *document.Plan, block string) bool {
	return slices.ContainsFunc(p.Steps, func(s document.Step) bool { return s.Kind == document.Verify && s.Backup == block })
}

// CheckBackupPlanned returns why a plan makes no backup of a block. It returns nil if the plan makes one, or if none is
// due or requested. Other unmet goals don't count. The error is a *locking.RetryableError if another run is the cause.
func CheckBackupPlanned(p *document.Plan, block string, isRequested bool) error {
	for _, u := range p.Unmet {
		if !u.OfBackup(block) && u.Code != diag.MoveUnfinished {
			continue
		}
		hasLeader := p.Condition.Name == cluster.Healthy || p.Condition.Name == cluster.Degraded
		if u.Code == diag.NotHealthy && !hasLeader && p.Condition.Reason != "" { // the condition names the hosts
			u.Reason = p.Condition.Reason + " A new backup needs a reachable leader."
		}
		u.Goal = "" // the command and its notification name the backup
		err := cluster.UnmetError(u)
		if u.Code == diag.RunInProgress {
			return &locking.RetryableError{Cause: err}
		}
		return err
	}
	if !isRequested || MakesBackup(p, block) {
		return nil
	}
	return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("Backup %q was not made", block),
		Detail: p.Condition.Reason + " " + p.Summary + ".", Remedy: "to see what to do: requeen plan"}
}

// CheckNoStepNeedsReview returns an error for a plan with a step that needs a review. It guards the backups that run without
// one, whose plans are expected to have no such step.
func CheckNoStepNeedsReview(p *document.Plan) error {
	for _, s := range p.Steps {
		if p.Recovery != nil || !s.MayRunUnreviewed() {
			return diag.Diagnostic{Severity: diag.Error,
				Summary: fmt.Sprintf("A schedule must not run the step %s %s", s.Kind, s.Where()),
				Detail:  "This step needs a review. Nothing was changed.", Remedy: "review it: requeen plan"}
		}
	}
	return nil
}
