package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/journal"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/apply/progress"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// runner carries one plan out.
type runner struct {
	Ports
	*progress.Tracker
	req     Request
	plan    *plan.Plan
	journal *journal.File
	result  Result

	seen     *state.State  // the newest observation
	answered *state.Swarm  // as a manager reported it last
	changes  []plan.Change // the plan is stale; only what is begun is finished

	try         try
	locks       lockSet
	services    serviceState
	kinds       kindTable
	onFailure   *failurePolicy
	stageFailed func(ctx context.Context, s plan.Step, failure error, parts ...string) error
	ahead       workAhead
	meters      meters
}

// try is what sets this try of a run apart from others.
type try struct {
	ranBefore   bool // the plan came to its end before
	givesUp     bool // what the run has done is undone
	interrupted bool // the operator has asked to stop
}

// workAhead is what a step of a recovery has begun for later steps.
type workAhead struct {
	fenced    map[int]fenced // by step: managers that were stopped beside another one
	unpacking *unpacking
	filled    map[int]DataRestored // by step: data that are in their place

	loaded         map[part]ports.ImageLoaded // by prefetchImages
	loadedImages   []loadedImage
	stopSending    func()
	lastPrefetched int       // the last step whose image prefetchImages has tried
	loadsObserved  time.Time // when the guard of an image's step observed last

	isProbed bool // the hosts were probed after the last step that may have changed an engine

	// whileStopped is the latest observation between a restore's stop and its start, nil at other times.
	whileStopped   *state.State
	whileStoppedAt time.Time
}

// Start runs a plan, or continues it where its journal shows that an earlier try was interrupted. The error of a run
// that was asked to stop is ErrInterrupted.
func Start(ctx context.Context, ports Ports, req Request) (Result, error) {
	r, err := openApproved(ports, req)
	if err != nil {
		return Result{}, err
	}
	defer r.journal.Close()
	if err = r.run(ctx); err != nil {
		err = r.onFailure.afterRun(ctx, err) // starts again what the run has stopped, where that is safe
	}
	return r.report(ctx, err), err
}

// run is the course of a run. The first phase that fails ends it.
func (r *runner) run(ctx context.Context) error {
	defer r.stopTransfers()
	return inOrder(ctx, r.check, r.lock, r.ready, r.runSteps, r.finish)
}

func inOrder(ctx context.Context, phases ...func(context.Context) error) error {
	for _, phase := range phases {
		if err := phase(ctx); err != nil {
			return err
		}
	}
	return nil
}

// check journals the try, observes the world, and refuses a plan that no longer fits it.
func (r *runner) check(ctx context.Context) error {
	if err := inOrder(ctx, r.begin, r.observeFirst); err != nil {
		return err
	}
	if r.swarmLost() {
		return r.leftToRecovery()
	}
	if err := r.compare(); err != nil {
		return err
	}
	return cmp.Or(r.copyCut(), r.lockless())
}

// lock takes the locks of the cluster and of the repositories.
func (r *runner) lock(ctx context.Context) error {
	if repository, err := r.takeLocks(ctx); err != nil {
		return r.onFailure.afterLocking(ctx, repository, err)
	}
	r.wakeForgotten(ctx)
	return r.awayMeanwhile()
}

// ready lets the rooms do what can fail before anything is stopped: find keys, send helpers, stage images and data.
func (r *runner) ready(ctx context.Context) error {
	err := inOrder(ctx, r.settle, r.leaveOut, r.readyRestic, r.readyRecovery, r.readyShape,
		r.stageImages, r.readyContainers, r.readyData, r.readyComeBack, r.readySchedules)
	if err != nil {
		return err
	}
	return r.readyBackups(ctx, r.onFailure.continueWithOthers)
}

