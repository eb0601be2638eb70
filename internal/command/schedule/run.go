package schedule

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/atomicfile"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/process"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/command/operation/assessment"
	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/command/operation/locking"
	"github.com/requeen/requeen/internal/command/operation/observation"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/command/operation/schedulespec"
	"github.com/requeen/requeen/internal/command/operation/summary"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// BackupRunOptions are the options of RunBackup.
type BackupRunOptions struct {
	Name     string        // of the backup block
	Fresh    time.Duration // no backup is made if a verified one is younger
	Wait     time.Duration // for another run; negative for as long as the other backups need
	Textfile string        // for the metrics
	Only     []string      // the applications of a quick backup, as application.NAME

	// The rest is set by a schedule, on its host.
	On     string   // the node that is this machine
	Given  string   // the directory with the values and keys that were put beside the program
	Export []string // the values that go into the environment
	Last   string   // the file for the result of the run
	After  string   // how the process of a failed run ended: clean up after it, and make no backup

	Rehearse bool // try what a run needs, and make no backup
	// OnlyMetrics writes the metrics, and makes no backup.
	OnlyMetrics bool
}

// A run waits so long before it tries again to get the lock, and twice as long each time,
// up to the longest: every try looks at all hosts.
const (
	runAgain        = 5 * time.Second
	longestRunAgain = time.Minute
)

// RunBackup makes a backup without a question, and reports the result to hooks, metrics and the schedule's host.
// The caller prints the returned summary after the error.
func (s *Runner) RunBackup(ctx context.Context, opts BackupRunOptions) (summary.Summary, error) {
	progress, err := s.runBackup(ctx, opts)
	return summary.Of(progress), err
}

func (s *Runner) runBackup(ctx context.Context, opts BackupRunOptions) (progress execution.Progress, _ error) {
	if err := s.refuseOnCopiedHost(opts); err != nil {
		return progress, err
	}
	s.StartPreparingBackupHelper()
	if opts.Rehearse {
		return progress, s.runPreflightCheck(ctx, opts)
	}
	began := s.Now()
	if err := opts.validateOnlyFlag(); err != nil {
		return progress, err
	}
	if err := s.openGiven(opts); err != nil {
		switch {
		case len(opts.Only) > 0: // somebody waits for it
		case opts.After == "exited": // the run itself has notified of the same
		case s.Config() == nil:
			inputs, environ, _ := opts.values()
			s.notifier.NotifyOfUnloadableConfig(opts.Name, opts.On, opts.Given != "", schema.Options{Inputs: slices.Concat(s.VariableInputs, inputs), Environ: append(s.Environ(), environ...)}, err)
		default:
			s.notifier.NotifyOfBackupRunEnd(opts.Name, began, err, s.stages.ProtectionVerdictInput(progress))
		}
		return progress, errors.Join(err, opts.leave(began, s.Now(), false))
	}
	s.AutoApprove, s.OnlyBackupBlockName, s.ScheduleNodeName = true, opts.Name, opts.On
	if opts.Wait < 0 {
		opts.Wait = longestWait(s.Config(), opts.Name)
	}
	if s.Config().Backup(opts.Name) == nil {
		var names []string
		for _, b := range s.Config().Backups {
			names = append(names, b.Name)
		}
		remedy := "add a backup block to the configuration"
		if len(names) > 0 {
			remedy = words.SuggestAndListKnownNames(opts.Name, names)
		}
		return progress, diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("There is no backup block %q", opts.Name),
			Detail: "requeen contacted nothing.", Remedy: remedy}
	}
	if opts.OnlyMetrics {
		var err error
		progress.Known, err = s.writeMetrics(ctx, opts, progress.Known)
		return progress, err
	}
	if opts.After != "" {
		return s.afterRun(ctx, opts)
	}
	drillsMayFollow, forgetKey := s.prepareDrillKeyIfScheduled(opts)
	s.limitMaintenanceToDaily(opts, began)
	progress, err := s.backupRun(ctx, opts, began)
	made := progress.BackupsOfLastPlanRun()
	// A run that has made no backup has not saved the census yet.
	progress.Known = s.stages.Observer.VanishedBackupDetector.SaveListsAndNoteLosses(ctx, progress.Known,
		observation.SaveOptions{IsLocalOnly: s.stages.Interrupts.WasRunInterrupted()})
	if len(opts.Only) > 0 { // it is not the block's run, of which messages, heartbeats and metrics report
		return progress, err
	}
	// A fork has an alarm of its own, which ends with the restore. A failed run would be reported until the next one.
	failure, _ := errors.AsType[diag.Diagnostic](err)
	run := endedRun(began, s.Now(), err == nil || failure.Code == diag.HostForked)
	if run.OK {
		run.BackupID, run.BackupAt = s.backupOfRun(opts.Name, made.Made)
	}
	err = errors.Join(err, opts.record(run))
	if opts.Last != "" && (err == nil || made.HasRegularBackupOfBlock(opts.Name)) {
		s.probeBucketDeletionSafetyDaily(ctx, opts.Name)
	}
	s.notifier.NotifyOfBackupRunEnd(opts.Name, began, err, s.stages.ProtectionVerdictInput(progress))
	progress.Known = s.leaveMetrics(ctx, opts, progress.Known)
	if drillsMayFollow {
		defer forgetKey()
		progress.Known = s.drillAfterBackupRun(ctx, opts, began, progress, err)
	}
	return progress, err
}

