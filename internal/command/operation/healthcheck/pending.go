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
	"github.com/requeen/requeen/plan/document"
)

// runFacts is what the runs of a command have found out about the applications.
type runFacts struct {
	hasRunSteps bool
	// isObservedAfterSteps is set if the last run has ended with an observation.
	isObservedAfterSteps bool
	// mayHaveStartedServices is set if a run has changed nodes or restored something, which may let any service start.
	mayHaveStartedServices bool
	// hasMadeCluster is set if a run has made a new cluster.
	hasMadeCluster bool
	// servicesFailingBefore lists the services whose tasks did not come up before the runs either.
	servicesFailingBefore []string
	// unrecordedPendingChecks holds the pending checks that the state record does not have yet.
	unrecordedPendingChecks state.Owed
	// workloadIDsSeenStable lists the IDs of the workloads that a run has seen stay up.
	workloadIDsSeenStable []string
	// restartableServices lists the services whose tasks requeen replaces if the swarm stops restarting them.
	restartableServices []string
	// partsRestoredFromLatest lists the parts that were last restored from the backup that a recovery would use.
	partsRestoredFromLatest []string
}

func summariseRuns(progress execution.Progress) runFacts {
	facts := runFacts{hasRunSteps: progress.MayHaveChangedApplications()}
	for _, run := range progress.Runs {
		facts.isObservedAfterSteps = run.IsObservedAfterSteps
		for _, pending := range run.UnrecordedPendingChecks {
			facts.unrecordedPendingChecks = health.MergePendingChecks(&facts.unrecordedPendingChecks, pending)
		}
		if run.Purpose == execution.ForAuxiliaryWork {
			continue
		}
		facts.workloadIDsSeenStable = append(facts.workloadIDsSeenStable, run.Awaited...)
		facts.hasMadeCluster = facts.hasMadeCluster || run.Plan.Recovery.MakesCluster()
		facts.mayHaveStartedServices = facts.mayHaveStartedServices || slices.ContainsFunc(run.Plan.Steps, mayStartServices)
		for _, t := range run.Plan.Troubles {
			if t.State == string(health.Starting) || t.State == string(health.Crashes) {
				facts.servicesFailingBefore = append(facts.servicesFailingBefore, t.Name)
			}
		}
		for _, service := range run.Plan.Applications {
			if run.Plan.MayForce(service.Name) && !slices.Contains(run.Forced, service.Name) {
				facts.restartableServices = append(facts.restartableServices, service.Name)
			}
		}
		facts.partsRestoredFromLatest = lists.Filter(append(facts.partsRestoredFromLatest,
			run.PartsRestoredFromLatest...), func(id string) bool {
			return !slices.Contains(run.PartsRestoredFromOlderBackup, id)
		})
	}
	return facts
}

func mayStartServices(s document.Step) bool {
	return s.OfRecovery() || s.Shapes() || s.RestoresData() || s.BringsObjects()
}

// clusterAsIfRecorded returns the cluster of an observation as if the command's pending checks and approvals were
// already recorded.
func (k *check) clusterAsIfRecorded(st *state.State) *cluster.Cluster {
	pending := k.updatedPendingChecks(observation.PendingChecks(st.Swarm))
	return cluster.Join(k.ws.Config(), observation.WithPendingChecks(st, pending))
}

// updatedPendingChecks returns the recorded pending checks with the command's own, and without those that its flags end.
func (k *check) updatedPendingChecks(recorded state.Owed) state.Owed {
	recorded.Reverted = lists.Filter(recorded.Reverted, func(part state.RevertedPart) bool {
		return !slices.Contains(k.runs.partsRestoredFromLatest, part.ID)
	})
	pending := health.MergePendingChecks(&recorded, k.runs.unrecordedPendingChecks)
	pending = health.MergePendingChecks(&pending, state.Owed{GivenUp: k.options.DataIDsWithAbandonedCopies})
	request := k.options.Request
	pending.Debts = lists.Filter(pending.Debts, func(d state.Debt) bool {
		isContainer := d.Node != ""
		isExcluded := isContainer && request.Restore == "" && state.AnyPatternMatchesID(request.Exclude, d.ID())
		isAccepted := slices.Contains(k.recorder.Approvals.Codes, diag.ServicesDown+":"+d.ID())
		return !isExcluded && !isAccepted
	})
	return pending
}

// recordHomesAndPendingChecks writes the data homes to the state record, with the checks that the findings leave pending.
func (k *check) recordHomesAndPendingChecks(ctx context.Context, j judgement) error {
	c := k.clusterAsIfRecorded(j.observed)
	// a task that does not run has no copy to accept
	k.acceptedCurrentCopyDataIDs = lists.Filter(k.acceptedCurrentCopyDataIDs, func(id string) bool {
		return !cluster.IsRestorePending(j.observed, id) && !slices.ContainsFunc(c.Homes.All(), func(h cluster.Home) bool {
			return h.ID == id && len(h.MisplacedHosts)+len(h.FaultyDirectories) > 0
		})
	})
	err := k.recorder.UpdateRecordWithRetries(ctx, j.observed, func(record *statemgr.Record) {
		expected := j.expected
		if !recording.ReplaceDataHomesIfUnchanged(record, c) {
			expected.GivenUp = nil // so they stay given up until a later run records their homes
		}
		left := health.RemovePassedChecks(k.updatedPendingChecks(record.Pending), expected, j.findings)
		left.Reverted = lists.Filter(left.Reverted, func(part state.RevertedPart) bool {
			return !c.History.HasBackupSinceRestore(part, k.ws.Now())
		})
		record.Pending = left
		recording.RemoveEndedMaintenance(record, j.observed)
		if k.options.UpdateLastApplyEntry != nil {
			k.options.UpdateLastApplyEntry(&record.Applied)
		}
		recording.RecordLabelsOfCopy(&record.Applied, j.observed)
	})
	// A schedule may have no access to the repositories of other blocks. Its own backup confirms the homes for its next run.
	if err != nil || k.options.IsBackupRun {
		return err
	}
	if problem := c.Homes.UnconfirmedHomesProblem(); problem != nil {
		return recording.UnusableStateRecordError(problem)
	}
	return nil
}

// recordUnjudgedPendingChecks records the command's own pending checks if it can't judge them, so that a later command does.
func (k *check) recordUnjudgedPendingChecks(ctx context.Context) {
	if k.runs.unrecordedPendingChecks.Label() == "" || k.tracker.Swarm() == nil {
		return
	}
	err := k.recorder.UpdateRecordWithRetries(context.WithoutCancel(ctx),
		k.tracker.Latest, recording.AddPendingChecks(k.runs.unrecordedPendingChecks))
	if err != nil {
		recording.WarnOfStateRecordError(k.ws, "Later runs will not check the applications that this run has changed", err)
	}
}
