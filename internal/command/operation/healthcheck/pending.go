package healthcheck

import (
	"context"
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/command/operation/observation"
	"github.com/requeen/requeen/internal/command/operation/recording"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/statemgr"
)

// runFacts is what the runs of a command have found out about the applications.
type runFacts struct {
	hasRunSteps bool
	// unrecorded holds the pending checks that the state record does not have yet.
	unrecorded state.Owed
	// awaited lists the IDs of the workloads that a run has seen stay up.
	awaited []string
	// mayRestart lists the services whose tasks requeen replaces if the swarm stops restarting them.
	mayRestart []string
	// upToDate lists the parts that were last restored from the backup that a recovery would use.
	upToDate []string
}

func summariseRuns(progress execution.Progress) runFacts {
	facts := runFacts{hasRunSteps: progress.HasRunSteps()}
	for _, run := range progress.Runs {
		for _, pending := range run.Unrecorded {
			facts.unrecorded = health.MergePendingChecks(&facts.unrecorded, pending)
		}
		if run.Purpose == execution.ForSupport {
			continue
		}
		facts.awaited = append(facts.awaited, run.Awaited...)
		for _, service := range run.Plan.Applications {
			if run.Plan.MayForce(service.Name) && !slices.Contains(run.Forced, service.Name) {
				facts.mayRestart = append(facts.mayRestart, service.Name)
			}
		}
		facts.upToDate = lists.Filter(append(facts.upToDate, run.UpToDate...), func(id string) bool {
			return !slices.Contains(run.Reverted, id)
		})
	}
	return facts
}

// join returns the cluster of an observation as if the command's pending checks and approvals were already recorded.
func (k *check) join(st *state.State) *cluster.Cluster {
	pending := k.amend(observation.PendingChecks(st.Swarm))
	return cluster.Join(k.ws.Config(), observation.WithPendingChecks(st, pending))
}

// amend returns the recorded pending checks with the command's own, and without those that its flags end.
func (k *check) amend(recorded state.Owed) state.Owed {
	recorded.Reverted = lists.Filter(recorded.Reverted, func(part state.RevertedPart) bool {
		return !slices.Contains(k.runs.upToDate, part.ID)
	})
	pending := health.MergePendingChecks(&recorded, k.runs.unrecorded)
	pending = health.MergePendingChecks(&pending, state.Owed{GivenUp: k.options.GivenUp})
	request := k.options.Request
	pending.Debts = lists.Filter(pending.Debts, func(d state.Debt) bool {
		isContainer := d.Node != ""
		isExcluded := isContainer && request.Restore == "" && state.AnyPatternMatches(request.Exclude, d.ID())
		isAccepted := slices.Contains(k.recorder.Approvals.Codes, diag.ServicesDown+":"+d.ID())
		return !isExcluded && !isAccepted
	})
	return pending
}

// record writes the data homes to the state record, with the checks that the findings leave pending.
func (k *check) record(ctx context.Context, j judgement) error {
	c := k.join(j.observed)
	k.acceptedData = lists.Filter(k.acceptedData, func(id string) bool { // a task that does not run has no copy to accept
		return !slices.ContainsFunc(c.Homes.All(), func(h cluster.Home) bool {
			return h.ID == id && len(h.MisplacedHosts)+len(h.FaultyDirectories) > 0
		})
	})
	err := k.recorder.Persist(ctx, j.observed, func(record *statemgr.Record) {
		expected := j.expected
		if !recording.ReplaceHomes(record, c) {
			expected.GivenUp = nil // so they stay given up until a later run records their homes
		}
		left := health.RemovePassedChecks(k.amend(record.Pending), expected, j.findings)
		left.Reverted = lists.Filter(left.Reverted, func(part state.RevertedPart) bool {
			return !c.History.HasBackupSinceRestore(part, k.ws.Now())
		})
		record.Pending = left
		if k.options.RecordApplied != nil {
			k.options.RecordApplied(&record.Applied)
		}
	})
	// A schedule may have no access to the repositories of other blocks. Its own backup confirms the homes for its next run.
	if err != nil || k.options.IsUnattended {
		return err
	}
	if problem := c.Homes.UnconfirmedHomesProblem(); problem != nil {
		return recording.UnusableError(problem)
	}
	return nil
}

// recordUnchecked records the command's own pending checks if it can't judge them, so that a later command does.
func (k *check) recordUnchecked(ctx context.Context) {
	if k.runs.unrecorded.Label() == "" || k.tracker.Swarm() == nil {
		return
	}
	err := k.recorder.Persist(context.WithoutCancel(ctx), k.tracker.Latest, recording.AddPending(k.runs.unrecorded))
	if err != nil {
		recording.Warn(k.ws, "Later runs will not check the applications that this run has changed", err)
	}
}
