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
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// clockSlack is how far a manager's clock may be behind that of the machine that made the plan.
const clockSlack = 10 * time.Second

// Owe adds debts for what has happened already, and records them. If that fails the run continues, so that stopped
// services start again. The end of the command records what is still open, or fails.
func (r *Run) Owe(ctx context.Context, debts ...state.Debt) {
	if owed := r.withDebts(debts); owed.Label() != "" && !reflect.DeepEqual(&owed, r.Owed) {
		r.Owed = &owed
		r.recordOwed(ctx, owed)
	}
}

// withDebts returns what the run owes with some further debts.
func (r *Run) withDebts(debts []state.Debt) state.Owed {
	for i := range debts {
		debts[i].Run = r.Request.Digest
	}
	return health.Merge(r.Owed, state.Owed{Debts: debts, GivenUp: r.Plan.GivenUp})
}

// EndFaults removes the faults that earlier runs have recorded for some parts, which this run has restored.
func (r *Run) EndFaults(ctx context.Context, parts []string) {
	hasFault := func(d state.Debt) bool { return d.Fault != "" }
	if len(parts) > 0 && r.Seen.Swarm.Owed != nil && slices.ContainsFunc(r.Seen.Swarm.Owed.Debts, hasFault) {
		r.recordOwed(ctx, state.Owed{Restored: parts})
	}
}

// recordOwed writes to the state record where a failure must not stop the run.
func (r *Run) recordOwed(ctx context.Context, owed state.Owed) {
	if err := r.writeRecord(ctx, owed); err != nil && ctx.Err() == nil {
		_ = r.Mention("the swarm has not recorded which applications this run changes: " + err.Error())
	}
}

func (r *Run) writeRecord(ctx context.Context, owed state.Owed) error {
	if r.Request.RecordOwed == nil || r.Seen.Swarm == nil {
		return nil
	}
	return r.Request.RecordOwed(ctx, r.Seen, owed)
}

// OweAhead records what the plan promises, before the first step that changes an application. After an error the step
// must not start. Steps of backups and recoveries get no error.
func (r *Run) OweAhead(ctx context.Context, next plan.Step) error {
	isOldSwarm := r.Plan.Recovery.MakesCluster() && r.Seen.Swarm != nil && !r.Opens(r.Seen.Swarm.Epoch)
	if r.Seen.Swarm == nil || isOldSwarm || r.hasRecorded {
		return nil
	}
	isChange := next.Shapes() || next.RestoresData() || next.BringsObjects()
	stopsOrAwaits := next.Kind == plan.Quiesce || next.Kind == plan.Stop || next.Await != nil
	if !isChange && !stopsOrAwaits {
		r.restoreLabels(ctx)
		return nil
	}
	isRequired := isChange && !r.isRecovering()
	if r.hasOwed && !isRequired {
		return nil
	}
	if !r.hasOwed {
		r.hasOwed, r.Owed = true, new(r.withDebts(r.plannedDebts()))
	}
	err := r.writeRecord(ctx, *r.Owed)
	if r.hasRecorded = err == nil; isRequired {
		return err
	}
	return nil // the end of the command tries again, and reports a failure
}

// isRecovering reports whether the plan is a recovery, or brings back the applications of an interrupted one.
func (r *Run) isRecovering() bool {
	return r.Plan.Recovery != nil || slices.ContainsFunc(r.Plan.Steps, func(s plan.Step) bool {
		awaitsAll := s.Await != nil && s.Await.All
		continuesRecovery := s.DataRestore != nil && r.Plan.Epoch != "" && s.DataRestore.ID == r.Plan.Epoch
		return awaitsAll || continuesRecovery
	})
}

// restoreLabels writes erased labels back from a manager's copy. A backup that lacks the epoch would be suspect.
func (r *Run) restoreLabels(ctx context.Context) {
	if r.Seen.Swarm.Record.CopyFrom != "" && !r.hasRestoredLabels {
		r.hasRestoredLabels = true
		_ = r.writeRecord(ctx, state.Owed{}) // the end of the command tries again
	}
}

// plannedDebts returns what the plan promises for the applications.
func (r *Run) plannedDebts() []state.Debt {
	before := health.Judge(r.Seen, health.Expected{})
	var debts []state.Debt
	for _, f := range r.Plan.Applications {
		debts = append(debts, r.forecastDebts(f, before)...)
	}
	for _, s := range r.Plan.Steps {
		if s.Await != nil && !r.Journal.Done(s.ID) {
			debts = append(debts, r.ServiceDebts(s, before)...)
		}
	}
	stopsEngine := slices.ContainsFunc(r.Plan.Steps, func(s plan.Step) bool { return s.Kind == plan.Stop }) // a task may end with status 0 then
	for i, d := range debts {
		a := r.Seen.Swarm.Application(d.Name)
		hasRunWithoutFinishing := a != nil && a.Ran() && a.Completed == 0
		endsOnExitZero := a != nil && a.RestartCondition == "on-failure"
		mayEndWithEngine := stopsEngine && r.Plan.MayForce(d.Name)
		debts[i].MustStay = d.MustStay || r.Plan.Recovery == nil && hasRunWithoutFinishing && (endsOnExitZero || mayEndWithEngine)
		if r.Plan.Recovery == nil && a != nil && slices.ContainsFunc(a.Tasks, r.stopsSlowTask) {
			newest := slices.MaxFunc(a.Tasks, func(x, y state.PlannedTask) int { return x.CreatedAt.Compare(y.CreatedAt) })
			debts[i].MustStay, debts[i].Since = true, newest.CreatedAt // which may be later than a saved plan
		}
	}
	return debts
}

