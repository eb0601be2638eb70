// Package recording writes what a command leaves in the cluster for later commands: the state record, with the pending
// checks, the data homes and the last applied plan, and the managers' record of the backups' protection.
package recording

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/operation/approval"
	"github.com/requeen/requeen/internal/command/operation/interrupt"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/statemgr"
)

// ElectionTimeout is how long the end of a command waits for a swarm that has no leader.
const ElectionTimeout = time.Minute

// Recorder writes the records of one cluster.
type Recorder struct {
	Workspace  *workspace.Workspace
	Interrupts *interrupt.Handler
	Approvals  approval.Given
}

func (r Recorder) manager() statemgr.RecordWriter {
	return statemgr.RecordWriter{
		Backend:                    r.Workspace.NewEffectsWithSharedCache(r.Workspace.EffectsOptions()).Shapes,
		MayOverwriteUnusableRecord: r.Approvals.MayOverwriteUnusableStateRecord(),
		OnNodeCopyWriteError: func(node string, err error) {
			WarnOfStateRecordError(r.Workspace, "The state record was not copied to "+node, err)
		},
	}
}

// UpdateRecordOnce changes the state record with a single attempt, as a run does between its steps.
func (r Recorder) UpdateRecordOnce(ctx context.Context, st *state.State, change func(*statemgr.Record)) error {
	return asStateRecordError(r.manager().Update(ctx, st, change))
}

// UpdateRecordWithRetries changes the state record at the end of a command. It retries for as long as an election
// takes, unless the command was interrupted.
func (r Recorder) UpdateRecordWithRetries(ctx context.Context, st *state.State, change func(*statemgr.Record)) error {
	manager := r.manager()
	if manager.IsUpToDate(st, change) {
		return nil
	}
	var err error
	deadline := time.Now().Add(ElectionTimeout)
	interruption := health.PollUntilSteady(ctx, workspace.SystemClock{}, deadline, time.Second, func() (bool, error) {
		err = manager.Update(ctx, st, change)
		return err == nil || r.Interrupts.WasRunInterrupted() || errors.As(err, new(*statemgr.UnusableRecordError)), nil
	})
	if interruption != nil {
		return interruption
	}
	return asStateRecordError(err)
}

// AddPendingChecks returns the change that adds pending checks to the state record.
func AddPendingChecks(pending state.Owed) func(*statemgr.Record) {
	return func(record *statemgr.Record) { record.Pending = health.MergePendingChecks(&record.Pending, pending) }
}

// ReplaceDataHomesIfUnchanged puts the data homes of an observation into the record. It reports false, and changes
// nothing, if another run has recorded other homes since that observation.
func ReplaceDataHomesIfUnchanged(record *statemgr.Record, c *cluster.Cluster) bool {
	current, next := statemgr.Record{Homes: record.Homes}, statemgr.Record{Homes: c.Homes.ToRecord()}
	if !current.Equal(statemgr.Record{Homes: c.Observed.Swarm.Homes}) {
		return current.Equal(next)
	}
	record.Homes = next.Homes
	return true
}

// RemoveEndedMaintenance removes a maintenance that has nothing left to do, as after reboots by hand. Otherwise it would
// look unfinished whenever one of its hosts can't be reached. One that has changed since the observation stays.
func RemoveEndedMaintenance(record *statemgr.Record, observed *state.State) {
	if observed.Maintenance == nil || !observed.UnfinishedMaintenance().IsZero() {
		return
	}
	if (statemgr.Record{Maintenance: record.Maintenance}).Equal(statemgr.Record{Maintenance: *observed.Maintenance}) {
		record.Maintenance = state.Maintenance{}
	}
}

// RecordDataHomes records the data homes of a cluster that was observed with its inventory. It does nothing if the swarm
// can't be used.
func (r Recorder) RecordDataHomes(ctx context.Context, c *cluster.Cluster) error {
	if !c.Quorum.IsSwarmUsable() {
		return nil
	}
	var isReplaced bool
	err := r.UpdateRecordWithRetries(ctx, c.Observed, func(record *statemgr.Record) {
		isReplaced = ReplaceDataHomesIfUnchanged(record, c)
	})
	if err == nil && !isReplaced {
		return errors.New("another run has changed the state record in the meantime")
	}
	return err
}

// WarnOfStateRecordError prints an error of the state record as a warning with another summary.
func WarnOfStateRecordError(ws *workspace.Workspace, summary string, err error) {
	warnings := terminal.ErrorDiagnostics(err)
	for i, w := range warnings {
		warnings[i].Severity, warnings[i].Summary, warnings[i].Detail = diag.Warning, summary, cmp.Or(w.Detail, w.Summary)
	}
	ws.Screen(ws.Err).Diagnostics(warnings)
}

// asStateRecordError turns the error of a write into a diagnostic that IsStateRecordError recognises. It keeps nil and
// an interruption.
func asStateRecordError(err error) error {
	if err == nil || interrupt.IsInterruptError(err) {
		return err
	}
	if unusable, is := errors.AsType[*statemgr.UnusableRecordError](err); is {
		return UnusableStateRecordError(cluster.UnmetForUnusableRecord(unusable.Info))
	}
	return diag.Diagnostic{Severity: diag.Error, Code: diag.RecordUnusable, Summary: "The state record can't be written",
		Detail: words.Sentence(diag.Hide(err.Error())),
		Remedy: "repeat the command once the swarm accepts updates. To check the swarm: requeen status"}
}

// UnusableStateRecordError returns a problem of the state record as an error.
func UnusableStateRecordError(problem *cluster.Unmet) error {
	return diag.Diagnostic{Severity: diag.Error, Code: problem.Code, Summary: "The state record can't be used",
		Detail: problem.Reason, Remedy: problem.Remedy}
}

// IsStateRecordError reports whether an error says that the state record can't be read or written.
func IsStateRecordError(err error) bool {
	d, isDiagnostic := errors.AsType[diag.Diagnostic](err)
	return isDiagnostic && d.Code == diag.RecordUnusable
}
