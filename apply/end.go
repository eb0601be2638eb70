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
	again := errors.As(err, &e) && traitsOf(e).again
	// A journal that can't be written is told by what it was written for.
	_ = t.record(journal.Record{Type: journal.Failed, Again: again, Text: err.Error()})
	d, _ := diagnosticOf(err)
	t.emit(Event{Type: StepFailed, Error: err.Error(), Remedy: d.Remedy})
	return err
}

// report ends a run that went well, and returns the result of any run.
func (r *runner) report(ctx context.Context, err error) Result {
	if err == nil {
		r.releaseImages(ctx, true)
		r.emit(Event{Type: RunDone, Digest: r.req.Digest, Text: r.doneText(), LeftOut: r.result.LeftOut})
	}
	r.result.LacksData = r.foundDataLacking() || len(r.failures()) > 0
	r.result.IsRolledBack = r.plan.Rollback != nil && (err == nil || r.isHalfRolledBack())
	return r.result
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
		hasGivenUp := e != nil && (traitsOf(e).timedOut || traitsOf(e).crashed)
		if hasGivenUp && r.ByStep[e.Step] == q && r.KindOf(e.Step).StartsEngine() {
			texts = append(texts, q.First().Node+" was not seen to be back; if it stays away, "+r.byHand(q)+".")
			continue
		}
		back, text := r.back(ctx, q, effects)
		if text != "" {
			texts = append(texts, text)
		}
		if back && effects && e != nil && traitsOf(e).again && r.ByStep[e.Step] == q {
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
	r.countOnlyCluster()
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
		r.countOnlyCluster()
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

// goneForGood says how a recovery is had without a host.
func goneForGood(name string) string {
	return fmt.Sprintf(" If %s is gone for good: requeen plan -out now.plan plans without it, and requeen apply now.plan leaves this run as it is.", name)
}

// unreached tells whether a host could not be looked at.
func (r *runner) unreached(name string) bool {
	h := r.seen.Host(name)
	return h == nil || h.Looked != state.Present
}

// neverCame are the hosts that a recovery was to let back and went on without, where its plan is
// applied once more after it has ended: all of its steps count as done then.
func (r *runner) neverCame() (names []string) {
	for _, s := range r.plan.Steps {
		if s.Kind != plan.Join || !s.OfRecovery() || !r.plan.LetsBack(s) || !r.ByStep[s.ID].Met {
			continue
		}
		if h := r.seen.Host(s.Node); h == nil || h.Looked != state.Present || !h.Engine.Active() {
			names = append(names, s.Node)
		}
	}
	return names
}

// notBack is the end of a run that has done all but let hosts back.
func (r *runner) notBack() error {
	names := r.Behind()
	if len(names) == 0 {
		names = r.neverCame()
	}
	if len(names) == 0 {
		return nil
	}
	row, _ := diag.Lookup(diag.ManagerGone)
	who, why := strings.Join(names, ", "), make([]string, len(names))
	for i, name := range names {
		why[i] = words.Sentence(cmp.Or(r.WhyBehind(name), name+" is in no swarm, though this recovery was carried out"))
	}
	return &RunError{Step: len(r.plan.Steps) + 1, Err: errors.New(strings.Join(why, " ")), Diag: diag.Diagnostic{Severity: diag.Error, Code: row.ID, Node: names[0],
		Summary: "The swarm answers, without " + who,
		Detail:  strings.Join(why, " ") + " Every step that does not need it is done.",
		Remedy:  fmt.Sprintf("Once that is fixed, requeen apply lets %s back. Where a host is gone for good, declare another node in its place.", who)}}
}

// begunNow tells whether the run was begun within the last hour. A clock that was days ahead then, and
// is right now, lets nobody wait for days.
func (r *runner) begunNow() bool {
	return r.Clock.Now().Sub(r.journal.BeganAt).Abs() < dataPatience
}
