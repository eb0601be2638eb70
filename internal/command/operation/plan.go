package operation

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/report/advice"
	"github.com/requeen/requeen/internal/report/loss"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/planfile"
)

// PlanOptions are the options of Plan.
type PlanOptions struct {
	Request
	Out              string // the file to save the plan in
	RefreshOnly      bool   // show the drift, and plan nothing
	DetailedExitCode bool
	IgnoreDueBackups bool // with RefreshOnly: they do not change the exit status
}

// Plan makes a plan, shows it and saves it.
func (s *Session) Plan(ctx context.Context, opts PlanOptions) error {
	if err := opts.Check(s.NoLock); err != nil {
		return err
	}
	if opts.RefreshOnly && (opts.IsSet() || opts.Out != "" || s.NoLock) {
		return diag.Diagnostic{Severity: diag.Error, Summary: "-refresh-only does not make a plan",
			Detail: "So it can't be combined with -out, -backup, -create, -restore, -onto, -only, -exclude, -target or -lock=false.",
			Remedy: "remove those flags, or remove -refresh-only"}
	}
	if err := s.Open(); err != nil { // not yet interruptible: a pipe is read that may never end
		return err
	}
	ctx, stop := terminal.Interruptible(ctx)
	defer stop()
	if err := s.checkOut(opts.Out); err != nil {
		return err
	}
	if err := opts.fits(s.cfg); err != nil {
		return err
	}
	if opts.RefreshOnly {
		return s.showDrift(ctx, opts)
	}
	if err := s.warnUnfinished(); err != nil {
		return err
	}
	p, err := s.Decide(ctx, opts.Request, s.JSON)
	if err != nil {
		return err
	}
	p.Variables = s.variables()
	_, digest, err := planfile.Encode(p)
	if err != nil {
		return err
	}
	if opts.Out != "" {
		if err := planfile.Write(opts.Out, p); err != nil {
			return err
		}
		if err := s.noteRestore(p); err != nil {
			s.Noticef("requeen could not protect the backup that this plan restores (%v): a prune may delete it before you apply the plan.\n", err)
		}
	}
	switch {
	case opts.Out != "":
		s.Reasons = s.Review(p, digest, opts.Out).Reasons()
	case !opts.IsSet() && !s.NoLock && s.State == "" && len(s.Inputs) == 0: // else it would plan something else
		s.Reasons = view.Typed(s.Chdir, "plan -json"+AsOfFlag(s.AsOf))
	}
	next := ""
	if isPreview := opts.Out == "" && s.State == "" && !opts.DetailedExitCode; isPreview && len(p.Steps) > 0 {
		next = "To run these steps, repeat this command with apply instead of plan."
	}
	shown, interrupted, err := s.previewResume(p, opts.Request)
	if err != nil {
		return err
	}
	if err := s.printPlan(shown, digest, next, interrupted...); err != nil {
		return err
	}
	if err := s.checkSchedules(p); err != nil {
		return err
	}
	if opts.Out != "" && !s.JSON {
		s.saved(p, digest, opts.Out)
	}
	if isLive := s.State == ""; isLive && len(p.Steps)+len(p.Unmet) == 0 && !document.AnyFails(p.Troubles) {
		return s.checkWithoutSteps(ctx, p)
	}
	return planStatus(p, opts.DetailedExitCode)
}

// checkSchedules returns the error with which apply would refuse to install the plan's schedules. A recovery
// does not wait for those, and its plan names what they lack.
func (s *Session) checkSchedules(p *plan.Plan) error {
	var backups []string
	for _, step := range p.Steps {
		if step.Kind == plan.PutSchedule {
			backups = append(backups, step.Schedule.Backup)
		}
	}
	if p.Recovery == nil && !s.NoLock {
		backups = append(backups, lists.Map(p.LaterSchedules, func(l plan.LaterSchedule) string { return l.Backup })...)
	}
	if needsNoSecrets := s.recorded != nil; needsNoSecrets && len(s.cfg.Outside.VarFiles) == 0 {
		return nil
	}
	for _, name := range backups {
		if _, err := s.extensions().Schedules.Content(name); err != nil {
			return err
		}
	}
	return nil
}

// saved says what to type next. The digest stays the last line of the standard output.
func (s *Session) saved(p *plan.Plan, digest, file string) {
	text := "Saved in " + file + "."
	if len(p.Steps) > 0 {
		text += " To run exactly this plan:\n  " + s.Review(p, digest, file).Command()
	}
	fmt.Fprintln(s.Err, text)
}

func (s *Session) PrintPlan(p *plan.Plan, digest string) error { return s.printPlan(p, digest, "") }

