package operation

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"os/user"
	"slices"
	"syscall"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// runPlan runs a plan and shows what happens. The backups and the schedules that it announces follow.
func (s *Session) runPlan(ctx context.Context, opts ApplyOptions, p *plan.Plan, digest string, raw []byte, typed bool) error {
	defer s.readFor(p)()
	result, err := s.runSteps(ctx, opts, p, digest, raw, typed)
	if s.AsOf != "" && isBack(p, err) {
		defer s.adviseNewSecrets(p)
	}
	unmarked := s.leavePast(ctx, p, isBack(p, err))
	schedulesFollow := len(p.LaterSchedules) > 0 && !opts.unattended && isBack(p, err)
	if hasRestored(p, err) || result.LacksData {
		s.recordReverted(ctx, p, result)
	}
	if err == nil && len(p.FollowingBackups()) > 0 && !s.NoLock {
		err = cmp.Or(s.backUpAfter(ctx, opts, p), unmarked)
		stopsEngine := func(b schema.Backup) bool {
			return slices.Contains(p.FirstBackups, b.Name) && b.Consistency != schema.ConsistencyLive
		}
		if err == nil && !slices.ContainsFunc(s.cfg.Backups, stopsEngine) { // an engine's stop looks like a crash of its tasks
			err = result.CheckStillRunning(ctx)
		}
	}
	if !schedulesFollow || errors.Is(err, apply.ErrInterrupted) || errors.Is(err, context.Canceled) {
		return err
	}
	return s.LaterSchedules(ctx, p, s.schedulesDue(p, result), err)
}

// WithProbesFor lets a plan that only reads its hosts reuse their recent probes.
func WithProbesFor(ctx context.Context, p *plan.Plan) context.Context {
	changesHost := func(s plan.Step) bool {
		onlyReads := s.Kind == plan.ArchiveData || s.Kind == plan.Verify || s.Live
		return !onlyReads && !s.OnRepository()
	}
	if slices.ContainsFunc(p.Steps, changesHost) {
		return ctx
	}
	return host.WithWorkerProbes(ctx)
}

func (s *Session) runSteps(ctx context.Context, opts ApplyOptions, p *plan.Plan, digest string, raw []byte, typed bool) (apply.Result, error) {
	if isFromEarlierCommand := digest == s.savedDigest || digest == s.resumedDigest; isFromEarlierCommand {
		s.markSources(ctx, p)
	}
	if slices.ContainsFunc(p.Steps, plan.Step.Writes) {
		s.markNewLosses(ctx)
	}
	interrupt, stop := s.Interrupts(p)
	defer stop()
	began := s.Now()
	request := s.request(opts, p, digest, raw, typed, interrupt)
	request.Unprotected = func(result apply.Result) []string { return s.unplanned(ctx, p, result) }
	request.RecordRestored = s.restoreRecorder(p)
	s.addConfirmation(&request)
	if BackupOnly(p) != nil {
		s.inventoried = nil
	}
	world := s.runWorld()
	result, err := apply.Start(WithProbesFor(ctx, p), s.portsOf(world, p), request)
	s.noteRun(p, result)
	s.isUnconfirmed = s.isUnconfirmed && err != nil && !result.Resumed
	if len(result.Backups) > 0 {
		s.RecordCensus(ctx, slices.Contains(opts.Approve, diag.BackupsVanished))
	}
	if result.IsRolledBack {
		s.rollback = p.Rollback
	}
	if !errors.Is(err, apply.ErrInterrupted) {
		s.showVerdict(ctx, p, result)
	}
	if hasRestored(p, err) && !result.LacksData { // else the error names the parts, and how to continue
		tasks, faults := s.compare(ctx, world, p.Comparisons, opts.Exclude)
		s.AddTasks(tasks...)
		s.owe(state.Owed{Debts: faults})
	}
	if hasRestored(p, err) || result.IsRolledBack || result.LacksData { // the plan that continues lacks these tasks
		s.AddTasks(p.Hazards...)
	}
	s.reportExcludedAsides(ctx, world)
	s.made, s.leftOut = result.Backups, result.LeftOut
	s.extensions().Listener.AfterRun(p, result, began, err)
	return result, err
}

