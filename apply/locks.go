package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

// ownLockPatience is how long a run waits for the lock that an earlier try of
// the same plan left: longer than the time after which a lock is stale.
const ownLockPatience = 90 * time.Second

// lockTime bounds one asking for a lock: longer than it takes to find that the
// run which holds it is dead.
var lockTime = 2 * time.Minute

// lockSet is the locks that a run holds, and what it knows of those that it lacks.
type lockSet struct {
	held    []heldLock
	highest uint64 // the highest number that one of them has had

	cluster        ClusterLock // one of held; nil where it is not held
	clusterPending bool        // no manager answered when it was asked for
	leftOldSwarm   bool        // it was let go with the swarm that the recovery replaces

	// By repository:
	missed     map[string]error // why the run continues without it
	unlockable map[string]bool  // its storage can't hold a lock
	deferred   map[string]bool  // others may have its lock until the steps there

	stepRepository    string                      // that the current step is on, "" for a step on a node
	onlyClusterCounts bool                        // the run is at its end, and only brings things back
	sleptBefore       time.Duration               // how long the machine had slept at the last check, see awake
	checkHolds        func(context.Context) error // whether a recovery still holds the managers that it has stopped
}

// holdsCluster reports whether the cluster's lock is held.
func (r *runner) holdsCluster() bool { return r.locks.cluster != nil }

// countOnlyCluster lets the cluster's lock suffice from now on, if it is held.
func (r *runner) countOnlyCluster() { r.locks.onlyClusterCounts = r.holdsCluster() }

// countFor lets those locks count that a step needs.
func (r *runner) countFor(s plan.Step) {
	if r.locks.stepRepository = ""; s.OnRepository() {
		r.locks.stepRepository = s.Repository
	}
}

// coversCluster reports whether the cluster's lock is held, or is taken once a manager answers.
func (l *lockSet) coversCluster() bool { return l.cluster != nil || l.clusterPending }

// drop forgets a lock.
func (l *lockSet) drop(repository string) {
	l.held = slices.DeleteFunc(l.held, func(h heldLock) bool { return h.repository == repository })
	if repository == "" {
		l.cluster = nil
	}
}

// canShare reports whether err is about a repository's lock whose holder is no danger: it knows the cluster's
// lock, which this run has, and so only copies or removes backups by now.
func (l *lockSet) canShare(err error) bool {
	var held *HeldError
	isOfRepository := errors.As(err, &held) && held.Repository != ""
	return isOfRepository && held.Lock.Cluster && l.cluster != nil
}

type heldLock struct {
	repository string // "" for the cluster's
	lock       Lock
}

// lockName names a lock in a sentence.
func lockName(repository string) string {
	if repository == "" {
		return "the cluster's lock"
	}
	return "the lock of repository " + repository
}

// lockPlace is where a lock is kept.
func lockPlace(repository string) string {
	if repository == "" {
		return "the swarm"
	}
	return "repository " + repository
}

// lockTable returns the locks that the run needs as it stands now.
func (r *runner) lockTable() []lockNeed {
	return lockTable(r.plan, r.Tracker, lockSituation{resumed: r.result.Resumed, givenUp: r.try.givesUp, repositories: r.seen.Repositories,
		unlockable: r.locks.unlockable, clusterHeld: r.locks.cluster != nil, clusterPending: r.locks.clusterPending})
}

// lockNeed returns the table's row for a repository, or for the cluster. A lock without a row is optional.
func (r *runner) lockNeed(repository string) (need lockNeed, found bool) {
	for _, need := range r.lockTable() {
		if need.repository == repository {
			return need, true
		}
	}
	return lockNeed{repository: repository, optional: true, why: forOtherRuns}, false
}

// takeLocks takes the locks of the table, all with one number: it is the token that the hosts compare, and
// two repositories with different numbers would let one step refuse the next. With an error it returns the
// repository that could not be used, if that is the cause.
func (r *runner) takeLocks(ctx context.Context) (repository string, err error) {
	if r.req.NoLock {
		r.emit(Event{Type: Note, Text: "RUNS WITHOUT THE SHARED LOCK (-lock=false): make sure that nobody else runs requeen for cluster " + r.plan.Cluster})
		return "", nil
	}
	onlyReleases := r.AllDone()
	if err := r.lockCluster(ctx); err != nil && !onlyReleases {
		return "", err
	}
	names := r.repositories()
	if r.locks.cluster == nil && r.Shapes() && len(names) == 0 {
		r.emit(Event{Type: Note, Text: "runs without a shared lock, because there is no repository: make sure that nobody else runs requeen"})
	}
	number := r.highestToken()
	if r.locks.cluster != nil {
		number = max(number, r.locks.cluster.Number()-1)
	}
	for _, name := range names {
		err := r.takeLock(ctx, name, number)
		if err == nil || onlyReleases {
			continue
		}
		if why := r.whyUnlockable(name, err); why != "" {
			if err := r.lockInstead(ctx, name, why, err); err != nil {
				return "", err
			}
		} else if !r.continuesWithout(name, err) {
			return name, err
		}
	}
	return "", r.oneNumber(ctx)
}