func (s *Session) printPlan(p *plan.Plan, digest, next string, interrupted ...view.InterruptedRun) error {
	changes := s.restoreDiff(p)
	if s.JSON {
		given := s.recordedLines()
		if changes != nil {
			given = append(given, changes.Lines(p.PlannedAt)...)
		}
		return terminal.WriteReviewed(s.Out, view.PlanLines(p, digest, given...)...)
	}
	s.showRecorded()
	if changes != nil {
		s.Screen(s.Out).RestoreDiff(*changes)
	}
	screen := s.Screen(s.Out)
	screen.IsBackupRun, screen.Next, screen.Interrupted = s.only != "", next, interrupted
	if p.Recovery != nil && s.pool != nil && s.seen != nil {
		screen.Traffic = trafficNote(s.cfg, s.seen, p, s.Effects().Direct)
	}
	screen.Plan(p, digest)
	return nil
}

// planStatus is the exit status that the help of requeen plan promises.
func planStatus(p *plan.Plan, detailed bool) error {
	switch {
	case slices.ContainsFunc(p.Unmet, func(u plan.Unmet) bool { return isRefusal(p, u) }):
		return terminal.ExitStatus(diag.ExitError)
	case len(p.Steps) > 0 && detailed:
		return terminal.ExitStatus(diag.ExitChanges)
	case len(p.Steps) == 0 && (len(p.Unmet) > 0 || p.WillFail()):
		return terminal.ExitStatus(diag.ExitError)
	}
	return nil
}

// isRefusal reports whether an unmet goal fails a plan that has other steps: a declared change is left out, or apply
// could not lock the repository of a schedule. A service that is in trouble already is no refusal.
func isRefusal(p *plan.Plan, u plan.Unmet) bool {
	if u.Code == diag.RepositoryUnusable && slices.ContainsFunc(p.Steps, func(s plan.Step) bool {
		return s.Kind == plan.PutSchedule && u.Because == cluster.Cause{Of: cluster.StorageProblem, Name: s.Repository}
	}) {
		return true
	}
	return u.Fails && u.Code != diag.ServiceWaits && u.Code != diag.DataLeftBehind
}

// BuildPlan returns the plan for a request, and does not show it.
func (s *Session) BuildPlan(ctx context.Context, w Request) (*plan.Plan, error) {
	if err := w.Check(s.NoLock); err != nil {
		return nil, err
	}
	if err := s.Open(); err != nil {
		return nil, err
	}
	ctx, stop := terminal.Interruptible(ctx)
	defer stop()
	if err := w.fits(s.cfg); err != nil {
		return nil, err
	}
	return s.Decide(ctx, w, false)
}

// showDrift shows what differs, of what is there or of what a file says was there.
func (s *Session) showDrift(ctx context.Context, opts PlanOptions) error {
	var now time.Time
	st := s.recorded
	if st != nil {
		now = st.ObservedAt
	} else {
		var err error
		if st, err = s.ObserveWith(ctx, observe.Options{Storage: true}); err != nil {
			return err
		}
		now = s.Now().UTC()
	}
	d, err := s.findDrift(st, now)
	if err != nil {
		return err
	}
	if s.JSON {
		if err := terminal.WriteReviewed(s.Out, view.DriftLines(d, s.Version, s.recordedLines()...)...); err != nil {
			return err
		}
	} else {
		s.showRecorded()
		terminal.ScreenOf(s.Out).Drift(d)
	}
	if opts.IgnoreDueBackups {
		d.Backups = nil
	}
	switch {
	case opts.DetailedExitCode && d.Drifted():
		return terminal.ExitStatus(diag.ExitChanges)
	case opts.DetailedExitCode && !d.Sure():
		return terminal.ExitStatus(diag.ExitError)
	}
	return nil
}

// lookAgain is how long plan waits between two looks at a swarm whose loss can't
// be judged yet.
const lookAgain = 5 * time.Second

// planSizeTime is how long hosts may take to measure new sources for a plan.
const planSizeTime = 100 * time.Millisecond

// Decide is the plan of what is there, or of what a file says was there.
func (s *Session) Decide(ctx context.Context, w Request, quiet bool) (*plan.Plan, error) {
	if isNoRestore := w.Backup || w.Create || w.CutOver || len(w.Targets) > 0; s.AsOf != "" && (isNoRestore || s.recorded != nil) {
		return nil, asOfError("-as-of can't be used with -backup, -create, -cut-over, -target or -state", "leave out -as-of")
	}
	if s.recorded != nil {
		return s.planOfFile(w)
	}
	if w.CutOver && !s.isSide {
		return s.extensions().Moves.PlanCutOver(ctx, quiet)
	}
	if w.CutOver {
		w.Move.Arriving = s.ObserveArriving(ctx).Hosts
	}
	p, _, err := s.settled(ctx, w, observe.Options{Containers: w.Restore != "", Links: w.Restore != "" || w.Move.Stage != "", Storage: len(s.cfg.Backups) > 0 || w.Restore != "", SizeTime: planSizeTime, Paths: w.newPaths()}, quiet)
	if err == nil && s.AsOf != "" && s.restoresNothing(w, p) {
		if !s.hasContinued {
			return nil, asOfError("The swarm runs, and nothing is to be restored", "to restore all the same, add -restore=latest. For new backups and the schedule, leave out -as-of")
		}
		s.readAsOf("")
		return s.Decide(ctx, w, quiet)
	}
	return p, err
}