// CloseRun closes a run that can't be finished any more.
func (s *Session) CloseRun(ctx context.Context, opts ApplyOptions, c InterruptedRun) error {
	defer s.readFor(c.Plan)()
	interrupt, stop := s.Interrupts(c.Plan)
	defer stop()
	return apply.Abandon(ctx, s.ports(c.Plan), s.request(opts, c.Plan, c.Digest, c.PlanBytes, true, interrupt))
}

// giveUp undoes what a run has done that has replaced nothing, and closes it. The error
// of one that has gone further is a *apply.NotGivenUpError.
func (s *Session) giveUp(ctx context.Context, opts ApplyOptions, c InterruptedRun) error {
	defer s.readFor(c.Plan)()
	if c.Plan.Recovery != nil {
		st, err := s.Observe(ctx)
		if err != nil {
			return err
		}
		for _, l := range cluster.LeftRecoveries(s.cfg, st) {
			if l.ID == c.Plan.Recovery.ID && l.Stuck != "" {
				return &apply.NotGivenUpError{Reason: l.Stuck}
			}
		}
	}
	interrupt, stop := s.Interrupts(c.Plan)
	defer stop()
	return apply.GiveUp(ctx, s.ports(c.Plan), s.request(opts, c.Plan, c.Digest, c.PlanBytes, true, interrupt))
}

func (s *Session) ports(p *plan.Plan) apply.Ports { return s.portsOf(s.runWorld(), p) }

// runWorld returns the effects of one run.
func (s *Session) runWorld() *effects.World {
	o := s.Effects()
	s.watchStorages(o.Repositories)
	world := effects.New(o)
	world.Knows(s.world)
	return world
}

func (s *Session) portsOf(world *effects.World, p *plan.Plan) apply.Ports {
	all := world.Ports()
	all.Observer, all.Clock, all.Sink = s, realClock{}, watched(s, p, s.Sink(p))
	return all
}

// watched is the sink as it is. The program of the end-to-end tests looks at the
// engines after every step there.
var watched = func(_ *Session, _ *plan.Plan, sink apply.Sink) apply.Sink { return sink }

func (s *Session) request(opts ApplyOptions, p *plan.Plan, digest string, raw []byte, typed bool, interrupt <-chan struct{}) apply.Request {
	return apply.Request{
		ServiceTimeout: cluster.RecoveryRules(s.cfg).ServiceTimeout,

		Plan: p, Digest: digest, PlanBytes: raw, JournalRoot: s.journal,
		Approval:  apply.Approval{Digest: opts.Digest, Codes: opts.Approve, Typed: typed, AtWork: opts.atWork},
		Interrupt: interrupt, ToolVersion: s.Version, Owner: Owner(), ConfigSHA256: s.cfg.SHA256, NoLock: s.NoLock, Only: s.only,
		LeaveOut: opts.meant().Unwanted(p), Wanted: opts.meant().Wanted(p), RecordOwed: s.recorder(p),
		NewID: func(now time.Time) string { return layout.NewID(now, rand.Reader) },
	}
}

// Interrupts is the function of this name, and remembers that an interrupt came.
func (s *Session) Interrupts(p *plan.Plan) (<-chan struct{}, func()) {
	first, stop := Interrupts(p)
	if s.Cancelled != nil {
		first = s.Cancelled
	}
	s.storages.interrupt = first
	return first, func() {
		stop()
		select {
		case <-first:
			s.interrupted = true
		default:
		}
	}
}

// MayBegin is an error once somebody has interrupted a run that came to its end all the same, as in
// its last step, or that met another: nothing is begun after it, and nobody waited for.
func (s *Session) MayBegin() error {
	if !s.interrupted && !s.isCancelled() {
		return nil
	}
	return &apply.InterruptedError{Done: "the current step has finished, and no other step was started", Next: "to continue with the rest: requeen apply"}
}

