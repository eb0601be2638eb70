package schedule

import (
	"context"
	"fmt"
	"path"
	"strings"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/command/operation/locking"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// validateOnlyFlag returns an error if -only names anything but applications, or is combined with options that apply
// only to a block's regular run.
func (opts BackupRunOptions) validateOnlyFlag() error {
	for _, part := range opts.Only {
		name, isApplication := strings.CutPrefix(part, "application.")
		if _, err := path.Match(part, ""); err != nil || !isApplication || name == "" {
			return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("%q is not an application", part),
				Detail: "A quick backup covers whole applications. requeen contacted nothing.",
				Remedy: "use -only=application.NAME, with a name that requeen status shows"}
		}
	}
	hasRegularRunOptions := opts.Fresh > 0 || opts.Textfile+opts.On+opts.Last+opts.After != ""
	if len(opts.Only) > 0 && hasRegularRunOptions {
		return diag.Diagnostic{Severity: diag.Error,
			Summary: "-only can't be used with -fresh, -textfile or the flags for schedules",
			Detail:  "A quick backup does not count as a run of its block.",
			Remedy: "remove those flags. For regular backups of a few applications, " +
				"add a backup block with applications { include }"}
	}
	return nil
}

// runSelectedApplicationsBackup implements backup run -only. It fails unless the backup has a consistent copy of all
// data, and prints the command that restores it.
func (s *Runner) runSelectedApplicationsBackup(
	ctx context.Context, opts BackupRunOptions, progress execution.Progress,
) (execution.Progress, error) {
	b, progress, err := s.backUpApplications(ctx, progress, opts.Name, opts.Only)
	torn := lists.Filter(b.Data, func(d state.BackupData) bool { return d.Grade() == state.GradeInconsistent })
	if err == nil && len(torn) > 0 {
		err = diag.Diagnostic{Severity: diag.Error, Code: diag.SourcesFailed,
			Summary: "Backup " + b.ID + " has no consistent copy of " + words.Some(lists.Map(torn, state.BackupData.ID)),
			Detail:  "The data changed while it was being read, so the application may not start from it.",
			Remedy:  "follow the advice in the note above, then make the backup again"}
	}
	if err == nil {
		s.PrintfUnlessJSON("To go back to this state: %s\n",
			cmdline.ApplyRestore(b.ID, opts.Only...).Command(s.Invocation))
	}
	return progress, locking.MarkRetryableIfOtherRunCaused(err)
}

// backUpApplications backs up the applications in only, each written as application.NAME, with the settings of a backup
// block. It returns an error unless all their data is in the backup.
func (s *Runner) backUpApplications(
	ctx context.Context, progress execution.Progress, block string, only []string,
) (state.Backup, execution.Progress, error) {
	if s.Config().Backup(block).Applications == nil {
		return state.Backup{}, progress, diag.Diagnostic{Severity: diag.Error, Code: diag.BackupPartial,
			Summary: fmt.Sprintf("Backup %q can't select applications", block),
			Detail:  "It has no applications block. No backup was made.",
			Remedy:  "remove -only, or add this line to the block: applications {}"}
	}
	request := planning.Request{Targets: []string{plan.TargetBackup + block},
		Backup: true, OnlyBackUpApplications: lists.SortedUnique(only),
		IsQuiet: s.JSON}
	p, progress, err := s.stages.Plan(ctx, progress, request)
	if err != nil {
		return state.Backup{}, progress, err
	}
	if !planning.MakesBackup(p, block) {
		return state.Backup{}, progress, planning.CheckBackupPlanned(p, block, true)
	}
	if err = planning.CheckNoStepNeedsReview(p); err == nil {
		progress, err = s.stages.ExecuteForBackupRun(ctx, progress, p)
	}
	if err != nil {
		return state.Backup{}, progress, err
	}
	b := lists.FindPointer(progress.BackupsOfLastPlanRun().Made, func(b *state.Backup) bool { return b.Backup == block })
	if b == nil {
		return state.Backup{}, progress,
			diag.Diagnostic{Severity: diag.Error, Summary: "The quick backup was not made",
				Detail: "Another run has made a backup of all applications in the meantime.",
				Remedy: "to see it: requeen backup list"}
	}
	missing := lists.Filter(b.Data, func(d state.BackupData) bool { return d.Missing && !d.Durability.IsDisposable() })
	if len(missing) > 0 {
		return *b, progress, diag.Diagnostic{Severity: diag.Error, Code: diag.SourcesFailed,
			Summary: "Backup " + b.ID + " does not contain " + words.Some(lists.Map(missing, state.BackupData.ID)),
			Detail:  "The data could not be read.", Remedy: "to see why: requeen status"}
	}
	return *b, progress, nil
}