// stopsSlowTask reports whether the plan stops the engine of a task whose successor would wait out a long restart delay.
func (r *Run) stopsSlowTask(t state.PlannedTask) bool {
	return t.IsSlowToReplace() && slices.ContainsFunc(r.Plan.Steps, func(s plan.Step) bool {
		return s.Kind == plan.Stop && cmp.Or(r.Seen.Host(s.Node), &state.Host{}).IsNode(t.NodeID)
	})
}

// forecastDebts returns the debt for a service that the plan restarts or lets wait: it gets the replicas back that run
// now. One that is down already is down for its own reasons.
func (r *Run) forecastDebts(f plan.Forecast, before []health.Finding) []state.Debt {
	now := lists.Find(before, func(o health.Finding) bool { return o.Name == f.Name && o.Node == "" })
	isDrained := slices.ContainsFunc(r.Plan.Steps, func(s plan.Step) bool {
		return s.Change != nil && s.Change.Availability == state.AvailabilityDrain && slices.Contains(f.Before, s.Node)
	})
	debt := state.Debt{Name: f.Name, Action: state.DebtRestarted, Replicas: now.Running, Since: r.Plan.PlannedAt.Add(-clockSlack)}
	switch {
	case f.Container || f.Refused || now.Running == 0 || r.Plan.Recovery != nil: // their waits name what comes back
		return nil
	case f.Outcome == document.Restarts && f.IsForced && f.Replicas != nil:
		debt.Replicas = max(debt.Replicas, f.Replicas.Least)
	case f.Outcome == document.Restarts:
	case f.Outcome == document.MayNotRun:
		debt.MayWait = isDrained
	case isDrained && (f.Outcome == document.Waits || f.Outcome == document.NoNode):
		debt.Action, debt.MayWait = state.DebtStopped, true
	case f.Outcome == document.NoNode && f.Replicas != nil && f.Replicas.Least > 0:
		debt.Replicas = min(debt.Replicas, f.Replicas.Least)
	case f.Outcome == document.WithoutData && f.IsForced:
	default:
		return nil
	}
	return []state.Debt{debt}
}

// ServiceDebts returns the debts for the services that a step waits for. before are the findings from before the
// plan's changes, or nil.
func (r *Run) ServiceDebts(s plan.Step, before []health.Finding) (debts []state.Debt) {
	debt := state.Debt{Action: r.action(s), Replicas: 1, AllPlaced: true, MayWait: s.Await.All}
	leavesDataUnchecked := func(h plan.Hazard) bool { return h.Code == diag.NodeNotChecked }
	debt.HasUncheckedData = slices.Contains(r.Plan.Asked, "-only=missing") && slices.ContainsFunc(r.Plan.Hazards, leavesDataUnchecked)
	names := s.Await.Services
	if s.Await.All {
		isToRun := func(a state.Application) bool {
			return a.IsToRun() || health.Service(r.Seen, a.Name).State == health.Stopped
		}
		names = lists.Map(lists.Filter(cmp.Or(r.Seen.Swarm, &state.Swarm{}).Applications, isToRun), func(a state.Application) string { return a.Name })
	} else {
		debt.Since = r.Plan.PlannedAt.Add(-clockSlack)
	}
	for _, debt.Name = range names {
		was := lists.Find(before, func(o health.Finding) bool { return o.Name == debt.Name && o.Node == "" })
		debts = append(debts, r.withRestartPolicy(s, debt))
		if hasOwnFault := was.Blame() == health.Itself && was.Running > 0 && was.Unplaced == 0; hasOwnFault && s.Shapes() {
			debts[len(debts)-1].AllPlaced = false
		}
	}
	return debts
}

// withRestartPolicy returns a debt that accounts for tasks which the plan ends, and which the swarm does not replace at once.
func (r *Run) withRestartPolicy(s plan.Step, debt state.Debt) state.Debt {
	swarm := cmp.Or(r.Seen.Swarm, &state.Swarm{})
	isSlow := slices.Contains(s.Await.SlowToRestart, debt.Name)
	a := swarm.Application(debt.Name)
	neverFinishes := a != nil && a.RestartCondition == "" // the condition any restarts a task that exits with 0, too
	debt.MustStay = isSlow || neverFinishes && r.Plan.MayForce(debt.Name)
	if isSlow && debt.Since.IsZero() {
		debt.Since = lineage.BegunAt(cmp.Or(s.Recovery, swarm.Epoch))
	}
	return debt
}

// ContainerDebt returns the debt for a container that a step waits for.
func (r *Run) ContainerDebt(s plan.Step, c plan.ContainerAt) state.Debt {
	return state.Debt{Name: c.Name, Node: c.Node, Action: r.action(s), MayBeUnhealthy: c.Unhealthy}
}

// action returns what a plan does to the workloads that its step waits for.
func (r *Run) action(s plan.Step) string {
	switch {
	case s.RestoresData() || s.BringsObjects() || r.Plan.Recovery.MakesCluster():
		return state.DebtRestored
	case s.Shapes():
		return state.DebtRestarted
	}
	return state.DebtStarted
}
