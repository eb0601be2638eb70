package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/journal"
	"github.com/requeen/requeen/apply/progress"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

// failed journals a step's failure and tells it.
func (t *task) failed(err error) error {
	if isInterrupt(err) {
		return err
	}
	var e *RunError
	again := errors.As(err, &e) && e.again
	// A journal that can't be written is told by what it was written for.
	_ = t.record(journal.Record{Type: journal.Failed, Again: again, Text: err.Error()})
	d, _ := diagnosticOf(err)
	t.emit(Event{Type: StepFailed, Error: err.Error(), Remedy: d.Remedy})
	return err
}

// end is what every run ends with: the manager that it stopped is seen back,
// the locks are given back, and the operator is told what to do next.
func (r *runner) end(ctx context.Context, err error) (Result, error) {
	switch {
	case err == nil:
		r.releaseImages(ctx, true)
		r.emit(Event{Type: RunDone, Digest: r.req.Digest, Text: r.doneText(), LeftOut: r.result.LeftOut})
		return r.result, nil
	case ctx.Err() != nil:
		r.releaseLocks(ctx)
		r.emit(Event{Type: RunFailed, Digest: r.req.Digest, Error: err.Error(),
			Remedy: "Work on the hosts continues by itself. To continue this run: requeen apply"})
		return r.result, err
	}
	backs := ""
	if !r.try.skipsCleanup {
		effects := r.mayUndo(ctx, err)
		backs = r.bringBack(ctx, err, effects)
		backs = strings.TrimSpace(backs + " " + r.bringApplicationsBack(ctx, effects))
		backs = strings.TrimSpace(backs + " " + r.endRestores(ctx, effects))
		if effects {
			r.wakeRecovered(ctx)
		}
	}
	r.releaseImages(ctx, false)
	stale := r.closeIfOver(ctx, err)
	r.releaseLocks(ctx)
	if errors.Is(err, ErrInterrupted) {
		return r.result, r.endInterrupted(backs)
	}
	if codeOf(err, "") != diag.ApplicationsNotBack {
		backs = strings.Join(append([]string{backs}, r.failures().Lines(r.plan)...), "\n")
	}
	err = withDetail(err, backs, stale)
	d, _ := diagnosticOf(err)
	r.emit(Event{Type: RunFailed, Digest: r.req.Digest, Error: err.Error(), Remedy: d.Remedy})
	return r.result, err
}

// bringBack waits for each manager that this plan has stopped, and removes what
// a run that can't be finished left. Without effects it only looks.
func (r *runner) bringBack(ctx context.Context, err error, effects bool) string {
	var e *RunError
	errors.As(err, &e)
	var texts []string
	for _, q := range r.Backups {
		if r.useless(e) && effects && r.ByStep[e.Step] == q {
			r.removeCut(ctx, q)
		}
		if !r.mayHaveStopped(q) {
			continue
		}
		hasGivenUp := e != nil && (e.timedOut || e.crashed)
		if hasGivenUp && r.ByStep[e.Step] == q && r.KindOf(e.Step).StartsEngine() {
			texts = append(texts, q.First().Node+" was not seen to be back; if it stays away, "+r.byHand(q)+".")
			continue
		}
		back, text := r.back(ctx, q, effects)
		if text != "" {
			texts = append(texts, text)
		}
		if back && effects && e != nil && e.again && r.ByStep[e.Step] == q {
			r.removeCut(ctx, q)
		}
	}
	return strings.Join(texts, " ")
}

// mayHaveStopped reports whether a backup of this run may have left a manager stopped that can be waited for.
func (r *runner) mayHaveStopped(q *progress.Sequence) bool {
	isOnHost := !q.Refused && !q.Gone && !q.Lost
	return q.Own && r.Open(q) && isOnHost
}

// removeCut removes from its host what a run left that can't be finished.
func (r *runner) removeCut(ctx context.Context, q *progress.Sequence) {
	t := r.task(q.First())
	if err := t.removeRun(ctx); err != nil {
		t.note(t.step, "what the run left on %s could not be removed now; the next apply does: %v", t.step.Node, err)
	}
}

