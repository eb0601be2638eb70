package operation

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/command/operation/schedulespec"
	"github.com/requeen/requeen/internal/command/operation/workflow"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/runfiles/planfile"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/statefile"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// PlanOptions are the flags of plan.
type PlanOptions struct {
	planning.Request
	// OutputPath is the file to save the plan in, or "".
	OutputPath string
	// RefreshOnly shows the drift, and plans nothing.
	RefreshOnly      bool
	DetailedExitCode bool
	// IgnoreDueBackups keeps due backups from changing the exit status of RefreshOnly.
	IgnoreDueBackups bool
}

// Plan makes a plan, prints it and saves it.
func (c *Commands) Plan(ctx context.Context, opts PlanOptions) error {
	ws := c.ws
	if err := opts.validateFlags(ws.NoLock); err != nil {
		return err
	}
	if err := ws.Open(); err != nil { // before signals are caught, because it may read a pipe that never ends
		return err
	}
	ctx, stop := terminal.CancelOnInterrupt(ctx)
	defer stop()
	if err := cmp.Or(refuseOverwritingNeededFile(ws, opts.OutputPath),
		opts.ValidateNamesAndNormalizeTargets(ws.Config())); err != nil {
		return err
	}
	if opts.RefreshOnly {
		return c.showDrift(ctx, opts)
	}
	if err := workflow.WarnOfInterruptedRuns(ws); err != nil {
		return err
	}
	opts.IsQuiet = ws.JSON
	planned, err := c.runner.Planner.Plan(ctx, planning.Basis{}, opts.Request)
	if err != nil {
		return err
	}
	if err := c.saveAndPrintPlan(opts, planned); err != nil {
		return err
	}
	p := planned.Plan
	isEmpty := len(p.Steps)+len(p.Unmet) == 0 && !document.AnyFails(p.Troubles)
	if isLive := ws.ObservationFilePath == ""; isLive && isEmpty {
		return c.checkEmptyPlanMatchesBackup(ctx, planned)
	}
	return planOnlyExitStatus(p, opts.DetailedExitCode)
}

func (opts PlanOptions) validateFlags(noLock bool) error {
	if err := opts.ValidateFlags(noLock); err != nil {
		return err
	}
	if opts.RefreshOnly && (opts.HasAnyFlag() || opts.OutputPath != "" || noLock) {
		return diag.Diagnostic{Severity: diag.Error, Summary: "-refresh-only does not make a plan",
			Detail: "So it can't be combined with -out, -backup, -create, -reboot, -restore, -onto, -only, -exclude, -target " +
				"or -lock=false.",
			Remedy: "remove those flags, or remove -refresh-only"}
	}
	return nil
}

// saveAndPrintPlan writes a plan to the file of -out, and prints it with what to type next.
func (c *Commands) saveAndPrintPlan(opts PlanOptions, planned planning.Result) error {
	ws, p, seen := c.ws, planned.Plan, planned.Basis.Known.Latest
	p.Variables = variablesWithoutSecretValues(ws.Config(), ws.VariableInputs)
	encoded, err := planning.Encode(p)
	if err != nil {
		return err
	}
	saved := planning.NewReview(p, encoded.Digest, opts.OutputPath, ws.Chdir)
	isLive := ws.ObservationFilePath == ""
	isPlain := isLive && !opts.HasAnyFlag() && !ws.NoLock && len(ws.VariableInputs) == 0
	switch {
	case opts.OutputPath != "":
		if err := c.savePlan(opts.OutputPath, p); err != nil {
			return err
		}
		ws.RetentionReasonsCommand = saved.Reasons()
	case isPlain: // otherwise that command would plan something else
		ws.RetentionReasonsCommand = ws.WithGlobalFlags("requeen plan -json" + workspace.AsOfFlagSuffix(ws.AsOf))
	}

	var preview planning.Preview
	if isPreview := isLive && opts.OutputPath == "" && !opts.DetailedExitCode; isPreview && len(p.Steps) > 0 {
		preview.HowToApplyText = "To run these steps, repeat this command with apply instead of plan."
	}
	shown := planning.EncodedPlan{Digest: encoded.Digest}
	if shown.Plan, preview.InterruptedRuns, err = workflow.PreviewResume(ws, planned, opts.Request); err != nil {
		return err
	}
	if err := c.runner.Planner.PrintPreview(shown, seen, preview); err != nil {
		return err
	}
	if err := checkSchedulesCanBeInstalled(ws, p, seen); err != nil {
		return err
	}
	if opts.OutputPath != "" && !ws.JSON {
		text := "Saved in " + opts.OutputPath + "."
		if len(p.Steps) > 0 {
			text += " To run exactly this plan:\n  " + saved.Command()
		}
		fmt.Fprintln(ws.Err, text) // the digest stays the last line of standard output
	}
	return nil
}

