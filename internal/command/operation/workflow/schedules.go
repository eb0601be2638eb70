package workflow

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/command/operation/interrupt"
	"github.com/requeen/requeen/internal/command/operation/locking"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// DeclaredSchedules returns all schedules of a configuration.
func DeclaredSchedules(cfg *schema.Config) (list []document.LaterSchedule) {
	for _, b := range cfg.Backups {
		if b.Schedule != nil {
			list = append(list, document.LaterSchedule{Backup: b.Name, Node: b.Schedule.On})
		}
	}
	return list
}

// schedulesAnnouncedByRun returns the schedules that a run's plan has announced. It marks those whose data are not all
// back, unless the run or a backup in following has stored the data anyway: a scheduled backup can do no further harm
// then.
func schedulesAnnouncedByRun(cfg *schema.Config, run execution.Run, following []state.Backup) []document.LaterSchedule {
	list := slices.Clone(run.Plan.LaterSchedules)
	for i, l := range list {
		block := cfg.Backup(l.Backup)
		hasData := block != nil && (block.Applications != nil || len(block.Data) > 0)
		isBackedUp := slices.ContainsFunc(slices.Concat(run.Backups, following), func(b state.Backup) bool {
			return b.Backup == l.Backup && len(b.Data) > 0
		})
		list[i].LacksData = hasData && !isBackedUp && (l.LacksData || run.LacksData)
	}
	return list
}

// InstallSchedulesAndJoinErrors installs the schedules with which a recovery, a move or the replacement of a host ends.
// earlier is what has failed since the swarm was back. It is returned, followed by the error for any missing schedule.
func (r *Runner) InstallSchedulesAndJoinErrors(
	ctx context.Context, progress execution.Progress, finished *document.Plan, due []document.LaterSchedule, earlier error,
) (execution.Progress, error) {
	step := progress.ViewOfLastRun(finished).BeginScheduleStep()
	progress, err := r.installSchedules(ctx, progress, due, step)
	step.End(err)
	switch {
	case err == nil:
		return progress, earlier
	case interrupt.IsInterruptError(err):
		return progress, errors.Join(earlier, &apply.InterruptedError{
			Done: "the swarm is back, but its schedule may be missing", Next: "to install it: requeen apply"})
	}
	var missing []string
	for _, l := range due {
		if !isScheduleInstalledAndWorking(r.Workspace.Config(), progress.Known.Latest, l) {
			missing = append(missing, l.Backup)
		}
	}
	causes := append(terminal.ErrorDiagnostics(earlier), missingSchedulesError(finished, missing, err, earlier))
	return progress, errors.Join(causes, earlier)
}

// InstallSchedules plans and installs some schedules, and nothing else.
func (r *Runner) InstallSchedules(
	ctx context.Context, progress execution.Progress, due []document.LaterSchedule,
) (execution.Progress, error) {
	return r.installSchedules(ctx, progress, due, nil)
}

// installSchedules is InstallSchedules with the numbered step that shows the run. step may be nil.
func (r *Runner) installSchedules(
	ctx context.Context, progress execution.Progress, due []document.LaterSchedule, step *view.PostPlanStepProgress,
) (execution.Progress, error) {
	p, progress, err := r.Plan(ctx, progress, planning.Request{OnlyInstallSchedules: due, IsQuiet: r.Workspace.JSON})
	if err == nil && len(p.Steps) > 0 {
		progress, err = r.executeScheduleInstallPlan(ctx, progress, p, step)
		if !errors.Is(err, apply.ErrInterrupted) {
			// Even a failed step may have started its timer. If this observation fails, the previous one serves.
			progress, _ = r.Observe(ctx, progress, observe.Options{})
		}
	}
	if err != nil {
		return progress, err
	}
	return progress, CheckSchedulesPlanned(r.Workspace, p, due)
}

// ExecuteScheduleInstallPlan runs a plan that only installs schedules. It needs no review, because a recovery's plan
// has announced it, or node add asks for it.
func (r *Runner) ExecuteScheduleInstallPlan(
	ctx context.Context, progress execution.Progress, p *document.Plan,
) (execution.Progress, error) {
	return r.executeScheduleInstallPlan(ctx, progress, p, nil)
}

