package runstate

import (
	"cmp"
	"context"
	"reflect"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// maxClockSkew is how far a manager's clock may be behind that of the machine that made the plan.
const maxClockSkew = 10 * time.Second

// AddPendingChecks adds pending checks for changes that have already happened, and writes them to the state record. If
// the write fails the run continues, so that stopped services start again. The end of the command records the checks
// that are still open, or fails.
func (r *Run) AddPendingChecks(ctx context.Context, debts ...state.Debt) {
	if owed := r.mergePendingChecks(debts); owed.Label() != "" && !reflect.DeepEqual(&owed, r.PendingChecks) {
		r.PendingChecks = &owed
		r.tryWritePendingChecks(ctx, owed)
	}
}

// mergePendingChecks returns the run's pending checks merged with the given ones, which it marks with the plan's
// digest.
func (r *Run) mergePendingChecks(debts []state.Debt) state.Owed {
	for i := range debts {
		debts[i].Run = r.Request.Digest
	}
	return health.MergePendingChecks(r.PendingChecks, state.Owed{Debts: debts, GivenUp: r.Plan.GivenUp})
}

// ClearFaultsOfRestoredIDs removes the faults that earlier runs have recorded for the given parts, which this run has restored.
func (r *Run) ClearFaultsOfRestoredIDs(ctx context.Context, parts []string) {
	hasFault := func(d state.Debt) bool { return len(d.Faults) > 0 }
	if len(parts) > 0 && r.LatestObservation.Swarm.Owed != nil &&
		slices.ContainsFunc(r.LatestObservation.Swarm.Owed.Debts, hasFault) {
		r.tryWritePendingChecks(ctx, state.Owed{Restored: parts})
	}
}

// tryWritePendingChecks writes pending checks to the state record. A failure is only noted, and does not stop the run.
func (r *Run) tryWritePendingChecks(ctx context.Context, owed state.Owed) {
	if err := r.writePendingChecks(ctx, owed); err != nil && ctx.Err() == nil {
		_ = r.EmitNote("the swarm has not recorded which applications this run changes: " + err.Error())
	}
}

func (r *Run) writePendingChecks(ctx context.Context, owed state.Owed) error {
	if r.Request.RecordOwed == nil || r.LatestObservation.Swarm == nil {
		return nil
	}
	return r.Request.RecordOwed(ctx, r.LatestObservation, owed)
}

// RecordChecksBeforeChange writes the plan's pending checks to the state record, before the first step that changes an
// application. If it returns an error, the step must not start. It returns no error for the steps of backups and
// recoveries.
func (r *Run) RecordChecksBeforeChange(ctx context.Context, next document.Step) error {
	isOldSwarm := r.Plan.Recovery.MakesCluster() && r.LatestObservation.Swarm != nil &&
		!r.IsEpochStartedByPlan(r.LatestObservation.Swarm.Epoch)
	if r.LatestObservation.Swarm == nil || isOldSwarm || r.hasPersistedPlanChecks {
		return nil
	}
	isChange := next.Shapes() || next.RestoresData() || next.BringsObjects()
	stopsOrAwaits := next.Kind == document.Quiesce || next.Kind == document.Stop || next.Await != nil
	if !isChange && !stopsOrAwaits {
		r.rewriteErasedStateRecord(ctx)
		return nil
	}
	isRequired := isChange && !r.isRecovering()
	if r.hasMergedPlanChecks && !isRequired {
		return nil
	}
	if !r.hasMergedPlanChecks {
		r.PendingChecks = new(r.mergePendingChecks(r.pendingChecksForPlannedServices()))
		r.hasMergedPlanChecks = true
	}
	err := r.writePendingChecks(ctx, *r.PendingChecks)
	r.hasPersistedPlanChecks = err == nil
	if isRequired {
		return err
	}
	return nil // the end of the command tries again, and reports a failure
}

// isRecovering reports whether the plan is a recovery, or restores the applications of an interrupted recovery.
func (r *Run) isRecovering() bool {
	return r.Plan.Recovery != nil || slices.ContainsFunc(r.Plan.Steps, func(s document.Step) bool {
		awaitsAll := s.Await != nil && s.Await.All
		continuesRecovery := s.DataRestore != nil && r.Plan.Epoch != "" && s.DataRestore.ID == r.Plan.Epoch
		return awaitsAll || continuesRecovery
	})
}

// rewriteErasedStateRecord rewrites the state record from a manager's copy if its swarm labels were erased. A backup that
// lacks the epoch label would be suspect.
func (r *Run) rewriteErasedStateRecord(ctx context.Context) {
	if r.LatestObservation.Swarm.Record.CopyFrom != "" && !r.hasRestoredLabels {
		r.hasRestoredLabels = true
		_ = r.writePendingChecks(ctx, state.Owed{}) // the end of the command tries again
	}
}

// pendingChecksForPlannedServices returns a pending check for each service that the plan restarts, stops or waits for.
func (r *Run) pendingChecksForPlannedServices() []state.Debt {
	before := health.Judge(r.LatestObservation, health.Expected{})
	var debts []state.Debt
	for _, f := range r.Plan.Applications {
		debts = append(debts, r.pendingChecksForServiceForecast(f, before)...)
	}
	for _, s := range r.Plan.Steps {
		if s.Await != nil && !r.Journal.Done(s.ID) {
			debts = append(debts, r.PendingChecksForAwaitedServices(s, before)...)
		}
	}
	// A task may exit with status 0 when its engine stops.
	stopsEngine := slices.ContainsFunc(r.Plan.Steps, func(s document.Step) bool { return s.Kind.Effect() == document.EngineStops })
	for i, d := range debts {
		a := r.LatestObservation.Swarm.Application(d.Name)
		hasRunWithoutFinishing := a != nil && a.Ran() && a.Completed == 0
		endsOnExitZero := a != nil && a.RestartCondition == "on-failure"
		mayEndWithEngine := stopsEngine && r.Plan.MayForce(d.Name)
		mayLookFinished := hasRunWithoutFinishing && (endsOnExitZero || mayEndWithEngine)
		debts[i].MustStay = d.MustStay || (r.Plan.Recovery == nil && mayLookFinished)
		if r.Plan.Recovery == nil && a != nil && slices.ContainsFunc(a.Tasks, r.stopsSlowRestartingTask) {
			newest := slices.MaxFunc(a.Tasks, func(x, y state.PlannedTask) int { return x.CreatedAt.Compare(y.CreatedAt) })
			debts[i].MustStay, debts[i].Since = true, newest.CreatedAt // the task may be newer than a saved plan
		}
	}
	return debts
}

// stopsSlowRestartingTask reports whether the plan stops the engine of a task whose replacement would wait for a long
// restart delay.
func (r *Run) stopsSlowRestartingTask(t state.PlannedTask) bool {
	return t.IsSlowToReplace() && slices.ContainsFunc(r.Plan.Steps, func(s document.Step) bool {
		h := r.LatestObservation.Host(s.Node)
		return s.Kind.Effect() == document.EngineStops && h != nil && h.IsNode(t.NodeID)
	})
}

// pendingChecksForServiceForecast returns the pending check for a service that the plan restarts or leaves waiting,
// which expects the replicas that run now. It returns nil for a service that is already down, since the plan is not the
// cause.
func (r *Run) pendingChecksForServiceForecast(f document.Forecast, before []health.Finding) []state.Debt {
	now := lists.Find(before, func(o health.Finding) bool { return o.Name == f.Name && o.Node == "" })
	isDrained := slices.ContainsFunc(r.Plan.Steps, func(s document.Step) bool {
		return s.Change != nil && s.Change.Availability == state.AvailabilityDrain && slices.Contains(f.Before, s.Node)
	})
	debt := state.Debt{
		Name:     f.Name,
		Action:   state.ActionRestarted,
		Replicas: now.Running,
		Since:    r.Plan.PlannedAt.Add(-maxClockSkew),
	}
	switch {
	// an await step covers whatever must come back
	case f.Container || f.Refused || now.Running == 0 || r.Plan.Recovery != nil:
		return nil
	case f.Outcome == document.Restarts && f.IsForced && f.Replicas != nil:
		debt.Replicas = max(debt.Replicas, f.Replicas.Least)
	case f.Outcome == document.Restarts:
	case f.Outcome == document.MayNotRun:
		debt.MayWait = isDrained
	case isDrained && (f.Outcome == document.Waits || f.Outcome == document.NoNode):
		debt.Action, debt.MayWait = state.ActionStopped, true
	case f.Outcome == document.NoNode && f.Replicas != nil && f.Replicas.Least > 0:
		debt.Replicas = min(debt.Replicas, f.Replicas.Least)
	case f.Outcome == document.WithoutData && f.IsForced:
	default:
		return nil
	}
	return []state.Debt{debt}
}

// PendingChecksForAwaitedServices returns the pending checks for the services that a step waits for. before holds the
// health findings from before the plan's changes, and may be nil.
func (r *Run) PendingChecksForAwaitedServices(s document.Step, before []health.Finding) (debts []state.Debt) {
	debt := state.Debt{Action: r.pendingCheckActionName(s), Replicas: 1, AllPlaced: true, MayWait: s.Await.All}
	leavesDataUnchecked := func(h document.Hazard) bool { return h.Code == diag.NodeNotChecked }
	debt.HasUncheckedData = slices.Contains(r.Plan.Asked, "-only=missing") &&
		slices.ContainsFunc(r.Plan.Hazards, leavesDataUnchecked)
	names := s.Await.Services
	if s.Await.All {
		if r.LatestObservation.Swarm == nil {
			return nil // The services are unknown. The step adds their checks once a manager answers.
		}
		isToRun := func(a state.Application) bool {
			return a.IsToRun() || health.JudgeService(r.LatestObservation, a.Name).State == health.Stopped
		}
		names = lists.Map(lists.Filter(r.LatestObservation.Swarm.Applications, isToRun),
			func(a state.Application) string { return a.Name })
	} else {
		debt.Since = r.Plan.PlannedAt.Add(-maxClockSkew)
	}
	for _, debt.Name = range names {
		was := lists.Find(before, func(o health.Finding) bool { return o.Name == debt.Name && o.Node == "" })
		debts = append(debts, r.withRestartPolicy(s, debt))
		hasOwnFault := was.Blame() == health.Itself && was.Running > 0 && was.Unplaced == 0
		if hasOwnFault && s.Shapes() {
			debts[len(debts)-1].AllPlaced = false
		}
	}
	return debts
}

// withRestartPolicy adjusts a pending check for a service whose tasks the plan ends, and which the swarm does not
// replace at once.
func (r *Run) withRestartPolicy(s document.Step, debt state.Debt) state.Debt {
	var a *state.Application
	epoch := ""
	if swarm := r.LatestObservation.Swarm; swarm != nil {
		a, epoch = swarm.Application(debt.Name), swarm.Epoch
	}
	isSlow := slices.Contains(s.Await.SlowToRestart, debt.Name)
	neverFinishes := a != nil && a.RestartCondition == "" // the condition any restarts a task that exits with 0, too
	debt.MustStay = isSlow || neverFinishes && r.Plan.MayForce(debt.Name)
	if isSlow && debt.Since.IsZero() {
		debt.Since = lineage.EpochStart(cmp.Or(s.Recovery, epoch))
	}
	return debt
}

// PendingCheckForContainer returns the pending check for a container that a step waits for.
func (r *Run) PendingCheckForContainer(s document.Step, c document.ContainerAt) state.Debt {
	return state.Debt{Name: c.Name, Node: c.Node, Action: r.pendingCheckActionName(s), MayBeUnhealthy: c.Unhealthy}
}

// pendingCheckActionName returns the state.Debt action that describes what the plan does to the workloads that a step waits for.
func (r *Run) pendingCheckActionName(s document.Step) string {
	switch {
	case s.RestoresData() || s.BringsObjects() || r.Plan.Recovery.MakesCluster():
		return state.ActionRestored
	case s.Shapes():
		return state.ActionRestarted
	}
	return state.ActionStarted
}
