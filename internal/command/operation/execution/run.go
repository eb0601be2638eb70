package execution

import (
	"errors"
	"slices"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/command/operation/asked"
	"github.com/requeen/requeen/internal/command/operation/observation"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// Options are a command's settings for the run of a plan.
type Options struct {
	// Request decides which parts an interrupted restore leaves out.
	Request  planning.Request
	Approval apply.Approval
	// IsBackupRun is set by the command backup run, and not by a flag. Such a run skips an interrupted run that needs
	// an approval, and installs no schedules.
	IsBackupRun bool
}

// RequestForResumeComparison returns the request in the form that package asked compares with an interrupted run.
func (o Options) RequestForResumeComparison() asked.Wish {
	return o.Request.ForResumeComparison(o.Approval.Digest)
}

// PlanOrigin says where the plan of a job comes from.
type PlanOrigin int

// The origins. A plan from a file or a journal may be out of date, so it is confirmed before it runs.
const (
	JustPlanned PlanOrigin = iota
	FromPlanFile
	FromJournal
)

// Job is a plan with its approval: the result of the approve stage, and the input of the execute stage.
type Job struct {
	planning.EncodedPlan
	Options
	Origin PlanOrigin
	// ShownAsLaterStep is set if the whole run appears as one step, such as a numbered step of an earlier plan.
	ShownAsLaterStep *view.PostPlanStepProgress
}

// ResumeJob returns the job for an interrupted run, which was approved when it began.
func ResumeJob(run workspace.InterruptedRun, options Options) Job {
	options.Approval.Typed = true
	return Job{EncodedPlan: planning.PlanOfInterruptedRun(run), Options: options, Origin: FromJournal}
}

// CheckApproval returns an *apply.NotApprovedError unless the job's approval covers all its steps.
func (j Job) CheckApproval() error { return apply.Check(j.Plan, j.Digest, j.Approval) }

// RunPurpose says what a Run was for, which decides how it counts at the end of the command.
type RunPurpose int

const (
	// ForPlan is a run of the command's own plan, of an interrupted one, or of a backup that follows them.
	ForPlan RunPurpose = iota
	// ForSchedules is a run that only installs schedules.
	ForSchedules
	// ForMove is a run in the workspace of a move's source or target cluster.
	ForMove
	// ForAuxiliaryWork is work around a plan, such as the backup before a rollback or the closing of a journal. The
	// applications need no check for it.
	ForAuxiliaryWork
)

// Run is the result of one call to package apply. It describes that call alone, and Progress collects those of a command.
type Run struct {
	apply.Result
	Plan    *document.Plan
	Purpose RunPurpose
	Began   time.Time
	// Err is nil if the run has succeeded.
	Err error
	// Known includes the observations of the run.
	Known observation.Knowledge
	// IsObservedAfterSteps reports that the newest of them was made after the last step.
	IsObservedAfterSteps bool

	// EndedBeforePlanFileConfirmed reports that the run of a plan file has ended before the plan was confirmed, so that
	// no step has begun.
	EndedBeforePlanFileConfirmed bool
	// UnrecordedPendingChecks lists the pending checks that the state record does not have yet.
	UnrecordedPendingChecks []state.Owed
	// PartsRestoredFromLatest and PartsRestoredFromOlderBackup list the parts that the run has restored: from the
	// backup that a recovery would use, and from an older one.
	PartsRestoredFromLatest, PartsRestoredFromOlderBackup []string

	// ContainerHostnameTasks and UserTasks are what the user has to do afterwards. ContainerHostnameTasks concern the
	// container hostnames under which restored data is stored, and UserTasks everything else.
	ContainerHostnameTasks, UserTasks []document.Hazard
	// HasPrintedBackupVerdict reports that a verdict on the run's backups was printed. AtRiskApplications lists the
	// applications that it has found at risk or unprotected.
	HasPrintedBackupVerdict bool
	AtRiskApplications      []string

	// View has printed the run. It is nil for JSON output, and for a job with a ShownAsLaterStep.
	View *view.Run

	active *activeRun
}

// HasPassedAllRestoreSteps reports whether the run has passed all steps that restore something, even if it has failed afterwards.
func (r Run) HasPassedAllRestoreSteps() bool {
	failure, isOfStep := errors.AsType[*apply.RunError](r.Err)
	if !isOfStep {
		return r.Err == nil
	}
	return failure.Step > len(r.Plan.Steps) || r.Plan.Recovery != nil && r.HasRecoveredSwarmAndData()
}

// HasRecoveredSwarmAndData reports whether the run has passed the steps that bring the swarm and its data back. It may
// have failed afterwards: in a backup, or because a service does not run or a host did not return.
func (r Run) HasRecoveredSwarmAndData() bool {
	failure, isOfStep := errors.AsType[*apply.RunError](r.Err)
	if !isOfStep || failure.Step == 0 {
		return r.Err == nil
	}
	return !slices.ContainsFunc(r.Plan.Steps, func(s document.Step) bool {
		bringsBack := s.OfRecovery() || s.RestoresData() || r.Plan.Creates()
		return bringsBack && s.ID >= failure.Step
	})
}