// runSteps runs the plan's steps in their order. One that fails ends the run, unless onFailure finds that the rest
// does not depend on it. So a restore step that fails takes only its application out of the run. That application
// starts again if its data are as they were, and else stays stopped. The others are restored, and finish then fails.
func (r *runner) runSteps(ctx context.Context) error {
	r.sendHelpers(ctx)
	for _, s := range r.plan.Steps {
		if r.onFailure.drops(s) {
			continue
		}
		if err := r.adjustLocks(ctx, s); err != nil {
			return err
		}
		if r.onFailure.postpones(s) {
			continue
		}
		if err := r.beforeStep(ctx, s); err != nil {
			return err
		}
		if err := r.onFailure.afterStep(ctx, s, r.runStep(ctx, s)); err != nil {
			return err
		}
	}
	return r.onFailure.retryPostponedHosts(ctx)
}

// runStep passes over a step that has nothing to do, and runs any other by its row in the table of kinds.
func (r *runner) runStep(ctx context.Context, s plan.Step) error {
	if r.journal.Done(s.ID) {
		return nil
	}
	t, k := r.beginStep(r.failures().Narrow(s)), r.kinds.find(s)
	if t.sequence.Met {
		return t.skip(t.sequence.MetBy())
	}
	if r.SkipsData(t.sequence, s) {
		return t.skip(t.sequence.Of.MetBy())
	}
	if why := r.onFailure.whyOmitted(s); why != "" {
		return t.omit(why)
	}
	if err := r.mayBegin(ctx, t, k); err != nil {
		return err
	}
	return k.run(ctx, t) // probe, guard, journalled intent, effect, wait, journalled outcome
}

// finish fails a run that has continued after a failure. Any other is journalled as finished, and fails only for
// what its steps have complained of, such as a service that does not run.
func (r *runner) finish(ctx context.Context) error {
	unsynced := r.syncDisks(ctx)
	if errors.Is(unsynced, ports.ErrDisk) || unsynced != nil && ctx.Err() != nil { // a silent host holds up no other
		return unsynced
	}
	if r.onFailure.first != nil {
		r.result.Unmade = r.onFailure.unmade
		return r.onFailure.first
	}
	r.wakeRecovered(ctx)
	if err := r.untieLater(ctx); err != nil {
		return err
	}
	if len(r.failures()) > 0 {
		r.closeSuperseded()
		return r.applicationsNotBack()
	}
	if unsynced != nil {
		return unsynced
	}
	r.releaseLocks(ctx)
	if err := r.record(journal.Record{Type: journal.Finished}); err != nil {
		return err
	}
	r.closeSuperseded()
	r.removeOldJournals()
	r.tellWaiting()
	return r.complaints(ctx)
}

// adjustLocks gives back the locks that no remaining step needs, and takes those of the next step.
func (r *runner) adjustLocks(ctx context.Context, next plan.Step) error {
	if r.recovered() {
		r.wakeRecovered(ctx) // before the cluster's lock is given back, and before a command judges the swarm
	}
	r.lockAnew(ctx, next)
	r.letOthers(ctx, next)
	return r.lockDeferred(ctx, next)
}

// beforeStep does what is due between two steps.
func (r *runner) beforeStep(ctx context.Context, next plan.Step) error {
	if err := r.onFailure.retryBefore(ctx, next); err != nil {
		return err
	}
	if err := r.stopForMove(ctx, next); err != nil {
		return err
	}
	r.awaitWoken(ctx, next)
	return nil
}

// mayBegin returns why a step may not begin, or nil. What a backup has stopped is brought back also after an
// interrupt, and also when the plan has gone stale.
func (r *runner) mayBegin(ctx context.Context, t *task, k row) error {
	if err := r.awake(ctx); err != nil {
		return err
	}
	if err := cmp.Or(r.mayAct(), r.missedLock(t.step)); err != nil {
		return err
	}
	begun := r.Begun(t.sequence) && (!t.sequence.OnData || k.finishes)
	if len(r.changes) > 0 && !begun {
		return &StaleError{Step: t.step.ID, Changes: r.changes, Begun: true}
	}
	if bringsBack := begun && k.finishes; r.stopAsked() && !bringsBack {
		return ErrInterrupted
	}
	return r.claimCluster(ctx)
}