// longestWait is how long a run may have to wait for that of another backup block: while
// that reads its data nobody else changes anything about the cluster. It ends before the
// schedule's service does, so that somebody is told.
func longestWait(cfg *schema.Config, name string) time.Duration {
	longest := time.Duration(0)
	for _, b := range cfg.Backups {
		if b.Name != name {
			longest = max(longest, schedulespec.MaxDataBackupDuration(b))
		}
	}
	return min(time.Hour+longest, 10*time.Hour)
}

// leave notes on the host how the run ended, for later looks.
func (opts BackupRunOptions) leave(began, ended time.Time, ok bool) error {
	return opts.record(endedRun(began, ended, ok))
}

func endedRun(began, ended time.Time, ok bool) state.ScheduledRun {
	return state.ScheduledRun{EndedAt: ended.UTC().Truncate(time.Second), OK: ok, Took: ended.Sub(began).Round(time.Millisecond)}
}

// backupOfRun returns the backup of a block that the run has made, or else the one that it found fresh.
func (s *Runner) backupOfRun(name string, made []state.Backup) (id string, at time.Time) {
	for _, b := range made {
		if b.Backup == name && b.Kind == state.KindRegular {
			return b.ID, b.TakenAt
		}
	}
	return s.notifier.RecentBackupThatSkippedRun.ID, s.notifier.RecentBackupThatSkippedRun.TakenAt
}

func (opts BackupRunOptions) record(run state.ScheduledRun) error {
	if opts.Last == "" {
		return nil
	}
	text, err := json.Marshal(run)
	if err != nil {
		return err
	}
	return atomicfile.Write(opts.Last, append(text, '\n'))
}

// backupRun finishes what was cut, and tries until the backup is made, there, or can't
// be.
func (s *Runner) backupRun(ctx context.Context, opts BackupRunOptions, began time.Time) (progress execution.Progress, err error) {
	told := ""
	for pause := runAgain; ; pause = min(2*pause, longestRunAgain) {
		progress, err = s.tryBackup(ctx, opts, progress)
		var again *locking.RetryableError
		if errors.As(err, &again) && s.Now().Sub(began) < opts.Wait {
			if text := again.Error(); text != told {
				told = text
				fmt.Fprintf(s.Err, "Waiting, and trying again: %s\n", text)
			}
			if err = s.stages.Interrupts.SleepUnlessInterrupted(ctx, pause); err == nil {
				continue
			}
		}
		if err != nil && len(opts.Only) == 0 && s.notifier.IsUnreported(opts.Name, err, progress.BackupsOfLastPlanRun()) {
			s.notifier.FailureHook(opts.Name, began, err)
		}
		return progress, err
	}
}

