// Package workflow composes the stages into the sequences that several commands share: running a plan together with the
// backups and schedules that surround it, and finishing interrupted runs. Each sequence takes the command's
// execution.Progress, and returns it extended. Apply, backup runs and moves are built from them.
package workflow

import (
	"context"

	"github.com/requeen/requeen/internal/command/notify"
	"github.com/requeen/requeen/internal/command/operation/approval"
	"github.com/requeen/requeen/internal/command/operation/assessment"
	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/command/operation/healthcheck"
	"github.com/requeen/requeen/internal/command/operation/interrupt"
	"github.com/requeen/requeen/internal/command/operation/locking"
	"github.com/requeen/requeen/internal/command/operation/observation"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/command/operation/recording"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/plan/document"
)

// Runner holds the stages of one workspace. It has no state of its own.
type Runner struct {
	Workspace     *workspace.Workspace
	Interrupts    *interrupt.Handler
	Observer      *observation.Observer
	Planner       *planning.Planner
	Executor      *execution.Executor
	HealthChecker *healthcheck.Checker
	Assessor      *assessment.Assessor
	Notifier      *notify.Notifier
}

// NewRunner returns the stages for a workspace, which need not be open yet.
func NewRunner(ws *workspace.Workspace) *Runner {
	planner, assessor := planning.NewPlanner(ws), assessment.NewAssessor(ws)
	return &Runner{
		Workspace:     ws,
		Interrupts:    planner.Interrupts,
		Observer:      planner.Observer,
		Planner:       planner,
		Executor:      execution.NewExecutor(planner, assessor),
		HealthChecker: healthcheck.NewChecker(ws, planner.Observer, planner.Interrupts),
		Assessor:      assessor,
		Notifier:      notify.New(ws),
	}
}

// NewLockWaiter returns a waiter with the whole of -lock-timeout.
func (r *Runner) NewLockWaiter() *locking.Waiter { return locking.NewWaiter(r.Workspace, r.Interrupts) }

// Recorder returns the writer of the cluster's records, with a command's approvals.
func (r *Runner) Recorder(approvals approval.Given) recording.Recorder {
	return recording.Recorder{Workspace: r.Workspace, Interrupts: r.Interrupts, Approvals: approvals}
}

// Observe adds a new observation to a command's progress.
func (r *Runner) Observe(
	ctx context.Context, progress execution.Progress, options observe.Options,
) (_ execution.Progress, err error) {
	progress.Known, err = r.Observer.ObserveAndUpdateKnowledge(ctx, progress.Known, options)
	return progress, err
}

// Plan observes, and makes a plan that is about to run.
func (r *Runner) Plan(
	ctx context.Context, progress execution.Progress, request planning.Request,
) (*document.Plan, execution.Progress, error) {
	result, err := r.Planner.PlanUnlessInterrupted(ctx, progress.Basis, request)
	progress.Basis = result.Basis
	return result.Plan, progress, err
}

// PlanAfterOtherRunsEnd is like Plan, but plans again while another run is active on a host. After the waiter's timeout
// it returns the plan that names that run.
func (r *Runner) PlanAfterOtherRunsEnd(
	ctx context.Context, progress execution.Progress, request planning.Request, waiter *locking.Waiter,
) (p *document.Plan, _ execution.Progress, err error) {
	for {
		p, progress, err = r.Plan(ctx, progress, request)
		if err != nil || planning.DescribeOtherActiveRun(p) == "" {
			return p, progress, err
		}
		hasTimeLeft, err := waiter.WaitForNextAttempt(ctx, planning.DescribeOtherActiveRun(p))
		if err != nil || !hasTimeLeft {
			return p, progress, err
		}
	}
}

// ProtectionVerdictInput returns the input of a verdict on the applications' protection, after a command's runs so far.
func (r *Runner) ProtectionVerdictInput(progress execution.Progress) assessment.VerdictInput {
	return r.Assessor.VerdictInput(progress.Known, progress.DataIDsWithAbandonedCopies(), progress.BackupsOfLastPlanRun())
}

// SendNotificationsAndHeartbeats sends the messages and heartbeats for a command's runs so far.
func (r *Runner) SendNotificationsAndHeartbeats(progress execution.Progress) {
	r.Notifier.SendQueuedNotifications(r.ProtectionVerdictInput(progress))
}