// Interrupts gives a channel that is closed at the first interrupt; the second
// ends the program, and the hosts go on by themselves. Whoever reads what the run says may go away:
// the terminal with its line, a pager, or tee, which the first Ctrl-C ends too. That is no
// interrupt, and ends no step in its middle.
func Interrupts(p *plan.Plan) (<-chan struct{}, func()) {
	signals, unread := make(chan os.Signal, 2), make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	signal.Notify(unread, syscall.SIGHUP, syscall.SIGPIPE)
	first := make(chan struct{})
	done := make(chan struct{})
	go func() {
		select {
		case <-signals:
			close(first)
		case <-done:
			return
		}
		select {
		case <-signals:
			terminal.ScreenOf(os.Stderr).Prose(endedText(p))
			os.Exit(diag.ExitInterrupted)
		case <-done:
		}
	}()
	return first, func() { signal.Stop(signals); signal.Stop(unread); close(done) }
}

// endedText says what stands after a run that was ended in mid-step.
func endedText(p *plan.Plan) string {
	if p.Move.IsCutOver() {
		return "\nStopped at once. The applications may be down. To continue: requeen apply -cut-over. To return to the old side: requeen abandon"
	}
	if p.Recovery != nil && p.Recovery.Rung != plan.RungStart {
		return "\nStopped at once. Until this recovery is complete, Docker may not start on its hosts, even after a reboot. To see where: requeen status. To continue: requeen apply"
	}
	if slices.ContainsFunc(p.Steps, func(s plan.Step) bool { return s.Kind == plan.RestoreFiles && len(s.DataRestore.Routes) == 0 }) {
		return "\nStopped at once. Some of the files may be back. To continue: requeen apply"
	}
	if p.Rollback != nil || !slices.ContainsFunc(p.Steps, func(s plan.Step) bool { return !s.RestoresData() }) {
		return "\nStopped at once. Services that wait for their data stay down. To continue: requeen apply"
	}
	if slices.ContainsFunc(p.Steps, func(s plan.Step) bool { return s.Kind == plan.Quiesce }) {
		return "\nStopped at once. Some services may be scaled to 0 and stay down. A stopped manager is restarted by its own host. To continue: requeen apply. To give the run up and start the services again: requeen abandon"
	}
	if !slices.ContainsFunc(p.Steps, func(s plan.Step) bool { return !s.BringsObjects() }) {
		return "\nStopped at once. Finished steps stay. To continue: requeen apply"
	}
	if !slices.ContainsFunc(p.Steps, func(s plan.Step) bool { return !s.OnRepository() }) {
		return "\nStopped at once. Deleted backups are gone, and an unfinished copy does not count. To continue: requeen apply"
	}
	if !slices.ContainsFunc(p.Steps, func(s plan.Step) bool { return !s.Schedules() }) {
		return "\nStopped at once. To continue: requeen apply"
	}
	if !slices.ContainsFunc(p.Steps, func(s plan.Step) bool { return !s.Shapes() }) {
		return "\nStopped at once. The swarm still finishes the current step. To continue: requeen apply"
	}
	return "\nStopped at once. A stopped manager is restarted by its own host. To continue: requeen apply"
}

func Owner() string {
	name := "unknown"
	if u, err := user.Current(); err == nil {
		name = u.Username
	}
	machine, _ := os.Hostname()
	return fmt.Sprintf("%s@%s pid %d", name, machine, os.Getpid())
}