// isExpendable reports whether afterRun would undo all that a killed run leaves. It runs no after command.
func (s *Runner) isExpendable(opts BackupRunOptions) bool {
	return opts.Last != "" && !slices.ContainsFunc(s.Config().Backup(opts.Name).Data, func(d schema.Data) bool { return d.After != nil })
}

// tryBackup makes the backup unless it need not be made.
func (s *Runner) tryBackup(ctx context.Context, opts BackupRunOptions, progress execution.Progress) (_ execution.Progress, err error) {
	if s.isExpendable(opts) {
		defer process.SetOOMScore(os.Getpid(), process.OOMScoreScheduledRun)()
	}
	if err := s.checkSameRepositoryAsApply(ctx, opts); err != nil {
		return progress, err
	}
	if progress, err = s.stages.ResumeRunsNeedingNoApproval(ctx, progress); err != nil {
		return progress, locking.MarkRetryableIfOtherRunCaused(err)
	}
	s.notifier.ResetFailureHooks() // what was told is the cut run's
	if len(opts.Only) > 0 {
		return s.runSelectedApplicationsBackup(ctx, opts, progress)
	}
	w := planning.Request{Targets: []string{plan.TargetBackup + opts.Name}, Backup: true}
	p, progress, err := s.stages.Plan(ctx, progress, w)
	if err == nil {
		err = s.leftBehind(opts.Name, progress.Known.Latest)
	}
	if err != nil {
		return progress, err
	}
	if yields, err := s.yieldToMaintenance(ctx, opts, p, progress.Known.Latest); yields {
		return progress, err
	}
	newest := newestCounting(p, opts.Name)
	if age := s.Now().Sub(newest.TakenAt); newest.ID != "" && age < opts.Fresh && s.canStandInForRun(progress.Known.Latest, newest.ID) {
		w.Backup, s.notifier.RecentBackupThatSkippedRun = false, newest
		if p, progress, err = s.stages.Plan(ctx, progress, w); err != nil {
			return progress, err
		}
		if !planning.MakesBackup(p, opts.Name) { // else it is due for data that the newest one does not hold
			fmt.Fprintf(s.Out, "No backup made: the newest verified run of backup %q is only %s old (limit %s).\n"+
				"To make one anyway, run this in the configuration's directory:\n  requeen backup run %[1]s\n",
				opts.Name, age.Round(time.Second), opts.Fresh)
		}
	}
	p.Summary = strings.TrimPrefix(p.Summary, "partial, ") // it would read as if the backup lacked data
	encoded, err := planning.Encode(p)
	if err != nil {
		return progress, err
	}
	if opts.On != "" && !s.Verbose { // a schedule's log has the plan only where it explains a failure
		defer func() {
			if isWait := errors.As(err, new(*locking.RetryableError)); err != nil && !isWait {
				s.PrintfUnlessJSON("The run failed. This was its plan:\n")
				_ = s.stages.Planner.Print(encoded, progress.Known.Latest) // only JSON can fail
			}
		}()
	} else if err := s.stages.Planner.Print(encoded, progress.Known.Latest); err != nil {
		return progress, err
	}
	if err := planning.CheckNoStepNeedsReview(p); err != nil {
		return progress, err
	}
	ctx = execution.WithProbeReuseIfHostsUnchanged(ctx, p)
	if len(p.Steps) > 0 {
		before := progress.Known.Latest
		progress, err = s.stages.ExecuteForBackupRun(ctx, progress, p)
		if progress.BackupsOfLastPlanRun().HasRegularBackupOfBlock(opts.Name) {
			s.checkWALAfterBackup(ctx, opts, before)
		}
		if err != nil {
			return s.checkApplicationsAfterBackupRun(ctx, progress, locking.MarkRetryableIfOtherRunCaused(err))
		}
		for _, b := range progress.BackupsOfLastPlanRun().Made {
			if err := assessment.ErrorIfBackupSuspect(&b); err != nil && b.Backup == opts.Name {
				return s.checkApplicationsAfterBackupRun(ctx, progress, err)
			}
		}
	}
	return s.checkApplicationsAfterBackupRun(ctx, progress, s.othersStart(planning.CheckBackupPlanned(p, opts.Name, w.Backup), upFor(), progress.Known.Latest))
}