// mayUndo tells whether the run may have effects at its end: none without a lock, for
// another run may be at work. A run that ended before it had its locks takes them now,
// where it has left anything to be brought back.
//
// What is brought back is on the cluster, whose own lock is enough for it: nothing stays
// down because a repository went away, or because its lock was lost with it.
func (r *runner) mayUndo(ctx context.Context, err error) bool {
	r.locks.onlyClusterCounts = r.locks.cluster != nil
	if !r.mayEnd(err) {
		return r.keepsCluster(ctx, err)
	}
	has := func() bool { return r.req.NoLock || r.Locker == nil || r.locks.coversCluster() }
	if !has() && r.MayBeDown() {
		if _, err := r.takeLocks(ctx); !has() {
			r.emit(Event{Type: Note, Text: "leaves what it has stopped to the next run, since it does not have its lock", Error: err.Error()})
		} else if !r.mayEnd(err) {
			return false
		}
		r.locks.onlyClusterCounts = r.locks.cluster != nil
	}
	return has() && !r.takenInSleep(ctx)
}

// takenInSleep tells whether another run has taken over what this one has left, while its machine slept.
func (r *runner) takenInSleep(ctx context.Context) bool {
	err := r.awake(ctx)
	return err != nil && (!r.mayEnd(err) || isA[*StaleError](err))
}

// keepsCluster tells whether the cluster's lock is this run's still where that of a
// repository was lost, or is that of a run which only copies or removes backups by now.
func (r *runner) keepsCluster(ctx context.Context, err error) bool {
	var lost *LockLostError
	lostRepository := errors.As(err, &lost) && lost.Repository != "" && r.locks.cluster != nil
	return (lostRepository || r.locks.canShare(err)) && r.stillHolds(ctx) == nil
}

// mayEnd tells whether an error leaves the run its locks.
func (r *runner) mayEnd(err error) bool {
	var lost *LockLostError
	return (!errors.As(err, &lost) || lost.Unseen) && !isHeld(err)
}

// runState is what a try that has failed leaves: a run to continue, or one that is over for a reason.
type runState int

const (
	resumable             runState = iota // the next try continues from the journal
	overNothingBegun                      // no step has had an effect
	overStale                             // the plan is stale, and nothing is half done that a new one does not find
	overOnlyRepositories                  // the next plan finds what is to be copied and removed
	overUselessCopy                       // the copy of an earlier run can't become a backup
	overRefused                           // the host did not take the backup, and would not the next time
	overDamagedData                       // no other try fixes the archive that was to be restored
	overOthersDone                        // everything is done that does not rest on what failed
	overEngineCrashed                     // an engine that was only to come back has crashed
	overNoLeader                          // engines were started, and no leader came of it
	overNothingToContinue                 // the failed step has left nothing
)

// stateAfter returns the state in which an error leaves the run.
func (r *runner) stateAfter(ctx context.Context, err error) runState {
	var stale *StaleError
	var run *RunError
	isFailure := errors.As(err, &run)
	switch {
	case !r.journal.EverActed, isFailure && run.untouched:
		return overNothingBegun
	case errors.As(err, &stale) && (stale.Closed || !r.AnyOpen()):
		return overStale
	case !isFailure:
		return resumable
	case r.OnlyOnRepositories():
		return overOnlyRepositories
	case r.useless(run):
		return overUselessCopy
	case r.refusedFor(run):
		return overRefused
	case r.damagedData(run):
		return overDamagedData
	case r.result.Unmade != nil && !r.AnyOpen():
		return overOthersDone
	case run.crashed && r.plan.Steps[run.Step-1].BringsBack() && !r.AnyOpen():
		return overEngineCrashed
	case r.startedInVain(ctx):
		return overNoLeader
	case run.plansAnew:
		return overNothingToContinue
	}
	return resumable
}

// closeIfOver closes the journal of a run that is over, and reports whether it did.
func (r *runner) closeIfOver(ctx context.Context, err error) bool {
	if r.stateAfter(ctx, err) == resumable || !r.journal.Unfinished {
		return false
	}
	return r.record(journal.Record{Type: journal.Closed, Text: err.Error()}) == nil
}

// startedInVain tells that engines were started, or were to be, and no leader came of it. To do
// that again brings none: a new plan looks how they stand, and takes the next rung where it has to.
func (r *runner) startedInVain(ctx context.Context) bool {
	if r.plan.Recovery == nil || r.plan.Recovery.Rung != plan.RungStart || slices.ContainsFunc(r.plan.Steps, func(s plan.Step) bool {
		return !s.OfRecovery() && r.journal.Intended(s.ID)
	}) {
		return false
	}
	return r.look(ctx) == nil && r.seen.Swarm == nil
}