// whyUnlockable returns why a repository can't hold a lock though the run can use it, or "".
func (r *runner) whyUnlockable(name string, err error) string {
	switch {
	case errors.Is(err, ErrNoRepositoryLock):
		return "its storage does not honour conditional writes"
	case errors.Is(err, ErrRepositoryFull) && r.StoresNothing(name):
		return "it is full"
	case errors.Is(err, ErrRepositoryReadOnly) && r.ReadsOnly(name):
		return "it can only be read"
	}
	return ""
}

// continuesWithout reports whether the table lets the run begin without a lock that it did not get, and
// records that. No lock is optional while a run holds it that may act on the cluster.
func (r *runner) continuesWithout(name string, err error) bool {
	need, _ := r.lockNeed(name)
	isShared := r.locks.canShare(err)
	switch {
	case !need.optional, isInterrupt(err), isHeld(err) && !isShared:
		return false
	case need.why == forOtherRuns:
		r.emit(Event{Type: Note, Error: err.Error(), Text: "goes on without the lock of repository " + name + ", which no step uses"})
	case isShared && need.when == atStart:
		return false
	case isShared:
		r.locks.deferred[name] = true
		r.emit(Event{Type: Note, Error: err.Error(), Text: "another run copies into repository " + name + " now; the backup is stored in the others first"})
	default:
		r.miss(name, need.why, err)
	}
	return true
}

// miss records that the run continues without a repository, whose steps fail then.
func (r *runner) miss(name string, why lockReason, err error) {
	text := "repository " + name + " can't be locked now; the backup is stored in the others, and is to be copied there later"
	if why == forLaterSteps {
		text = "goes on without repository " + name + ", which can't be used: the swarm comes first"
	}
	r.locks.missed[name] = err
	r.emit(Event{Type: Note, Error: err.Error(), Text: text})
}

// oneNumber gives every lock the highest number among them.
func (r *runner) oneNumber(ctx context.Context) error {
	highest := uint64(0)
	for _, h := range r.locks.held {
		highest = max(highest, h.lock.Number())
	}
	for i, h := range r.locks.held {
		if h.lock.Number() == highest {
			continue
		}
		if h.repository == "" {
			if err := r.locks.cluster.Raise(ctx, highest); err != nil {
				return r.lockError("", err)
			}
			continue
		}
		if err := h.lock.Release(ctx); err != nil {
			return r.lockError(h.repository, err)
		}
		again, err := r.lockRepository(ctx, h.repository, highest-1)
		if err != nil {
			return err
		}
		r.locks.held[i].lock = again
	}
	return nil
}

func (r *runner) takeLock(ctx context.Context, name string, number uint64) error {
	lock, err := r.lockRepository(ctx, name, number)
	if err != nil {
		return err
	}
	r.locks.held = append(r.locks.held, heldLock{name, lock})
	return nil
}

func (r *runner) lockRepository(ctx context.Context, name string, number uint64) (Lock, error) {
	return r.lockOnce(ctx, name, func(ctx context.Context) (Lock, error) { return r.Archive.Lock(ctx, name, r.req.Digest, number) })
}

// lockInstead is for a repository that can't hold a lock: the cluster's keeps every other
// run of this cluster away from it too.
func (r *runner) lockInstead(ctx context.Context, name, why string, err error) error {
	r.locks.unlockable[name] = true
	if err := r.lockCluster(ctx); err != nil {
		return err
	}
	if !r.locks.coversCluster() {
		return err
	}
	if r.plan.AsOf == "" { // nobody expects a lock in the past
		r.emit(Event{Type: Note, Text: "repository " + name + " can't hold a lock, for " + why + "; the cluster's lock keeps other runs away from it"})
	}
	return nil
}

// lockOnce takes one lock. The lock of a cut try of this very plan is waited
// for: the journal's own lock shows that no such try runs on this machine.
func (r *runner) lockOnce(ctx context.Context, name string, ask func(context.Context) (Lock, error)) (Lock, error) {
	deadline := r.Clock.Now().Add(ownLockPatience)
	for told := false; ; told = true {
		lock, err := r.askLock(ctx, name, ask)
		if err == nil {
			return lock, nil
		}
		var held *HeldError
		if !errors.As(err, &held) || held.Lock.Run != r.req.Digest || r.Clock.Now().After(deadline) {
			return nil, r.lockError(name, err)
		}
		if !told {
			r.emit(Event{Type: Note, Text: lockName(name) + " is still that of an earlier try of this plan (" +
				held.Lock.Owner + "); it is taken over once its heartbeat has been still for a minute"})
		}
		if r.stopAsked() {
			return nil, ErrInterrupted
		}
		if err := r.sleep(ctx, max(r.req.PollEvery, time.Second)); err != nil {
			return nil, err
		}
	}
}