// leftBehind refuses the run of a schedule whose machine is no node of the swarm any more, since another
// one has taken its place. The backup would be made by the configuration of its time, out of the data that
// were left on it, and keep would remove others by the old rules.
func (s *Runner) leftBehind(backup string, seen *state.State) error {
	if s.ScheduleNodeName == "" || seen == nil {
		return nil
	}
	c := cluster.Join(s.Config(), seen)
	n := c.Membership.Node(s.ScheduleNodeName)
	if n == nil || n.Entry != nil || len(n.Rivals) > 0 || !c.Quorum.IsSwarmUsable() || n.Host.SwarmDir.Presence == state.Unknown || n.Nameless() ||
		len(c.Membership.UnmatchedEntriesAt(n.Declared.Address)) > 0 { // it has lost its state, and is listed still
		return nil
	}
	return diag.Diagnostic{Severity: diag.Error, Code: diag.ScheduleStray, Node: s.ScheduleNodeName, Summary: "This machine is no longer in the swarm, but still has a schedule",
		Detail: fmt.Sprintf("The schedule was installed when this machine was %s (%s). It only knows the configuration of that time, so it makes no backup.", s.ScheduleNodeName, n.Declared.Address),
		Remedy: "If this machine should be a node, run requeen apply in the configuration's directory. If not, " +
			"remove the schedule by running this here as root: " + state.RemoveSchedule(s.Config().Cluster.Name, backup)}
}

// startsUp is for how long after its boot a schedule's host expects other managers.
const startsUp = 30 * time.Minute

// othersStart lets a schedule's run wait for a leader where its host has just been started. A power
// cut ends all managers, each takes its own time to be back, and services that the cut run had
// brought to rest wait for a quorum.
func (s *Runner) othersStart(err error, up time.Duration, seen *state.State) error {
	if err == nil || s.ScheduleNodeName == "" || up >= startsUp || seen == nil || seen.Swarm != nil {
		return err
	}
	return &locking.RetryableError{Cause: err}
}

// upFor is for how long this machine has been up; one that does not tell was not started just now.
func upFor() time.Duration {
	text, _ := os.ReadFile("/proc/uptime")
	var seconds float64
	if _, err := fmt.Sscan(string(text), &seconds); err != nil {
		return startsUp
	}
	return time.Duration(seconds * float64(time.Second))
}

// newestCounting returns the ID and time of the newest backup of a block that counts. Without one the ID is empty.
func newestCounting(p *document.Plan, name string) state.Backup {
	for _, b := range p.Fingerprint.NewestBackups {
		if b.Backup == name && b.ID != "" {
			return state.Backup{ID: b.ID, TakenAt: b.TakenAt}
		}
	}
	return state.Backup{}
}

// canStandInForRun reports whether a fresh backup makes a run unnecessary: it is complete, it was read from this cluster's own
// machines, and none of those has gone back since.
func (s *Runner) canStandInForRun(seen *state.State, id string) bool {
	c := cluster.Join(s.Config(), seen)
	isOfOthers := func(b state.Backup) bool {
		return b.ID == id && !lineage.NewContinuity(seen, s.Now()).IsMadeByOwnHosts(&b)
	}
	return !hasFailedSources(seen, id) && !slices.ContainsFunc(c.History.ReadableManifestsOfSwarm(), isOfOthers) &&
		len(c.Forks(s.Now())) == 0
}

// hasFailedSources reports whether a backup lacks a source that its run has tried to store.
func hasFailedSources(seen *state.State, id string) bool {
	hasFailed := func(d state.BackupData) bool { return d.Missing && !d.Skipped && !d.Durability.IsDisposable() }
	return slices.ContainsFunc(seen.Repositories, func(r state.Repository) bool {
		return slices.ContainsFunc(r.Backups, func(b state.Backup) bool { return b.ID == id && slices.ContainsFunc(b.Data, hasFailed) })
	})
}