// begin journals the try.
func (r *runner) begin(context.Context) error {
	rec := journal.Record{Type: journal.Begin, Cluster: r.plan.Cluster, PlanDigest: r.req.Digest,
		Owner: r.req.Owner, ToolVersion: r.req.ToolVersion, Format: journal.Format}
	if r.journal.Unfinished {
		rec.Type = journal.Resume
		r.result.Resumed = r.journal.EverActed
	}
	r.RecallIDs()
	if err := r.record(rec); err != nil {
		return err
	}
	event := Event{Type: RunStarted, Digest: r.req.Digest, Text: r.plan.Summary}
	if r.result.Resumed {
		event.Type = RunResumed
		event.Text = fmt.Sprintf("goes on after %d of %d steps", len(r.journal.Outcomes), len(r.plan.Steps))
		if r.try.givesUp {
			event.Text = fmt.Sprintf("is given up after %d of %d steps", len(r.journal.Outcomes), len(r.plan.Steps))
		}
	}
	r.emit(event)
	return nil
}

// observeFirst is the observation that a try begins with. It waits for an election that an earlier try has caused.
func (r *runner) observeFirst(ctx context.Context) error {
	if err := r.look(ctx); err != nil {
		return err
	}
	if err := r.outOfSight(); err != nil {
		return err
	}
	return r.awaitLeader(ctx)
}

// look observes the world again.
func (r *runner) look(ctx context.Context) error { return r.observeBy(ctx, r.Observer.Observe) }

func (r *runner) observeBy(ctx context.Context, observe func(context.Context) (*state.State, error)) error {
	st, err := observe(ctx)
	if err != nil {
		return err
	}
	r.seen = st
	if st.Swarm != nil {
		r.answered = st.Swarm
	}
	return nil
}

// host returns a node's host as it was observed last, or an empty one.
func (r *runner) host(node string) state.Host {
	if h := r.seen.Host(node); h != nil {
		return *h
	}
	return state.Host{}
}

// portRun is what a port is told of a step's run.
func (r *runner) portRun(s plan.Step) Run {
	q := r.ByStep[s.ID]
	run := Run{
		ID: q.ID, Cluster: r.plan.Cluster, Backup: s.Backup, Repository: s.Repository,
		Node: s.Node, NodeID: s.NodeID, SwarmID: r.plan.SwarmID,
		Autolocked: r.plan.Fingerprint.Autolock, Token: r.highestLock(), Host: r.host(s.Node),
	}
	if _, unlocks := q.Step(plan.Unlock); unlocks || run.Host.SwarmDir.Locked {
		run.Autolocked = true
	}
	if archive, ok := q.Step(plan.Archive); ok && archive.Live {
		run.Live, run.Autolocked = true, false
	}
	return run
}

func (r *runner) record(rec journal.Record) error {
	rec.At = r.Clock.Now().UTC()
	return journalFailed(r.journal.Append(rec))
}

func (r *runner) emit(e Event) {
	e.At = r.Clock.Now().UTC()
	r.Sink.Event(e)
}

func (r *runner) note(s plan.Step, format string, args ...any) {
	r.emit(Event{Type: Note, Step: s.ID, Kind: string(s.Kind), Node: s.Node, Text: fmt.Sprintf(format, args...)})
}

// stopAsked tells whether the operator asked to stop, now or earlier.
func (r *runner) stopAsked() bool {
	if r.try.interrupted || r.req.Interrupt == nil {
		return r.try.interrupted
	}
	select {
	case <-r.req.Interrupt:
		r.try.interrupted = true
	default:
	}
	return r.try.interrupted
}

// sleep lets d pass, or the context end.
func (r *runner) sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-r.Clock.After(d):
		return ctx.Err()
	}
}

// DefaultPollEvery is how often a wait looks where Request says nothing.
const DefaultPollEvery = 500 * time.Millisecond