// awayMeanwhile ends a run that was cut before its last steps, on a repository that is
// away now.
func (r *runner) awayMeanwhile() error {
	if !r.result.Resumed || len(r.locks.missed) == 0 || !r.OnlyOnRepositories() {
		return nil
	}
	e := &StaleError{Begun: true}
	for _, name := range slices.Sorted(maps.Keys(r.locks.missed)) {
		e.Changes = append(e.Changes, change(plan.RepositoryGone, "", "What is left to do is in repository %s, which can't be used now: %s", name, oneText(r.locks.missed[name])))
	}
	return e
}

func (r *runner) endInterrupted(backs string) error {
	e := &InterruptedError{Done: "nothing was started", Next: "to start again: requeen apply"}
	if restoresData(r.plan) { // requeen apply alone would find nothing to do
		e.Done, e.Next = "nothing was stopped or replaced", "to start again, repeat the whole command"
	}
	if r.journal.EverActed {
		e.Done = "the current step has finished, and no manager is stopped"
		e.Next = "to continue: requeen apply"
	}
	if r.plan.Recovery != nil && r.journal.EverActed {
		if r.heldAny() {
			e.Done = "the current step has finished; Docker does not start again on the hosts of this recovery until it is complete"
		}
		if _, replaces := r.Replacing(); !replaces {
			e.Next += ". Nothing was replaced yet; to give it up: requeen abandon"
		} else if r.plan.KeepsSwarm(slices.Sorted(maps.Keys(r.journal.Intents))) {
			e.Next += ". To keep the old swarm instead, if it still has its quorum: requeen abandon"
		}
	}
	if backs != "" {
		e.Done = strings.TrimSuffix(backs, ".")
	}
	r.emit(Event{Type: Interrupted, Digest: r.req.Digest, Text: e.Done, Remedy: e.Next})
	return e
}

// withDetail adds what is known of the managers' return to an error.
func withDetail(err error, backs string, closed bool) error {
	var e *RunError
	var lost *LockLostError
	var stale *StaleError
	switch {
	case errors.As(err, &e):
		e.Diag.Detail = strings.TrimSpace(e.Diag.Detail + " " + backs)
	case errors.As(err, &lost):
		lost.Back = backs
	case errors.As(err, &stale):
		stale.Closed, stale.Back = stale.Closed || closed, backs
	default:
		d, ok := diagnosticOf(err)
		if !ok {
			d = diag.Diagnostic{Severity: diag.Error, Summary: "The run could not continue", Detail: err.Error() + ".",
				Remedy: fixAndApply}
		}
		d.Detail = strings.TrimSpace(d.Detail + " " + backs)
		return &RunError{Err: err, Diag: d}
	}
	return err
}

// leftOut is what a backup that was stored just now does not hold, by what was journalled
// while it was read.
func (t *task) leftOut(b state.Backup) []LeftOut {
	var list []LeftOut
	for _, d := range t.DataOf(t.sequence) {
		if !d.Data.Missing {
			continue
		}
		out := LeftOut{Source: d.Data.ID(), Node: d.Data.Node, Reason: d.Data.Failure}
		if last := plan.NewestWith(t.seen, b, out.Source); last != nil {
			out.LastBackup, out.LastAt = last.ID, last.TakenAt
		}
		list = append(list, out)
	}
	return list
}

// sayLeftOut says what a backup lacks, in a sentence without a full stop for each node and reason.
func sayLeftOut(backup string, list []LeftOut) (texts []string) {
	for _, group := range words.Alike(list, func(l LeftOut) string { return l.Node + " " + l.LastBackup + " " + l.Reason }) {
		names := lists.Map(group, func(l LeftOut) string { return l.Source })
		l, it := group[0], words.Plural(len(group), "it", "them")
		last := "no backup holds " + it
		if l.LastBackup != "" {
			last = fmt.Sprintf("the newest backup that holds %s is %s, taken %s", it, l.LastBackup, words.Time(l.LastAt))
		}
		texts = append(texts, fmt.Sprintf("Backup %s was made without %s of %s (%s); %s", backup, words.Few(names, 8), l.Node, strings.TrimSuffix(l.Reason, "."), last))
	}
	return texts
}

