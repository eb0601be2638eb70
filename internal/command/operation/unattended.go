package operation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/planfile"
)

// unattended are the options of the runs that nobody watches.
var unattended = ApplyOptions{unattended: true}

// Pause waits until it is time for the next try, or somebody interrupts that.
func (s *Session) Pause(ctx context.Context, pause time.Duration) error {
	if err := s.MayBegin(); err != nil {
		return err
	}
	ctx, stop := terminal.Interruptible(ctx)
	defer stop()
	return wait.Sleep(ctx, pause)
}

// WaitError is a reason that passes by itself.
type WaitError struct{ Cause error }

func (e WaitError) Error() string { return e.Cause.Error() }
func (e WaitError) Unwrap() error { return e.Cause }

// NotReached begins the error of a goal for which a plan has no step.
const NotReached = "Not reached: "

// NotMade is why a plan that was carried out made no backup, nil where it did, or was not
// to. What else the plan does not reach is another's to tell.
func NotMade(p *plan.Plan, name string, asked bool) error {
	for _, u := range p.Unmet {
		if !u.OfBackup(name) && u.Code != diag.MoveUnfinished {
			continue
		}
		err := diag.Diagnostic{Severity: diag.Error, Code: u.Code, Node: u.Node, Summary: NotReached + u.Goal, Detail: u.Reason, Remedy: u.Remedy}
		hasNoLeader := p.Condition.Reason != "" && p.Condition.Name != plan.Healthy && p.Condition.Name != plan.Degraded
		if u.Code == diag.NotHealthy && hasNoLeader { // the condition names the hosts
			err.Detail = p.Condition.Reason + " A new backup needs a leader that answers."
		}
		if u.Code == diag.RunInProgress {
			return &WaitError{err}
		}
		return err
	}
	if !asked || Makes(p, name) {
		return nil
	}
	return diag.Diagnostic{Severity: diag.Error, Summary: "The backup " + name + " was not made", Detail: p.Condition.Reason + " " + p.Summary + ".", Remedy: "to see what to do: requeen plan"}
}

// Makes tells whether a plan makes a backup of a block.
func Makes(p *plan.Plan, name string) bool {
	return slices.ContainsFunc(p.Steps, func(s plan.Step) bool { return s.Kind == plan.Verify && s.Backup == name })
}

// AsWait marks an error that another run is the reason of, where nothing was begun.
func AsWait(err error) error {
	var held *apply.HeldError
	var busy *apply.BusyError
	var stale *apply.StaleError
	if errors.As(err, &held) || errors.As(err, &busy) || errors.As(err, &stale) && !stale.Begun {
		return &WaitError{err}
	}
	return err
}

// BackupOnly refuses a plan that does more than a backup: no partial plan does.
func BackupOnly(p *plan.Plan) error {
	for _, s := range p.Steps {
		if p.Recovery != nil || !s.MayRunUnreviewed() {
			return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("A schedule must not run the step %s %s", s.Kind, s.Where()),
				Detail: "It needs a review. Nothing was changed.", Remedy: "review it: requeen plan"}
		}
	}
	return nil
}

// IsWait tells whether a run ended for a reason after which it is tried again.
func IsWait(err error) bool {
	_, again := AsWait(err).(*WaitError)
	return again
}

// SuspectError is why a backup that was made counts for nothing (safety rule 16); nil where it
// counts.
func SuspectError(b *state.Backup) error {
	if len(b.Suspect) == 0 {
		return nil
	}
	row, _ := diag.Lookup(diag.SuspectBackup)
	return diag.Diagnostic{Severity: diag.Error, Code: row.ID, Summary: "Backup " + b.ID + " was made, but is suspect",
		Detail: strings.Join(b.Suspect, "; ") + ". It does not count as a recent backup.", Remedy: row.Remedy}
}

// HasMade tells whether the last plan that was run made a backup of the block: what failed
// then is not that it was to be made and was not.
func (o Outcome) HasMade(backup string) bool {
	return slices.ContainsFunc(o.Made, func(b state.Backup) bool { return b.Backup == backup && b.Kind == state.KindRegular })
}

// RunAs makes the session a run of one backup block, which asks nobody. node is its schedule's host, or "".
func (s *Session) RunAs(block, node string) { s.AutoApprove, s.only, s.scheduledOn = true, block, node }

// ScheduledOn returns the node of RunAs.
func (s *Session) ScheduledOn() string { return s.scheduledOn }

// SetUpkeep limits the read-back and the pruning of the following runs.
func (s *Session) SetUpkeep(upkeep repository.Upkeep) { s.upkeep = upkeep }

// ResumeUnattended finishes the interrupted runs that need no approval. Their backups don't count as this command's.
func (s *Session) ResumeUnattended(ctx context.Context) error {
	err := s.resume(ctx, unattended)
	if err == nil {
		s.made = nil
	}
	return err
}

// RunUnattended runs a plan that needs no approval.
func (s *Session) RunUnattended(ctx context.Context, p *plan.Plan) error {
	raw, digest, err := planfile.Encode(p)
	if err != nil {
		return err
	}
	return s.runPlan(ctx, unattended, p, digest, raw, false)
}
