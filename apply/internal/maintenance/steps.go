// Package maintenance runs the steps of rolling reboots and Docker upgrades.
//
// The state record, and not the journal, decides whether a node's steps run, because another machine may have
// continued the maintenance. Any failure closes the journal, and the next plan continues from that record.
package maintenance

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/requeen/requeen/apply/internal/restore"
	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/scaling"
	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// Runner runs the maintenance steps of one plan.
type Runner struct {
	*step.SharedRunState
	Services   *scaling.ServiceScaler
	Restores   *restore.Runner
	Shaper     ports.Shaper
	Hosts      ports.Hosts
	Maintainer ports.Maintainer

	// record is the maintenance as this attempt has last read or written it, or nil before that.
	record *state.Maintenance
	// doneNodes lists the nodes that turned out to need nothing, so that their steps are skipped.
	doneNodes []string
}

// task holds the state of a running maintenance step.
type task struct {
	*step.Task
	runner *Runner
	work   *document.MaintenanceWork
}

type kind = step.Kind[*task]

func (r *Runner) newTask(t *step.Task) *task {
	return &task{Task: t, runner: r, work: t.Step.Maintenance}
}

// RegisterStepKinds registers the maintenance steps in the table, which must already have the steps that change nodes.
// Once a node has restarted, even an interrupted run lets it take tasks again.
func (r *Runner) RegisterStepKinds(table step.ImplementationTable) {
	step.Register(table, document.ForMaintenance, r.newTask, map[document.Kind]kind{
		document.Preflight: {IsAlreadyDone: probePreflight, Wait: preflight},
		document.EnterMaintenance: {
			IsAlreadyDone: probeEnter, CheckPreconditions: guardEnter, Act: enter, Wait: awaitScheduledRuns,
		},
		document.Install:          {IsAlreadyDone: probeInstall, CheckPreconditions: guardRestart, Wait: install},
		document.Reboot:           {IsAlreadyDone: probeReboot, CheckPreconditions: guardRestart, Wait: reboot},
		document.Start:            {Wait: awaitDocker, RunsAfterInterrupt: true},
		document.Unlock:           {Wait: unlock, RunsAfterInterrupt: true},
		document.CheckMounts:      {Wait: awaitMounts, RunsAfterInterrupt: true},
		document.AwaitServices:    {Wait: awaitServices},
		document.Check:            {Act: verify},
		document.LeaveMaintenance: {IsAlreadyDone: probeLeave, Act: leave},
	})
	for _, name := range document.Kinds() {
		if !slices.Contains(name.Purposes(), document.ForMaintenance) {
			continue
		}
		row := table.Get(document.ForMaintenance, name)
		if row.Run == nil {
			row = table.Get(document.ForShape, name)
			row.RunsAfterInterrupt = name == document.UpdateNode
		}
		table.Set(document.ForMaintenance, name, r.withMaintenanceChecks(row))
	}
}

// withMaintenanceChecks extends a step's implementation with what all steps of a maintenance have in common.
func (r *Runner) withMaintenanceChecks(row step.Implementation) step.Implementation {
	validate, run := row.Validate, row.Run
	row.Validate = func(s document.Step) error {
		if validate == nil {
			return validateStep(s)
		}
		return errors.Join(validateStep(s), validate(s))
	}
	row.Run = func(ctx context.Context, base *step.Task) error {
		t := r.newTask(base)
		switch isNeeded, err := t.isNeeded(ctx); {
		case err != nil:
			return t.RecordFailure(t.explainFailure(ctx, err))
		case !isNeeded:
			return t.JournalNothingToDo(t.Step.Node + " needs no restart any more")
		}
		return t.explainFailure(ctx, run(ctx, base))
	}
	return row
}

func validateStep(s document.Step) error {
	var missing string
	switch {
	case s.Node == "" || s.NodeID == "" || s.Maintenance == nil:
		missing = "node"
	case s.Kind == document.Reboot && s.Maintenance.BootID == "":
		missing = "boot ID"
	case s.Kind == document.Install && s.Maintenance.EngineVersion == "":
		missing = "Docker version"
	case (s.Kind == document.Install || s.Kind == document.Check) && s.Command == "":
		missing = "command"
	case s.Kind == document.AwaitServices && s.Await == nil:
		missing = "services"
	default:
		return nil
	}
	return fmt.Errorf("step %d (%s %s) names no %s", s.ID, s.Kind, s.Node, missing)
}