func (r *Runner) executeScheduleInstallPlan(
	ctx context.Context, progress execution.Progress, p *document.Plan, shownAs *view.PostPlanStepProgress,
) (execution.Progress, error) {
	for _, step := range p.Steps {
		if !step.Schedules() {
			return progress, fmt.Errorf("the step %s %s needs a review", step.Kind, step.Where())
		}
	}
	encoded, err := planning.Encode(p)
	if err != nil {
		return progress, err
	}
	job := execution.Job{EncodedPlan: encoded, ShownAsLaterStep: shownAs}
	r.printJobHeading(job, "Installing the schedule.")
	err = r.NewLockWaiter().RetryWhileLocked(ctx, func() error {
		run := r.executeStepsAndBackupHooks(ctx, progress, job)
		run.Purpose = execution.ForSchedules
		progress = progress.WithRun(run)
		return run.Err
	})
	return progress, err
}

// CheckSchedulesPlanned returns the goals that a plan of schedules does not reach as an error. An unreachable node that
// hosts none of the schedules is only a warning, which it prints.
func CheckSchedulesPlanned(ws *workspace.Workspace, p *document.Plan, due []document.LaterSchedule) error {
	var causes diag.Diagnostics
	for _, u := range p.Unmet {
		cause := cluster.UnmetError(u)
		hostsSchedule := slices.ContainsFunc(due, func(l document.LaterSchedule) bool { return l.Node == u.Node })
		if u.Code != diag.ScheduleUnplaced || hostsSchedule {
			causes = append(causes, cause)
			continue
		}
		cause.Severity, cause.Summary = diag.Warning, "The schedule can't log in to "+u.Node+" yet"
		ws.ScreenOf(ws.Err).Diagnostics(diag.Diagnostics{cause})
	}
	return causes.Err()
}

// isScheduleInstalledAndWorking reports whether an observation shows a working schedule on its host. seen may be nil.
func isScheduleInstalledAndWorking(cfg *schema.Config, seen *state.State, l document.LaterSchedule) bool {
	if seen == nil || seen.Host(l.Node) == nil {
		return false
	}
	installed := seen.Host(l.Node).Schedule(cfg.Cluster.Name, l.Backup)
	return installed != nil && installed.Sound() && installed.Rehearsal != state.RehearsalElsewhere
}

// missingSchedulesError returns the last message of a recovery whose schedules are not in place. It says what is back,
// which backups will not be made, why, and what to type.
func missingSchedulesError(finished *document.Plan, missing []string, cause, earlier error) diag.Diagnostic {
	lack := "a schedule could not be updated"
	if len(missing) > 0 {
		lack = "no scheduled backup runs for " + words.List(words.Quoted(missing))
	}
	var details, remedies []string
	causes := terminal.ErrorDiagnostics(cause)
	for _, d := range causes {
		if d.Summary != "" {
			details = append(details, words.Sentence(d.Summary))
		}
		details = append(details, d.Detail)
		if d.Remedy != "" {
			remedies = append(remedies, words.Sentence(words.Capital(strings.TrimSuffix(d.Remedy, " Then plan again."))))
		}
	}
	remedy := strings.Join(slices.Compact(remedies), " ")
	if !strings.Contains(remedy, "requeen apply") {
		remedy += " Then install the schedule: requeen apply"
	}
	code := causes[0].Code
	if code == "" || locking.IsLockedByAnotherRun(cause) { // a caller that waits for locks would start the recovery again
		code = diag.ScheduleUnplaced
	}
	return diag.Diagnostic{Severity: diag.Error, Code: code,
		Summary: describeWhatPlanAchieved(finished, earlier) + ", but " + lack,
		Detail:  strings.TrimSpace(strings.Join(slices.Compact(details), " ")), Remedy: strings.Trim(remedy, " .")}
}

// describeWhatPlanAchieved returns a clause on what a finished plan has achieved, given the error that it has ended with.
func describeWhatPlanAchieved(finished *document.Plan, err error) string {
	failure, isOfStep := errors.AsType[*apply.RunError](err)
	servicesFail := isOfStep && (failure.Diag.Code == diag.ServicesDown || failure.Diag.Code == diag.ApplicationsNotBack)
	awaitsServices := slices.ContainsFunc(finished.Steps, func(s document.Step) bool { return s.Kind == document.AwaitServices })
	switch {
	case finished.Creates():
		return "The swarm is created"
	case awaitsServices && !servicesFail:
		return "The applications are back"
	}
	return "The swarm is back"
}