// askLock asks once for a lock. A repository that hangs is one that can't be used:
// a swarm without a quorum does not wait for it. The context of a lock that was had
// lives on with the run: what some stores' credentials renew themselves with hangs
// on it.
func (r *runner) askLock(ctx context.Context, name string, ask func(context.Context) (Lock, error)) (Lock, error) {
	call, cancel := context.WithCancel(ctx)
	patience := time.AfterFunc(lockTime, cancel)
	lock, err := ask(call)
	late := !patience.Stop()
	if err == nil {
		return lock, nil
	}
	cancel()
	if late && ctx.Err() == nil {
		return nil, fmt.Errorf("%s did not give its lock within %s", lockPlace(name), lockTime)
	}
	return nil, err
}

// repositories returns the names of those in the table.
func (r *runner) repositories() (names []string) {
	for _, need := range r.lockTable() {
		if need.repository != "" {
			names = append(names, need.repository)
		}
	}
	return names
}

// LockNeededError says that steps which are still to do need a repository's lock,
// and that none is to be taken. Nothing was begun by this try.
type LockNeededError struct {
	Diag diag.Diagnostic
}

func (e *LockNeededError) Error() string { return e.Diag.Error() }

// Diagnostic is the error with its remedy.
func (e *LockNeededError) Diagnostic() diag.Diagnostic { return e.Diag }

// Unwrap gives the diagnostic.
func (e *LockNeededError) Unwrap() error { return e.Diag }

// lockless refuses to do without the lock what could meet another run in the
// repository, or in the quorum. What such a run has stopped is brought back all the same.
func (r *runner) lockless() error {
	if !r.req.NoLock {
		return nil
	}
	for _, s := range r.plan.Steps {
		if s.Shapes() && !s.BringsBack() && len(r.seen.Repositories) > 0 && !r.journal.Done(s.ID) {
			return &LockNeededError{diag.Diagnostic{Severity: diag.Error, Code: diag.LockNeeded,
				Summary: fmt.Sprintf("Step %d, %s %s, needs the repositories' lock", s.ID, s.Kind, r.task(s).name()),
				Detail:  "It changes the nodes of the swarm. Without the lock (-lock=false), two runs at once could demote two managers. No step was started.",
				Remedy:  "Run it without -lock=false. If a repository is gone for good, remove its block from the configuration and plan again."}}
		}
		if !s.Writes() || !r.Remains(s) {
			continue
		}
		return &LockNeededError{diag.Diagnostic{Severity: diag.Error, Code: diag.LockNeeded,
			Summary: fmt.Sprintf("Step %d, %s %s, needs the lock of repository %s", s.ID, s.Kind, s.Where(), s.Repository),
			Detail:  "It stores or deletes backups there, which needs the lock (-lock=false was set). No step was started.",
			Remedy:  "Run it without -lock=false. If the repository can't be locked, use a plan that makes no backup: requeen plan -lock=false -out FILE, then requeen apply -lock=false FILE"}}
	}
	return nil
}

// readsFrom tells whether the plan restores anything out of a repository.
func (r *runner) readsFrom(repository string) bool {
	rec := r.plan.Recovery
	return rec != nil && rec.Backup != "" && rec.Repository == repository || slices.ContainsFunc(r.plan.Steps, func(s plan.Step) bool {
		return s.Repository == repository && (s.RestoresData() || s.BringsObjects())
	})
}

// lockError says why a lock was not had. A recovery need not wait for a repository
// that is lost too.
func (r *runner) lockError(name string, err error) error {
	if errors.Is(err, context.Canceled) {
		return err
	}
	var held *HeldError
	if errors.As(err, &held) {
		remedy := "Wait"
		if r.plan.Recovery != nil && name != "" {
			remedy = "If it is only copying a backup, you can interrupt it; a later plan continues with that. Otherwise wait"
		}
		remedy += fmt.Sprintf(" until it ends. If its machine is gone for good: requeen force-unlock %d", held.Lock.Number)
		return &RunError{Err: err, Diag: diag.Diagnostic{Severity: diag.Error, Code: diag.LockHeld,
			Summary: "Another run holds " + lockName(name),
			Detail:  err.Error() + ". Two runs at once could stop two managers, so nothing was started.",
			Remedy:  remedy}}
	}
	remedy, code := fixAndApply, diag.RepositoryUnusable
	if name == "" {
		row, _ := diag.Lookup(diag.NoClusterLock)
		remedy, code = row.Remedy, row.ID
	}
	_, replaces := r.Replacing()
	canGiveUp := r.result.Resumed && !r.try.givesUp && !replaces
	if isRestore := r.plan.Recovery != nil || restoresData(r.plan); name != "" && isRestore && canGiveUp {
		remedy += " Nothing was replaced yet: requeen abandon gives the run up, and needs no repository."
	}
	if r.plan.Recovery != nil && name != "" && !r.readsFrom(name) {
		remedy += " To bring the swarm back without the repository's lock: requeen plan -lock=false -out FILE, review it, then requeen apply -lock=false FILE."
	}
	return &RunError{Err: err, Diag: diag.Diagnostic{Severity: diag.Error, Code: code,
		Summary: words.Capital(lockName(name)) + " could not be taken",
		Detail:  err.Error() + ". Nothing was started without it.", Remedy: remedy}}
}