// isNeeded reports whether the step has to run, and returns an error if it must not.
func (t *task) isNeeded(ctx context.Context) (bool, error) {
	r := t.runner
	if r.record == nil {
		if err := t.Observe(ctx); err != nil {
			return false, err
		}
		r.record = new(t.LatestObservation.UnfinishedMaintenance())
	}
	switch {
	case t.Step.Kind == document.Preflight, t.Step.Kind == document.EnterMaintenance, t.Step.Kind == document.LeaveMaintenance:
		return true, nil
	case slices.Contains(r.doneNodes, t.Step.Node):
		return false, nil
	case !t.isCurrentNode():
		return false, t.StalePlanError(t.SingleNodeChangeList(stale.RunGone,
			"Another run has ended the maintenance of %s", t.Step.Node))
	case t.Step.Kind != document.TieService && !isDrain(t.Step):
		return true, nil
	case !t.needsRestart():
		return false, nil
	case isDrain(t.Step):
		return true, t.guardDrain(ctx)
	}
	return true, nil
}

func isDrain(s document.Step) bool {
	return s.Change != nil && s.Change.Availability == state.AvailabilityDrain
}

// isCurrentNode reports whether the record has the step's node as the one in maintenance.
func (t *task) isCurrentNode() bool {
	current := t.runner.record.Current
	return current != nil && current.NodeID == t.Step.NodeID
}

// sibling returns the first step of a kind in the maintenance of the same node. Its ID is 0 if there is none.
func (t *task) sibling(k document.Kind) document.Step {
	return lists.Find(t.nodeSteps(), func(s document.Step) bool { return s.Kind == k })
}

// nodeSteps returns all steps in the maintenance of the step's node.
func (t *task) nodeSteps() []document.Step {
	return lists.Filter(t.Plan.Steps, func(s document.Step) bool { return s.Maintains() && s.Node == t.Step.Node })
}

// needsRestart reports whether, by the latest observation, the plan may still have to reboot or upgrade the node.
func (t *task) needsRestart() bool {
	h, reboot, install := t.LastObservedHost(t.Step.Node), t.sibling(document.Reboot), t.sibling(document.Install)
	needsReboot := reboot.ID != 0 && !h.HasRebootedSince(reboot.Maintenance.BootID)
	needsInstall := install.ID != 0 && state.CompareEngines(h.Engine.Version, install.Maintenance.EngineVersion) != 0
	mayHaveFailed := install.ID != 0 && h.HasUnfinishedInstall
	return needsReboot || needsInstall || mayHaveFailed
}

// guardDrain refuses to drain a node on which a service with mounts runs that the plan has not accounted for, or whose
// constraint a deployment has removed. Such a service could start on another node without its data.
func (t *task) guardDrain(ctx context.Context) error {
	if t.IsStopRequested() {
		return runerr.ErrInterrupted
	}
	return t.CheckPreconditions(ctx, func() (changes []stale.Change) {
		for _, a := range t.LatestObservation.Swarm.Applications {
			isHere := slices.ContainsFunc(a.Tasks, func(task state.PlannedTask) bool { return task.NodeID == t.Step.NodeID })
			isSafe := len(a.Mounts) == 0 || a.Mode != state.ModeReplicated || slices.Contains(t.work.Unconstrained, a.Name)
			if isHere && !isSafe && state.HomeIn(a.Constraints) != state.Home(t.Step.NodeID) {
				changes = append(changes, t.SingleNodeChangeList(stale.ServicesMoved,
					"%s was deployed or moved to %s after the plan was made, so the drain could separate it from its data",
					a.Name, t.Step.Node)...)
			}
		}
		return append(changes, t.missingManagers()...)
	})
}

// missingManagers returns a change for each other manager that is not fully up.
func (t *task) missingManagers() (changes []stale.Change) {
	for _, n := range t.LatestObservation.Swarm.Nodes {
		if n.Votes() && n.ID != t.Step.NodeID && !n.Manages() {
			changes = append(changes, t.SingleNodeChangeList(stale.ManagerLost, "The manager %s is not reachable", n.Hostname)...)
		}
	}
	return changes
}
