package schedule

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/base/process"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/report/advice"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/effects/wal"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// maxConcurrentDatabases limits how many databases hand over their WAL at the same time.
const maxConcurrentDatabases = 4

// gapCheckInterval is how often a schedule reads the backups to see whether one still leads to a stream without news.
const gapCheckInterval = time.Hour

// walResult is the outcome of a run for one database.
type walResult struct {
	stored    ports.StoredWAL
	isStopped bool
	isKilled  bool
	problem   *diag.Diagnostic
}

// StoreWAL stores the new WAL of the databases in a backup's point_in_time block. It takes no lock, and needs no manager.
func (s *Runner) StoreWAL(ctx context.Context, opts BackupRunOptions) error {
	ctx, stop := terminal.CancelOnInterrupt(ctx)
	defer stop()
	if err := s.refuseOnCopiedHost(opts); err != nil {
		return err
	}
	if err := s.openGiven(opts); err != nil {
		return err
	}
	block, err := s.walBlock(opts.Name)
	if err != nil {
		return err
	}
	history := s.loadWALHistory(block)
	var results []walResult
	if opts.After != "" {
		results = resultsOfKilledRun(block, opts)
	} else {
		results = s.storeWALOfAll(ctx, opts, block, history)
		s.explainGapsByForks(ctx, block, results)
	}
	if ctx.Err() != nil { // The exit status of an interrupt makes the schedule's service report it.
		return &apply.InterruptedError{Done: "the servers keep the WAL that is not stored yet",
			Next: "to store it: requeen backup wal " + block.Name}
	}
	var problems diag.Diagnostics
	for i, database := range block.PointInTime.Databases {
		s.printWALResult(database, results[i])
		if results[i].problem != nil {
			problems = append(problems, *results[i].problem)
		}
		if opts.Given != "" {
			s.recordAndNotify(block, database, history[database], results[i])
		}
	}
	s.saveWALHistory(opts, block, history, results)
	if len(problems) > 0 {
		return problems
	}
	return nil
}

func (s *Runner) storeWALOfAll(
	ctx context.Context, opts BackupRunOptions, block *schema.Backup, history map[string]*walHistory,
) []walResult {
	isScheduled := opts.Given != ""
	if isScheduled {
		defer process.SetOOMScore(os.Getpid(), process.OOMScoreScheduledRun)()
	}
	refusal := s.checkSameRepositoryAsApply(ctx, opts)
	effects := &wal.Effects{Reach: reach.New(s.EffectsOptions())}
	return parallel.Map(block.PointInTime.Databases, maxConcurrentDatabases, func(database string) walResult {
		if refusal != nil {
			cause := cmp.Or(effects.CheckSettings(ctx, ports.WALSource{Database: database}), refusal)
			return walResult{problem: notStored(block, database, cause)}
		}
		return s.storeWALOf(ctx, effects, block, database, history[database], isScheduled)
	})
}

// explainGapsByForks replaces the problem of a gap if the database's host went back to a snapshot, or has a twin. The advice
// for a gap would hide the stored commits that the server lacks.
func (s *Runner) explainGapsByForks(ctx context.Context, block *schema.Backup, results []walResult) {
	hasGap := func(r walResult) bool { return r.problem != nil && r.problem.Code == diag.WALGap }
	if !slices.ContainsFunc(results, hasGap) {
		return
	}
	st, err := s.stages.Observer.Observe(ctx, observe.Options{Storage: true})
	if err != nil { // The gap is true in any case.
		return
	}
	c := cluster.Join(s.Config(), st)
	advisor := advice.NewCheckerForNow(plan.Input{Config: s.Config(), State: st, Now: s.Now()}).Refusal
	for i, database := range block.PointInTime.Databases {
		if fork := cluster.ForkOfDatabase(c.Forks(s.Now()), database); fork != nil && hasGap(results[i]) {
			results[i].problem = &diag.Diagnostic{Severity: diag.Error, Code: diag.HostForked,
				Summary: database + " does not continue its stored WAL", Detail: fork.Reason() + ".", Remedy: fork.Remedy(c, advisor)}
		}
	}
}

// resultsOfKilledRun returns the results of a scheduled run whose process has ended as opts.After says.
func resultsOfKilledRun(block *schema.Backup, opts BackupRunOptions) []walResult {
	cause := "was killed or has crashed"
	switch opts.After {
	case "timeout":
		cause = "took too long, so systemd has killed it"
	case "oom-kill":
		cause = "was killed, because the host ran out of memory"
	}
	return lists.Map(block.PointInTime.Databases, func(database string) walResult {
		problem := notStored(block, database, fmt.Errorf("the scheduled run on %s %s", opts.On, cause))
		return walResult{isKilled: true, problem: problem}
	})
}

func (s *Runner) walBlock(name string) (*schema.Backup, error) {
	if block := s.Config().Backup(name); block != nil && block.PointInTime != nil {
		return block, nil
	}
	blocks := lists.Filter(s.Config().Backups, func(b schema.Backup) bool { return b.PointInTime != nil })
	remedy := "add one to a backup block, and then run: requeen apply"
	if len(blocks) > 0 {
		remedy = words.SuggestAndListKnownNames(name, lists.Map(blocks, func(b schema.Backup) string { return b.Name }))
	}
	return nil, diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("There is no backup %q with a point_in_time block", name),
		Detail: "requeen contacted nothing.", Remedy: remedy}
}