// Effects says what the real world is made of for this configuration.
func (s *Session) Effects() reach.Options {
	o := reach.Options{
		Pool: s.pool, Nodes: map[string]reach.Node{}, Repositories: map[string]repository.Options{},
		Manifests: &s.manifests, Salvage: s.newSalvage(s.cfg), Now: s.Now, ListenAddr: s.cfg.Cluster.ListenAddr, DataPathAddr: s.cfg.Cluster.DataPathAddr,
		NewSwarm: reach.NewSwarm{DataPathPort: s.cfg.Cluster.DataPathPort, DefaultAddrPool: s.cfg.Cluster.DefaultAddrPool, SubnetSize: s.cfg.Cluster.DefaultAddrPoolMaskLength},
		ConfiguredKey: func() (string, bool) {
			key := s.cfg.Cluster.UnlockKey
			if !key.Known() {
				return "", false
			}
			return key.Reveal(), true
		},
	}
	for _, n := range s.cfg.Nodes {
		if !n.Connection.None {
			o.Nodes[n.Name] = reach.Node{Address: n.Address, Manager: n.Role == schema.RoleManager, Service: n.Engine.Service, DownMax: n.Engine.DownMax, Replaces: n.Replaces}
		}
	}
	o.OnHostname, o.QuietLock = s.noteHostname, s.cfg.Cluster.QuietLock
	o.Escrow, o.Schedule, o.ScheduledOn = escrow(s.cfg), s.extensions().Schedules.Content, s.scheduledOn
	for _, r := range s.cfg.Repositories {
		options := s.RepositoryOptions(s.cfg, r, s.journal)
		options.Upkeep = s.upkeep
		o.Repositories[r.Name] = options
	}
	o.Direct, o.MaxAges, o.OnStored = map[string]bool{}, map[string]time.Duration{}, s.countStored
	for _, b := range s.cfg.Backups {
		o.MaxAges[b.Name] = b.MaxAge
		isDirect, isKnown := o.Direct[b.Repository]
		if b.Incremental && s.AsOf == "" { // a host would read the present
			o.Direct[b.Repository] = b.Direct && (isDirect || !isKnown)
		}
	}
	o.Isolated = s.drilled != nil
	o.WithheldKey = schema.WithheldUnlockKey
	for _, file := range s.cfg.StoredFiles() {
		o.Files = append(o.Files, reach.File{Name: file.Name, Bytes: file.Bytes})
	}
	return o
}

// Sink shows events as lines of JSON or for people.
func (s *Session) Sink(p *plan.Plan) apply.Sink {
	if s.JSON {
		_ = terminal.WriteLines(s.Out, view.NewVersionLine("apply", s.Version, s.Now()))
		return SinkFunc(func(e apply.Event) { _ = terminal.WriteReviewed(s.Out, EventLine{view.LinesVersion, e}) })
	}
	if s.scheduledOn != "" && !s.Verbose {
		return SinkFunc(view.RunLog(terminal.ScreenOf(s.Out), p))
	}
	if !s.Verbose {
		return SinkFunc(view.NewShortRun(terminal.ScreenOf(s.Out), p).Event)
	}
	run := &view.Run{Screen: terminal.ScreenOf(s.Out), Steps: len(p.Steps)}
	run.Kinds, run.Nodes = view.StepWidths(p)
	return SinkFunc(run.Event)
}

type SinkFunc func(apply.Event)

func (f SinkFunc) Event(e apply.Event) { f(e) }

// Clock is the clock of all runs.
var Clock = realClock{}

// realClock is time as it passes.
type realClock struct{}

// programBegan has both readings of the clock.
var programBegan = time.Now()

// Slept is how far the clock on the wall has gone ahead of that which stands still while a machine sleeps.
func (realClock) Slept() time.Duration {
	now := time.Now()
	return now.Round(0).Sub(programBegan.Round(0)) - now.Sub(programBegan)
}

func (realClock) Now() time.Time                         { return time.Now() }
func (realClock) After(d time.Duration) <-chan time.Time { return time.After(d) }

// EventLine is an event of a run as a line of apply -json.
type EventLine struct {
	FormatVersion int `json:"format_version"`
	apply.Event
}

func IsInterruption(err error) bool {
	return errors.Is(err, apply.ErrInterrupted) || errors.Is(err, context.Canceled)
}