// failedSources is the error of a run whose backups lack a source that an applications block has found.
func (r *runner) failedSources() error {
	var texts []string
	for _, b := range r.result.Backups {
		isDeclared := func(l LeftOut) bool { return b.Source(l.Source) == nil || !b.Source(l.Source).Found }
		for _, text := range sayLeftOut(b.ID, slices.DeleteFunc(slices.Clone(r.result.LeftOut[b.ID]), isDeclared)) {
			texts = append(texts, text+".")
		}
		if missing := lists.Filter(b.Containers, func(c state.BackupContainer) bool { return c.Missing }); len(missing) > 0 {
			texts = append(texts, fmt.Sprintf("Backup %s lacks %s: an engine did not answer, or a restore is not at its end.", b.ID, words.Few(lists.Map(missing, state.BackupContainer.ID), 8)))
		}
		for _, d := range b.Data {
			for _, mount := range d.MissedWrites {
				texts = append(texts, missedWritesText(b.ID, d, mount))
			}
			for _, db := range d.Databases {
				if db.IsFlawed() {
					has, remedy := db.Flaw(d.ID())
					texts = append(texts, fmt.Sprintf("Backup %s has %s. %s.", b.ID, has, remedy))
				}
			}
		}
	}
	if r.req.Unprotected != nil {
		texts = append(texts, r.req.Unprotected(r.result)...)
	}
	if len(texts) == 0 {
		return nil
	}
	err := r.failedAtEnd(diag.SourcesFailed, texts)
	lackedRoom := func(b state.Backup) bool {
		return slices.ContainsFunc(b.Data, func(d state.BackupData) bool { return d.NoRoomIn != "" })
	}
	if slices.ContainsFunc(r.result.Backups, lackedRoom) {
		err.Diag.Remedy = "Make room in the repository. A block with copies uses its next one until then. Back up again: requeen apply -backup"
	}
	return err
}

// failedAtEnd is the error of a run that has done all its steps.
func (r *runner) failedAtEnd(code string, texts []string) *RunError {
	row, _ := diag.Lookup(code)
	d := diag.Diagnostic{Severity: diag.Error, Code: row.ID, Summary: row.Title, Detail: strings.Join(texts, " ") + " " + row.Meaning, Remedy: row.Remedy}
	return &RunError{Step: len(r.plan.Steps) + 1, Err: errors.New(strings.Join(texts, " ")), Diag: d}
}

// doneText is what a run that came to its end says: also what its backups lack.
func (r *runner) doneText() string {
	text := "all steps are done"
	if tally := r.serviceTally(); tally != "" {
		text += ", and " + tally
	}
	for _, b := range r.result.Backups {
		if added := b.IncrementWords(); added != "" {
			text += ". Backup " + b.ID + " " + added
		}
		for _, lack := range sayLeftOut(b.ID, r.result.LeftOut[b.ID]) {
			text += ". " + lack
		}
	}
	return text
}

// tellWaiting says which services a recovery has left without tasks, since they wait for data that another run was to
// restore: the plan could not know of them before the swarm answered.
func (r *runner) tellWaiting() {
	if r.plan.Recovery == nil || slices.ContainsFunc(r.plan.Steps, plan.Step.RestoresData) {
		return
	}
	for _, p := range (&cluster.Cluster{Observed: r.seen}).PendingRestores() {
		if len(p.Waiting) > 0 {
			r.emit(Event{Type: Note, Text: fmt.Sprintf("%s %s no tasks yet, since data from backup %s are still to be restored. To restore them: requeen apply",
				words.List(p.Waiting), words.Plural(len(p.Waiting), "has", "have"), p.Backup)})
		}
	}
}

// slowStart is how long services that take long to start are waited for when every step is done. Where
// the engine under them was stopped for the backup, as that of an only manager is, they have begun anew.
const slowStart = 15 * time.Minute

// complaints are what failed in a run that did all the same what it was to do: they make
// it end as a failure once every step is done. A service that has its tasks by then took long to
// start, and no more.
func (r *runner) complaints(ctx context.Context) error {
	if err := r.servicesNotBack(); err != nil {
		return err
	}
	late := r.Clock.Now().Add(slowStart)
	var texts []string
	for _, s := range r.plan.Steps {
		if r.plan.LetsBack(s) {
			continue
		}
		for _, c := range r.journal.Complaints[s.ID] {
			if c.Service == "" || !r.task(s).comesUp(ctx, c.Service, "everything else is done", late) {
				texts = append(texts, words.Sentence(words.Capital(c.Text)))
			}
		}
	}
	if len(texts) == 0 {
		return cmp.Or(r.notBack(), r.failedSources())
	}
	for _, name := range r.Behind() {
		texts = append(texts, r.WhyBehind(name)+": a later plan lets it back.")
	}
	return r.failedAtEnd(diag.CommandAfterFailed, texts)
}