// PlanToRun is the plan that a command is about to run. Whoever interrupts the look, the wait for an
// election or the opening of a backup gets none: nothing is begun after that.
func (s *Session) PlanToRun(ctx context.Context, w Request, quiet bool) (*plan.Plan, error) {
	if err := s.MayBegin(); err != nil {
		return nil, err
	}
	ctx, stop := terminal.Interruptible(ctx)
	defer stop()
	p, err := s.Decide(ctx, w, quiet)
	if err == nil {
		err = ctx.Err()
	}
	if err != nil {
		return nil, err
	}
	if atWork(p) != "" {
		s.requestHeartbeat(ctx, s.seen)
	}
	return p, nil
}

// settled builds plans until whether the quorum is lost can be told: it tells how
// long that is, and ends earlier when a leader is seen or the disks make it certain.
// The state is that of the last look, also where no plan could be made of it.
func (s *Session) settled(ctx context.Context, w Request, o observe.Options, quiet bool) (*plan.Plan, *state.State, error) {
	for told := false; ; {
		p, st, err := s.build(ctx, w, o, quiet)
		if err != nil || p.UndecidedUntil.IsZero() || !s.Now().Before(p.UndecidedUntil) {
			return p, st, err
		}
		if !told && !quiet {
			told = true
			for _, u := range p.Unmet {
				if u.Code == diag.Undecided {
					s.Noticef("%s\nChecking again every %s until %s …\n", u.Reason, lookAgain, p.UndecidedUntil.Local().Format("15:04:05"))
				}
			}
		}
		select {
		case <-ctx.Done():
			return p, st, nil
		case <-time.After(min(lookAgain, time.Until(p.UndecidedUntil)+time.Second)):
		}
	}
}

// build makes a plan of what is there now. A backup that the plan would restore is
// opened first, and the plan is made again with what came of that.
func (s *Session) build(ctx context.Context, w Request, o observe.Options, quiet bool) (*plan.Plan, *state.State, error) {
	o.TryLocks = !s.NoLock
	st, err := s.ObserveWith(ctx, o)
	if err != nil {
		return nil, nil, err
	}
	s.openedInto(st)
	s.acceptReplacedDirectories(st)
	s.tryNewHosts(ctx, st)
	for {
		p, err := s.planned(st, s.Now(), w)
		if err == nil && (s.comparesParts(ctx, p, st, w, quiet) || s.choosesFiles(ctx, p, st, quiet) || s.findsOwnedPaths(ctx, p, st)) {
			continue
		}
		if err != nil || !s.opens(ctx, p, st, quiet) && !s.asksRegistries(ctx, p, st) {
			if err == nil && s.nameLostTables(ctx, p, st) {
				p, err = s.planned(st, s.Now(), w)
			}
			return p, st, err
		}
	}
}

// planned is the plan of a state. It is the same for the same state and time,
// whether the state was just looked at or comes from a file.
func (s *Session) planned(st *state.State, now time.Time, w Request) (*plan.Plan, error) {
	helpers, lacks := helpersFor(st)
	w.Move.Ahead, w.Move.CutOver = true, w.CutOver
	in := plan.Input{
		Config: s.cfg, State: withAccepted(w.visible(st), s.promised().accepted), Now: now.UTC(), Zone: time.Local, ToolVersion: s.Version, Backup: w.Backup, Create: w.Create, Made: w.made, Quick: w.Quick, Restore: w.Restore, Onto: w.Onto, Only: w.Only, Exclude: w.Exclude,
		Targets: w.Targets, HelperSystems: helpers, HelperLacks: lacks, NoLock: s.NoLock, Prune: w.prune, First: w.first, Schedules: w.Schedules, Here: s.hereAnd(st, now),
		SkipBackup: w.SkipBackup, Files: w.paths(), Move: w.Move, AsOf: s.AsOf, HasRecovered: s.hasRecovered,
		AfterRestore: w.afterRestore,
	}
	p, err := plan.Build(in)
	if err == nil && s.promised().mayReplaceRecord {
		p.Unmet = slices.DeleteFunc(p.Unmet, plan.Unmet.IsUnusableRecord)
	}
	if err == nil {
		s.addRequest(p, w, st)
	}
	if err == nil && p.Opens == nil { // else it is planned again
		advice.CheckPlan(in, p)
	}
	if isReviewed := !w.holdsLock && s.only == "" && !w.first && !s.isSide; err == nil && isReviewed {
		p.IfLost = loss.Changes(in, nodeHere(s.cfg, st), p)
	}
	return p, err
}
