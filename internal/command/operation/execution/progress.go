package execution

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/command/operation/assessment"
	"github.com/requeen/requeen/internal/command/operation/observation"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// Progress is the record of what a command has done so far. It is a value: each stage that runs plans takes it, and
// returns an extended copy, which is valid even together with an error.
type Progress struct {
	planning.Basis
	// Plan is the last plan that apply has taken up, by which the command's result is judged. It is nil before the first.
	Plan *plan.Plan
	// Runs lists the runs in their order, without their observations.
	Runs []Run
	// Tasks lists what the user has to do afterwards.
	Tasks []plan.Hazard
}

// With returns the progress after a run.
func (p Progress) With(run Run) Progress {
	p.Known = run.Known
	// A scheduled run may retry for hours, so the record must not keep each attempt's observations in memory.
	run.Known, run.active = observation.Knowledge{}, nil
	p.Runs = append(slices.Clip(p.Runs), run)
	return p.WithTasks(run.HostnameTasks...).WithTasks(run.Tasks...)
}

// WithMoveRun returns the progress after a run in the workspace of a move's source or target cluster. The run's
// observations are of another configuration, and the move reports its own tasks, so neither is taken over.
func (p Progress) WithMoveRun(run Run) Progress {
	if run.Purpose != ForSupport {
		run.Purpose = ForMove
	}
	run.Known, run.Tasks = p.Known, nil
	return p.With(run)
}

// WithTasks returns the progress with more tasks. It skips those that are already listed.
func (p Progress) WithTasks(tasks ...plan.Hazard) Progress {
	p.Tasks = lists.AppendNew(slices.Clip(p.Tasks), tasks...)
	return p
}

// WithoutBackups returns a progress in which the backups so far no longer count as made by the command.
func (p Progress) WithoutBackups() Progress {
	p.Runs = lists.Map(p.Runs, func(run Run) Run {
		run.Backups = nil
		return run
	})
	return p
}

// HasRunSteps reports whether a step may have changed an application.
func (p Progress) HasRunSteps() bool {
	return slices.ContainsFunc(p.Runs, func(run Run) bool { return run.Purpose != ForSupport })
}

// ViewOf returns the view of the last run of a plan, or nil if there is none.
func (p Progress) ViewOf(shown *plan.Plan) *view.Run {
	for _, run := range slices.Backward(p.Runs) {
		if run.Plan == shown && run.View != nil {
			return run.View
		}
	}
	return nil
}

// IsUnconfirmed reports whether Plan comes from a file, and its last run has ended before the plan was confirmed.
func (p Progress) IsUnconfirmed() bool {
	for _, run := range slices.Backward(p.Runs) {
		if run.Plan == p.Plan && run.Purpose == ForPlan {
			return run.IsUnconfirmed
		}
	}
	return false
}

// NewBackups returns the backups of the command's last run of a plan.
func (p Progress) NewBackups() (backups assessment.NewBackups) {
	for _, run := range p.Runs {
		switch run.Purpose {
		case ForPlan:
			backups = assessment.NewBackups{Made: run.Backups, LeftOut: run.LeftOut}
		case ForSchedules:
			backups.LeftOut = run.LeftOut
		}
	}
	return backups
}

// GivenUp returns the IDs of the data whose former copies the command gives up, by its plan or by its approvals.
func (p Progress) GivenUp() []string {
	if p.Plan == nil {
		return p.Approvals.AcceptedData
	}
	return slices.Concat(p.Plan.GivenUp, p.Approvals.AcceptedData)
}

// Prior is the part of a command's progress that a run depends on.
type Prior struct {
	planning.Basis
	// GivenUp is the result of Progress.GivenUp.
	GivenUp []string
}

// Prior returns the input for the command's next run.
func (p Progress) Prior() Prior { return Prior{Basis: p.Basis, GivenUp: p.GivenUp()} }

// TasksIn returns the hazards that ask the user to do something. Their restore commands get the workspace's -as-of.
func TasksIn(ws *workspace.Workspace, hazards ...plan.Hazard) (tasks []plan.Hazard) {
	const restoreCommand = "requeen apply -restore="
	addAsOf := strings.NewReplacer(restoreCommand, "requeen apply"+workspace.AsOfFlag(ws.AsOf)+" -restore=")
	for _, h := range hazards {
		if h.Task.Kind != "" {
			h.Task.Commands, h.Remedy = addAsOf.Replace(h.Task.Commands), addAsOf.Replace(h.Remedy)
			tasks = append(tasks, h)
		}
	}
	return tasks
}

// BackupTask returns the task of backing up a restored state, for the given reason.
func BackupTask(reason string) plan.Hazard {
	task := plan.Hazard{Code: diag.LeftAsItIs, Text: reason, Remedy: "Back up the restored state"}
	return task.AsTask(document.TaskRequired, "requeen apply -backup")
}