// Request is one run of one plan.
type Request struct {
	Plan *plan.Plan
	// Digest is the plan file's: "sha256:" and 64 hex digits. The journal and
	// the lock are bound to it.
	Digest string
	// PlanBytes is the plan file as it was read. The journal keeps it, so that
	// a run can be finished without the file.
	PlanBytes []byte
	// JournalRoot is the directory under which each cluster has its journals.
	JournalRoot string
	Approval    Approval
	// Interrupt is closed, or sent to, when the operator asks to stop.
	Interrupt <-chan struct{}
	// NewID makes a backup's ID, YYYYMMDDThhmmssZ-<6 hex>.
	NewID       func(now time.Time) string
	ToolVersion string
	// ConfigSHA256 is the digest of the configuration as it is now; "" is that
	// of the plan.
	ConfigSHA256 string
	Owner        string // user@machine pid
	// Only is the label of the one backup block that is asked for, "" where there is none: a cut
	// run for others that fails again is not waited for then.
	Only string
	// LeaveOut are the parts of a backup that a run which was cut is not to restore any more, where it has
	// not begun to: names of sources, such as volume.pgdata.
	LeaveOut []string
	// Wanted are those that are asked for now, though an earlier try may have left them out.
	Wanted []string
	// NoLock takes neither the cluster's lock nor a repository's (-lock=false): the hosts' own locks remain.
	NoLock bool
	// PollEvery bounds how often a wait looks; 0 is DefaultPollEvery.
	PollEvery time.Duration
	// ServiceTimeout bounds a wait for services for which the plan names no time; 0 is five minutes.
	ServiceTimeout time.Duration
	// Unprotected is asked when all steps are done. It returns a sentence for each application that the run was to
	// back up and could not plan for; the run fails then. It may be nil.
	Unprotected func(Result) []string

	// StopForMove stops the applications in the last backup of a move.
	StopForMove func(context.Context) error

	fault journal.Fault // tests only: called around each journal write
}

// Result is what a run did.
type Result struct {
	Backups []state.Backup // made or found made by this plan, in the steps' order
	// LeftOut is the data that they were made without, by their IDs.
	LeftOut map[string][]LeftOut
	// Unmade are the backups that were not made, or are not in each of their repositories, by their
	// blocks' labels, of a run that did everything else; nil of any other. It has "" for what else
	// failed.
	Unmade  []string
	Removed []string // the IDs of the backups that this try removed
	Skipped []int    // the steps that had nothing left to do
	Resumed bool     // an earlier try's journal was continued
	Journal string   // its directory
	// LacksData reports that the wait for the services has found data that are not back.
	LacksData bool
	// IsRolledBack reports that a rollback has changed something, so that there is something to undo.
	IsRolledBack bool

	recheck func(context.Context) error // see CheckStillRunning
}

var (
	digestForm  = regexp.MustCompile(`^sha256:[0-9a-f]{64}$`)
	clusterForm = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.-]*$`)
)

// complete checks a request and fills in its defaults.
func (q Request) complete() (Request, error) {
	switch {
	case q.Plan == nil:
		return q, errors.New("apply: no plan")
	case !digestForm.MatchString(q.Digest):
		return q, fmt.Errorf("apply: %q is not a plan's digest", q.Digest)
	case !clusterForm.MatchString(q.Plan.Cluster):
		return q, fmt.Errorf("apply: %q can't name a journal", q.Plan.Cluster)
	case q.JournalRoot == "":
		return q, errors.New("apply: no place for the journal")
	case q.NewID == nil:
		return q, errors.New("apply: nothing makes a backup's ID")
	}
	if q.PollEvery <= 0 {
		q.PollEvery = DefaultPollEvery
	}
	q.ServiceTimeout = cmp.Or(q.ServiceTimeout, 5*time.Minute)
	return q, nil
}

// digestHex is the digest without its prefix: the journal directory's name.
func digestHex(digest string) string { return strings.TrimPrefix(digest, "sha256:") }
