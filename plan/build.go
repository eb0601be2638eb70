package plan

import (
	"errors"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/copyof"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/shape"
)

// Build decides what to do. The same input gives the same plan, byte for byte.
// An error says that the plan would break an invariant: a mistake of this
// package, never of the operator's.
func Build(in Input) (*document.Plan, error) { return buildUpTo(wholePlan, in) }

// Refusals returns the unmet goals of the plan that Build makes, if that has no steps and needs no decrypted backup. It
// runs the same phases, but stops as soon as a restore of parts or files has its steps.
func Refusals(in Input) []cluster.Unmet {
	p, err := buildUpTo(acceptance, in)
	if err != nil || len(p.Steps) > 0 || p.Opens != nil {
		return nil
	}
	return p.Unmet
}

// extent says how much of a plan is needed.
type extent int

const (
	wholePlan  extent = iota
	acceptance        // only whether it has steps, and why not
)

func buildUpTo(needed extent, in Input) (*document.Plan, error) {
	if in.Config == nil || in.State == nil {
		return nil, errors.New("plan: a configuration and an observation are needed")
	}
	in, err := normalizeTargets(in)
	if err != nil {
		return nil, err
	}
	if in.Config.IsCopy() {
		if u := copyof.CheckRequest(in); u != nil {
			return refused(in, *u)
		}
		in = copyof.WithoutUnrequestedWAL(in)
	}
	// If the forecast parts a service from its data, the plan is made again with restraints that prevent it.
	for restraints := (shape.NodeChangePrecautions{}); ; {
		p, err := build(needed, in, restraints)
		if err != nil {
			return nil, fmt.Errorf("plan: %w", err)
		}
		var isNew bool
		if restraints, isNew = p.shape.PrecautionsForReplanning(); !isNew {
			return unlessRefused(in, p)
		}
	}
}

// unlessRefused returns the plan, or one without steps if -exclude has a name that matches nothing, or if a copy must not
// run it.
func unlessRefused(in Input, made *planner) (*document.Plan, error) {
	if unmatched := made.refusalsForUnmatchedExcludes(in.Exclude); len(unmatched) > 0 {
		return refused(in, unmatched...)
	}
	if made.refusalOfCopy != nil {
		return refused(in, *made.refusalOfCopy)
	}
	return made.Plan, nil
}

// refused returns a plan that has only some unmet goals.
func refused(in Input, goals ...cluster.Unmet) (*document.Plan, error) {
	p := newPlanner(in, shape.NodeChangePrecautions{})
	for _, u := range goals {
		p.AddUnmetGoal(u)
	}
	p.addHazardsAndSummary()
	if err := p.checkInvariantsAndSetPicture(); err != nil {
		return nil, fmt.Errorf("plan: %w", err)
	}
	return p.Plan, nil
}

// build makes one plan: it joins the configuration with the observation, chooses the kind of plan, adds its steps,
// forecasts what they do to the applications, and checks them in a simulation.
func build(needed extent, in Input, restraints shape.NodeChangePrecautions) (*planner, error) {
	p := newPlanner(in, restraints)
	kind := kindOf(p.Draft)
	if kind == cutOver { // its steps stand for plans that are simulated when they are made
		p.planCutOver()
		return p, nil
	}
	// Nothing takes the steps of such a restore away again, unless it is for a copy.
	p.stopsAtRestoreSteps = needed == acceptance && (kind == partsRestore || kind == filesRestore) && !in.Config.IsCopy()
	if err := p.runPhases(p.phasesOf(kind)); err != nil {
		return nil, err
	}
	if p.stopsAtRestoreSteps && len(p.Plan.Steps) > 0 {
		return p, nil
	}
	if kind == ordinary || kind == partial {
		var err error
		if p, err = p.withMaintenance(); err != nil {
			return nil, err
		}
	}
	if in.Config.IsCopy() {
		p.refusalOfCopy = copyof.Complete(p.Draft)
	}
	p.finder.WarnOfChosenCopies()
	p.shape.AddWorkloadForecast()
	p.restores.Data.WarnOfEarlierRestores()
	p.restores.Data.WarnOfSourcesFromDifferentTimes()
	p.restores.Data.RecordRevertedDatabaseMembers()
	p.addHazardsAndSummary()
	return p, p.checkInvariantsAndSetPicture()
}

// planKind is what a plan is for.
type planKind int

const (
	ordinary       planKind = iota // all that the configuration declares, after a recovery if the swarm needs one
	partial                        // -target
	swarmRestore                   // -restore of the swarm itself
	partsRestore                   // -restore of data, objects or applications into a swarm that lives
	filesRestore                   // -restore with -files
	pruneOnly                      // backup prune
	laterSchedules                 // the schedules that an earlier plan has announced
	cutOver                        // -cut-over
	creation                       // -create, unless the swarm that it has made answers
	moveStage                      // one stage of a cut-over, or of a copy ahead
)