func (c *Commands) savePlan(file string, p *document.Plan) error {
	if err := planfile.Write(file, p); err != nil {
		return err
	}
	if err := planning.ProtectBackupsFromLocalPrune(c.ws, p); err != nil {
		c.ws.Noticef("requeen could not protect the backup that this plan restores (%v): "+
			"a prune may delete it before you apply the plan.\n", err)
	}
	return nil
}

// checkSchedulesCanBeInstalled returns the error with which apply would refuse to install a plan's schedules. A
// recovery does not wait for its schedules, and its plan names what they lack.
func checkSchedulesCanBeInstalled(ws *workspace.Workspace, p *document.Plan, seen *state.State) error {
	if needsNoSecrets := ws.ObservationFromFile() != nil; needsNoSecrets && len(ws.Config().Outside.VarFiles) == 0 {
		return nil
	}
	var blocks []string
	for _, step := range p.Steps {
		if step.Kind == document.PutSchedule {
			blocks = append(blocks, step.Schedule.Backup)
		}
	}
	if p.Recovery == nil && !ws.NoLock {
		blocks = append(blocks, lists.Map(p.LaterSchedules, func(l document.LaterSchedule) string { return l.Backup })...)
	}
	for _, block := range blocks {
		if _, err := schedulespec.BuildInstallation(ws, seen, block); err != nil {
			return err
		}
	}
	return nil
}

// checkEmptyPlanMatchesBackup returns an error for a plan without steps if its apply would find a part that differs
// from the backup.
func (c *Commands) checkEmptyPlanMatchesBackup(ctx context.Context, planned planning.Result) error {
	missing := tasksForBackupDifferences(c.userTasksOfEmptyPlan(ctx, planned.Plan, planned.Basis.Known))
	if len(missing) == 0 {
		return nil
	}
	return diag.Diagnostic{Severity: diag.Error, Code: diag.NotAsItWas,
		Summary: "The plan has no steps, but not everything is as in the backup",
		Detail:  strings.Join(lists.Map(missing, func(h document.Hazard) string { return h.Text + " " + h.Remedy }), "\n")}
}

// showDrift prints how the cluster, or the observation in a file, differs from the configuration.
func (c *Commands) showDrift(ctx context.Context, opts PlanOptions) (err error) {
	var now time.Time
	st := c.ws.ObservationFromFile()
	if st != nil {
		now = st.ObservedAt
	} else {
		if st, err = c.runner.Observer.Observe(ctx, observe.Options{Storage: true}); err != nil {
			return err
		}
		now = c.ws.Now().UTC()
	}
	drift, err := c.runner.Planner.FindDrift(st, now)
	if err != nil {
		return err
	}
	if err := c.runner.Planner.PrintDrift(drift); err != nil {
		return err
	}
	if opts.IgnoreDueBackups {
		drift.Backups = nil
	}
	switch {
	case opts.DetailedExitCode && drift.Drifted():
		return terminal.SilentExitStatus(diag.ExitChanges)
	case opts.DetailedExitCode && !drift.Sure():
		return terminal.SilentExitStatus(diag.ExitError)
	}
	return nil
}

// BuildPlan returns the plan for a request, and does not print it.
func (c *Commands) BuildPlan(ctx context.Context, request planning.Request) (*document.Plan, error) {
	if err := c.openForRequest(request); err != nil {
		return nil, err
	}
	ctx, stop := terminal.CancelOnInterrupt(ctx)
	defer stop()
	planned, err := c.runner.Planner.Plan(ctx, planning.Basis{}, request)
	return planned.Plan, err
}

// openForRequest validates a request, and opens the workspace.
func (c *Commands) openForRequest(request planning.Request) error {
	if err := request.ValidateFlags(c.ws.NoLock); err != nil {
		return err
	}
	if err := c.ws.Open(); err != nil {
		return err
	}
	return request.ValidateNamesAndNormalizeTargets(c.ws.Config())
}

// SaveObservation observes the cluster, and writes what a plan needs of that to a file.
func (c *Commands) SaveObservation(ctx context.Context, file string) error {
	ws := c.ws
	ctx, stop := terminal.CancelOnInterrupt(ctx)
	defer stop()
	if err := ws.Open(); err != nil {
		return err
	}
	if err := refuseOverwritingNeededFile(ws, file); err != nil {
		return err
	}
	st, planErr := c.runner.Planner.ObserveForAnyLaterPlan(ctx)
	if st == nil {
		return planErr
	}
	if err := statefile.Write(file, observe.RedactSecrets(st), ws.Version); err != nil {
		return err
	}
	drift := plan.FindDrift(ws.Config(), st, st.ObservedAt)
	fmt.Fprintf(ws.Out, "Cluster %s is %s. %s\n", drift.Cluster, drift.Condition.Name, drift.Condition.Reason)
	ws.ScreenOf(ws.Out).Unseen(drift.Unseen)
	fmt.Fprintf(ws.Out, "Saved in %s. To plan from it: %s\n",
		file, ws.WithGlobalFlags("requeen plan -state "+words.Argument(file)))
	return planErr
}
