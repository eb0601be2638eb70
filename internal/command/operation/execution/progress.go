package execution

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/command/operation/assessment"
	"github.com/requeen/requeen/internal/command/operation/observation"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/plan/document"
)

// Progress is the record of what a command has done so far. It is a value: each stage that runs plans takes it, and
// returns an extended copy, which is valid even together with an error.
type Progress struct {
	planning.Basis
	// Plan is the last plan that apply has taken up, by which the command's result is judged. It is nil before the first.
	Plan *document.Plan
	// Runs lists the runs in their order, without their observations.
	Runs []Run
	// UserTasks lists what the user has to do afterwards.
	UserTasks []document.Hazard
}

// WithRun returns the progress after a run.
func (p Progress) WithRun(run Run) Progress {
	p.Known = run.Known
	// A scheduled run may retry for hours, so the record must not keep each attempt's observations in memory.
	run.Known, run.active = observation.Knowledge{}, nil
	p.Runs = append(slices.Clip(p.Runs), run)
	return p.WithTasks(run.ContainerHostnameTasks...).WithTasks(run.UserTasks...)
}

// WithMoveRun returns the progress after a run in the workspace of a move's source or target cluster. The run's
// observations are of another configuration, and the move reports its own tasks, so neither is taken over.
func (p Progress) WithMoveRun(run Run) Progress {
	if run.Purpose != ForAuxiliaryWork {
		run.Purpose = ForMove
	}
	run.Known, run.UserTasks = p.Known, nil
	return p.WithRun(run)
}

// WithTasks returns the progress with more tasks. It skips those that are already listed.
func (p Progress) WithTasks(tasks ...document.Hazard) Progress {
	p.UserTasks = lists.AppendIfAbsent(slices.Clip(p.UserTasks), tasks...)
	return p
}

// WithEarlierBackupsNotCounted returns a progress in which the backups so far no longer count as made by the command.
func (p Progress) WithEarlierBackupsNotCounted() Progress {
	p.Runs = lists.Map(p.Runs, func(run Run) Run {
		run.Backups = nil
		return run
	})
	return p
}

// MayHaveChangedApplications reports whether a step may have changed an application.
func (p Progress) MayHaveChangedApplications() bool {
	return slices.ContainsFunc(p.Runs, func(run Run) bool { return run.Purpose != ForAuxiliaryWork })
}

// ViewOfLastRun returns the view of the last run of a plan, or nil if there is none.
func (p Progress) ViewOfLastRun(shown *document.Plan) *view.Run {
	for _, run := range slices.Backward(p.Runs) {
		if run.Plan == shown && run.View != nil {
			return run.View
		}
	}
	return nil
}

// EndedBeforePlanFileConfirmed reports whether Plan comes from a file, and its last run has ended before the plan was confirmed.
func (p Progress) EndedBeforePlanFileConfirmed() bool {
	for _, run := range slices.Backward(p.Runs) {
		if run.Plan == p.Plan && run.Purpose == ForPlan {
			return run.EndedBeforePlanFileConfirmed
		}
	}
	return false
}

// BackupsOfLastPlanRun returns the backups of the command's last run of a plan.
func (p Progress) BackupsOfLastPlanRun() (backups assessment.NewBackups) {
	for _, run := range p.Runs {
		switch run.Purpose {
		case ForPlan:
			backups = assessment.NewBackups{Made: run.Backups, MissingSourcesByBackupID: run.LeftOut}
		case ForSchedules:
			backups.MissingSourcesByBackupID = run.LeftOut
		}
	}
	return backups
}

// DataIDsWithAbandonedCopies returns the IDs of the data whose former copies the command gives up, by its plan or by
// its approvals.
func (p Progress) DataIDsWithAbandonedCopies() []string {
	if p.Plan == nil {
		return p.Approvals.AcceptedCurrentCopyDataIDs
	}
	return slices.Concat(p.Plan.GivenUp, p.Approvals.AcceptedCurrentCopyDataIDs)
}

// PriorProgress is the part of a command's progress that a run depends on.
type PriorProgress struct {
	planning.Basis
	// DataIDsWithAbandonedCopies is the result of Progress.DataIDsWithAbandonedCopies.
	DataIDsWithAbandonedCopies []string
}

// PriorForNextRun returns the input for the command's next run.
func (p Progress) PriorForNextRun() PriorProgress {
	return PriorProgress{Basis: p.Basis, DataIDsWithAbandonedCopies: p.DataIDsWithAbandonedCopies()}
}

// UserTasksAmongHazards returns the hazards that ask the user to do something. Their commands get the workspace's
// -as-of now, because the workspace returns to the present before the tasks are printed.
func UserTasksAmongHazards(ws *workspace.Workspace, hazards ...document.Hazard) (tasks []document.Hazard) {
	asOf := cmdline.Invocation{AsOf: ws.AsOf}
	for _, h := range hazards {
		if h.Task.Commands != "" && ws.AsOf != "" {
			h = h.WithCommands(lists.Map(strings.Split(h.Task.Commands, "\n"), asOf.WithGlobalFlags)...)
		}
		if h.Task.Kind != "" {
			tasks = append(tasks, h)
		}
	}
	return tasks
}

// BackUpRestoredStateTask returns the task of backing up a restored state, for the given reason.
func BackUpRestoredStateTask(reason string) document.Hazard {
	task := document.Hazard{Code: diag.LeftAsItIs, Text: reason, Remedy: "Back up the restored state"}
	return task.AsTask(document.TaskRequired, "requeen apply -backup")
}