func kindOf(d *draft.Draft) planKind {
	switch in := d.In; {
	case in.Move.CutOver:
		return cutOver
	case in.Move.Stage != "":
		return moveStage
	case len(in.Schedules) > 0:
		return laterSchedules
	case in.Prune:
		return pruneOnly
	case in.Create && (in.State.Swarm == nil || in.State.Swarm.CreatedAs != in.Config.Cluster.Name):
		return creation
	case d.IsLimitedByTargetFlag():
		return partial
	case in.Restore == "":
		return ordinary
	case len(in.Files) > 0:
		return filesRestore
	case !d.FlagsSelectPart(PartSwarm):
		return partsRestore
	}
	return swarmRestore
}

// A phase adds steps, or says why a goal is not reached. Steps run in the order of their phases. Only the planner's
// own phases (phases.go) can end a plan early.
//
// A new kind of step is written by a phase of its room: see phases.go in internal/backup, internal/recovery,
// internal/shape, internal/restore or internal/schedule. A new phase gets a line in one of the lists below. The kind
// itself is declared in document/kinds.go, and runs in apply's room of the same name; internal/README.md has the recipe.
type phase func()

func (p *planner) phasesOf(kind planKind) []phase {
	switch kind {
	case moveStage:
		return []phase{p.refuseWrongClusterOrBackupTime, p.moves.PlanMoveStage}
	case laterSchedules:
		return []phase{p.refuseWrongClusterOrBackupTime, p.refuseDuringMove, p.schedules.PlanAnnouncedSchedules}
	case pruneOnly:
		return []phase{p.refuseWrongClusterOrBackupTime, p.refuseDuringMove, p.backups.PruneOnly}
	case creation:
		return []phase{p.refuseWrongClusterOrBackupTime, p.reportUnidentifiedNodes, p.shape.ReportObstaclesToCreation, p.stopIfGoalsUnmet, p.findDueBackups, p.backups.ReportBlockedBackups, p.stopIfGoalsUnmet,
			p.shape.PlanSwarmCreation, p.planSealsOfNewSwarm, p.schedules.AnnounceFirstBackupsAndSchedules}
	case filesRestore:
		return append(p.opening(), p.planFilesRestore, p.reportForks, p.reportStateRecordProblem)
	case partsRestore:
		return append(p.opening(), p.planPartsRestore, p.reportForks, p.reportStateRecordProblem)
	case swarmRestore:
		return slices.Concat(p.opening(), []phase{p.planSwarmRestore}, p.upkeep())
	case partial: // recoveries are planned as a whole
		return slices.Concat(p.opening(), p.upkeep())
	}
	return slices.Concat(p.opening(), p.recovering(), p.upkeep())
}

// opening finds the backups that are due, and tidies up after interrupted runs.
func (p *planner) opening() []phase {
	return []phase{
		p.refuseWrongClusterOrBackupTime,
		p.refuseDuringMove,
		p.reportUnidentifiedNodes,
		p.findDueBackups,
		p.refusePartialRecovery,
		p.backups.ReportBlockedBackups,
		p.planSeals,
		p.backups.ResumeServices,
		p.backups.FinishInterruptedRuns,
	}
}

// recovering brings back a swarm that has no leader, or continues an interrupted recovery.
//
// PlanRecovery plans a new recovery whole, by the lowest rung that serves: start, force or restore.
// internal/recovery/order.go lists the phases of the last two.
// The other phases finish what an earlier run has begun. The checks, the first backups and the schedules follow in upkeep.
func (p *planner) recovering() []phase {
	return []phase{
		p.recovery.PlanRecovery,
		p.recovery.StartWorkersAndAwaitServices,
		p.reportRecreatedSwarm,
		p.recovery.RejoinNodes,
		p.restores.PlanRestOfInterruptedRestores,
		p.restores.PlanEndOfInterruptedRecovery,
		p.backups.PlanUnstoredUndoChanges,
	}
}

// upkeep brings backups, nodes and schedules to what is declared.
func (p *planner) upkeep() []phase {
	if p.In.AsOf != "" { // no repository can be written to, so backups and schedules follow in plans of their own
		return []phase{
			p.recovery.StartInactiveNodes,
			p.recovery.PlanVerifyCommands,
			p.shape.ChooseRestoresForEmptyHosts,
			p.recovery.ReportNoLeaderIfUnexplained,
			p.shape.PlanNodesAndSettings,
			p.schedules.AnnounceFirstBackupsAndSchedules,
		}
	}
	return []phase{
		p.recovery.StartInactiveNodes,
		p.backups.MarkDueIfDataNowReadable,
		p.recovery.PlanVerifyCommands,
		p.backups.PlanBackupEndingRecovery,
		p.shape.ChooseRestoresForEmptyHosts,
		p.recovery.ReportNoLeaderIfUnexplained,
		p.backups.DeferSafeBackupsPastRecovery,
		p.backups.ReportBackupsWaitingForSwarm,
		p.backups.PlanWALSlots,
		p.backups.PlanDueBackupsUnlessRecovering,
		p.moves.AnnounceCopyAhead,
		p.shape.AnnouncePostponedNodes,
		p.backups.ReportStaleSources,
		p.shape.PlanNodesAndSettings,
		p.stopIfRecoveryRefused,
		p.planSchedules, // before a copy, which can take a day: from then on others may change the cluster
		p.backups.WAL.PlanSlotRemovals,
		p.backups.CopyAndPrune.PlanCopies,
		p.backups.CopyAndPrune.PlanPrune,
		p.reportForks,
		p.reportStateRecordProblem,
	}
}