// storeWALOf stores one database's WAL. For a schedule, a database that does not run is no problem: it writes no WAL, and
// may be stopped on purpose.
func (s *Runner) storeWALOf(
	ctx context.Context, effects *wal.Effects, block *schema.Backup, database string, past *walHistory, isScheduled bool,
) (result walResult) {
	stored, err := effects.StoreWAL(ctx, ports.WALSource{Database: database, Repositories: block.Places()})
	switch {
	case errors.Is(err, wal.ErrNotRunning) && isScheduled:
		return walResult{isStopped: true}
	case err != nil:
		return walResult{problem: notStored(block, database, err)}
	}
	result.stored = stored
	hasNews := stored.IsNewStream || stored.HasFoundDamage
	isGapUnlikely := isScheduled && !hasNews && past.ProblemSince.IsZero() && s.Now().Sub(past.CheckedAt) < gapCheckInterval
	if !isGapUnlikely {
		result.problem, past.CheckedAt = s.checkForGap(ctx, block, database), s.Now()
	}
	if stored.WasSlotDropped {
		s.reportDroppedSlot(database, result.problem)
	}
	if result.problem == nil && stored.Uncopied != nil {
		result.problem = notStored(block, database, stored.Uncopied)
		result.problem.Summary = "The WAL of " + database + " is not in all of its repositories"
	}
	return result
}

// reportDroppedSlot names the likely cause of a missing slot: in the problem if that is a gap, and else in a warning.
func (s *Runner) reportDroppedSlot(name string, problem *diag.Diagnostic) {
	if problem != nil && problem.Code == diag.WALGap {
		problem.Detail = gapDetail + " " + database.SlotDroppedNotice
		return
	}
	s.Screen(s.Err).Diagnostics(diag.Diagnostics{{Severity: diag.Warning, Code: diag.SlotDropped,
		Summary: name + " has got a new replication slot", Detail: database.SlotDroppedNotice}})
}

const gapDetail = "No backup leads to its newest WAL, so its newest commits can't be restored."

func notStored(block *schema.Backup, database string, cause error) *diag.Diagnostic {
	told, isDiagnostic := errors.AsType[diag.Diagnostic](cause)
	if isDiagnostic && told.Code == diag.WALRefused {
		return &told
	}
	detail := cause.Error()
	if isDiagnostic {
		detail = words.Sentence(told.Summary) + " " + told.Detail
	}
	return &diag.Diagnostic{Severity: diag.Error, Code: diag.WALNotStored, Summary: "The WAL of " + database + " could not be stored",
		Detail: words.Capital(words.Sentence(detail)),
		Remedy: "The server keeps its WAL up to max_slot_wal_keep_size. Once the cause is fixed, the next run stores it. " +
			"To try now: requeen backup wal " + block.Name}
}

// checkForGap returns the problem if no backup leads to a database's newest WAL, or if that can't be found out.
func (s *Runner) checkForGap(ctx context.Context, block *schema.Backup, database string) *diag.Diagnostic {
	var seen state.State
	var failure error
	for _, name := range block.Places() {
		listed, err := s.listBackupsAndWAL(ctx, name)
		seen.Repositories, failure = append(seen.Repositories, listed), errors.Join(failure, err)
	}
	switch archive := cluster.WALArchive(s.Config(), &seen, database); {
	case archive.Newest() != nil && !archive.HasGap():
		return nil
	case failure != nil:
		problem := notStored(block, database, failure)
		problem.Summary = "It is unknown whether a backup leads to the WAL of " + database
		return problem
	case archive.IsDamagedAtGap():
		return &diag.Diagnostic{Severity: diag.Error, Code: diag.WALGap, Summary: "The stored WAL of " + database + " is damaged",
			Detail: gapDetail, Remedy: diag.Remedy(diag.WALGap)}
	}
	return &diag.Diagnostic{Severity: diag.Error, Code: diag.WALGap, Summary: "The stored WAL of " + database + " has a gap",
		Detail: gapDetail + " That happens if the server exceeds max_slot_wal_keep_size, loses its replication slot, " +
			"or gets other data.",
		Remedy: diag.Remedy(diag.WALGap)}
}

func (s *Runner) listBackupsAndWAL(ctx context.Context, name string) (listed state.Repository, err error) {
	listed.Name = name
	options := s.RepositoryOptions(s.Config(), *s.Config().Repository(name), s.JournalRoot())
	options.Reuse = repository.ReuseDecoding
	repo, err := repository.Open(ctx, options)
	if err != nil {
		return listed, err
	}
	defer func() { _ = repo.Close() }()
	if listed.Backups, err = repo.List(ctx); err != nil {
		return listed, err
	}
	if listed.WAL, err = repo.WALStreams(ctx); err == nil {
		listed.Looked = state.Present
	}
	return listed, err
}

func (s *Runner) printWALResult(database string, result walResult) {
	until := words.Second(result.stored.Until.UTC())
	switch {
	case result.isStopped:
		_, _ = fmt.Fprintf(s.Out, "%s is not running, so it has no new WAL.\n", database)
	case result.stored.Until.IsZero():
	case result.stored.Segments == 0:
		_, _ = fmt.Fprintf(s.Out, "%s has committed nothing new up to %s.\n", database, until)
	default:
		_, _ = fmt.Fprintf(s.Out, "Stored the WAL of %s up to %s: %s in %s.\n", database, until,
			words.Count(result.stored.Segments, "segment", "segments"), words.RoundSize(result.stored.Bytes))
	}
	if result.stored.Unrecorded != nil {
		_, _ = fmt.Fprintln(s.Out, words.Sentence(result.stored.Unrecorded.Error()))
	}
}
