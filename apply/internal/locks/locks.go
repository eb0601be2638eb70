// Package locks takes, checks and gives back the locks of a run. table.go says which ones it needs.
package locks

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/plan/document"
)

// ownLockPatience is how long a run waits for the lock that an earlier try of
// the same plan left: longer than the time after which a lock is stale.
const ownLockPatience = 90 * time.Second

// AskTimeout bounds one asking for a lock: longer than it takes to find that the
// run which holds it is dead.
var AskTimeout = 2 * time.Minute

// New returns a set without locks.
func New(run *runstate.Run, p ports.Ports) *Set {
	return &Set{Run: run, Locker: p.Locker, Archive: p.Archive, Missed: map[string]error{}, unlockable: map[string]bool{}, Deferred: map[string]bool{}}
}

// HoldsCluster reports whether the cluster's lock is held.
func (r *Set) HoldsCluster() bool { return r.cluster != nil }

// CountOnlyCluster lets the cluster's lock suffice from now on, if it is held.
func (r *Set) CountOnlyCluster() { r.onlyClusterCounts = r.HoldsCluster() }

// CountFor lets those locks count that a step needs.
func (r *Set) CountFor(s document.Step) {
	if r.stepRepository = ""; s.OnRepository() {
		r.stepRepository = s.Repository
	}
}

type heldLock struct {
	repository string // "" for the cluster's
	lock       ports.Lock
}

// lockPlace is where a lock is kept.
func lockPlace(repository string) string {
	if repository == "" {
		return "the swarm"
	}
	return "repository " + strconv.Quote(repository)
}

// lockTable returns the locks that the run needs as it stands now.
func (r *Set) lockTable() []lockRequirement {
	return requiredLocks(r.Plan, r.Progress, lockDecisionInputs{resumed: r.Result.Resumed, givenUp: r.IsAbandoning, repositories: r.LatestObservation.Repositories,
		repositoriesWithoutLockSupport: r.unlockable, holdsClusterLock: r.cluster != nil, isClusterLockPending: r.clusterPending})
}

// lockNeed returns the table's row for a repository, or for the cluster. A lock without a row is optional.
func (r *Set) lockNeed(repository string) (need lockRequirement, found bool) {
	for _, need := range r.lockTable() {
		if need.repositoryName == repository {
			return need, true
		}
	}
	return lockRequirement{repositoryName: repository, optional: true, reason: toExcludeRunsWithoutManager}, false
}

// Take takes the locks of the table, all with one number: it is the token that the hosts compare, and
// two repositories with different numbers would let one step refuse the next. With an error it returns the
// repository that could not be used, if that is the cause.
func (r *Set) Take(ctx context.Context) (repository string, err error) {
	if r.Request.NoLock {
		r.Emit(ports.Event{Type: ports.Note, Text: "RUNNING WITHOUT THE SHARED LOCK (-lock=false). Make sure that " +
			"nobody else runs requeen for cluster " + r.Plan.Cluster})
		return "", nil
	}
	onlyReleases := r.Progress.AllDone()
	if err := r.lockClusterOrMarkPending(ctx); err != nil && !onlyReleases {
		return "", err
	}
	names := r.repositories()
	if r.cluster == nil && r.Progress.Shapes() && len(r.LatestObservation.Repositories) == 0 {
		r.Emit(ports.Event{Type: ports.Note, Text: "Running without a shared lock, because there is no repository. " +
			"Make sure that nobody else runs requeen"})
	}
	number := r.highestToken()
	if r.cluster != nil {
		number = max(number, r.cluster.Number()-1)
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
func (r *Set) whyUnlockable(name string, err error) string {
	switch {
	case errors.Is(err, ports.ErrNoRepositoryLock):
		return "its storage does not support conditional writes"
	case errors.Is(err, ports.ErrRepositoryFull) && r.Progress.StoresNothing(name):
		return "it is full"
	case errors.Is(err, ports.ErrRepositoryReadOnly) && r.Progress.ReadsOnly(name):
		return "it is read-only"
	}
	return ""
}

// continuesWithout reports whether the table lets the run begin without a lock that it did not get, and
// records that. No lock is optional while a run holds it that may act on the cluster.
func (r *Set) continuesWithout(name string, err error) bool {
	need, _ := r.lockNeed(name)
	isShared := r.CanShare(err)
	switch {
	case !need.optional, runerr.IsInterrupt(err), runerr.IsHeld(err) && !isShared:
		return false
	case need.reason == toExcludeRunsWithoutManager:
		r.Emit(ports.Event{Type: ports.Note, Error: err.Error(),
			Text: "Continuing without the lock of repository " + strconv.Quote(name) + ", which no step uses"})
	case isShared && need.deadline == atStart:
		return false
	case isShared:
		r.Deferred[name] = true
		r.Emit(ports.Event{Type: ports.Note, Error: err.Error(), Text: "Another run is copying to repository " +
			strconv.Quote(name) + ", so the backup is stored in the other repositories first"})
	default:
		r.miss(name, need.reason, err)
	}
	return true
}

// miss records that the run continues without a repository, whose steps fail then.
func (r *Set) miss(name string, why lockReason, err error) {
	text := "Repository " + strconv.Quote(name) +
		" can't be locked now. The backup is stored in the other repositories, and a later run copies it"
	if why == forStepsAfterRecovery {
		text = "Repository " + strconv.Quote(name) + " can't be used, so the recovery continues without it"
	}
	r.Missed[name] = err
	r.Emit(ports.Event{Type: ports.Note, Error: err.Error(), Text: text})
}

// oneNumber gives every lock the highest number among them.
func (r *Set) oneNumber(ctx context.Context) error {
	highest := uint64(0)
	for _, h := range r.held {
		highest = max(highest, h.lock.Number())
	}
	for i, h := range r.held {
		if h.lock.Number() == highest {
			continue
		}
		if h.repository == "" {
			if err := r.cluster.Raise(ctx, highest); err != nil {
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
		r.held[i].lock = again
	}
	return nil
}

func (r *Set) takeLock(ctx context.Context, name string, number uint64) error {
	lock, err := r.lockRepository(ctx, name, number)
	if err != nil {
		return err
	}
	r.held = append(r.held, heldLock{name, lock})
	return nil
}

func (r *Set) lockRepository(ctx context.Context, name string, number uint64) (ports.Lock, error) {
	return r.lockOnce(ctx, name, func(ctx context.Context) (ports.Lock, error) {
		return r.Archive.Lock(ctx, name, r.Request.Digest, number)
	})
}

// lockInstead is for a repository that can't hold a lock: the cluster's keeps every other
// run of this cluster away from it too.
func (r *Set) lockInstead(ctx context.Context, name, why string, err error) error {
	r.unlockable[name] = true
	if err := r.lockClusterOrMarkPending(ctx); err != nil {
		return err
	}
	if !r.coversCluster() {
		return err
	}
	if r.Plan.AsOf == "" { // nobody expects a lock in the past
		r.Emit(ports.Event{Type: ports.Note, Text: "Repository " + strconv.Quote(name) +
			" can't be locked, because " + why + ". The cluster's lock keeps other runs out instead"})
	}
	return nil
}

// lockOnce takes one lock. The lock of a cut try of this very plan is waited
// for: the journal's own lock shows that no such try runs on this machine.
func (r *Set) lockOnce(ctx context.Context, name string, ask func(context.Context) (ports.Lock, error)) (ports.Lock, error) {
	deadline := r.Clock.Now().Add(ownLockPatience)
	for told := false; ; told = true {
		lock, err := r.askLock(ctx, name, ask)
		if err == nil {
			return lock, nil
		}
		var held *ports.HeldError
		if !errors.As(err, &held) || held.Lock.Run != r.Request.Digest || r.Clock.Now().After(deadline) {
			return nil, r.lockError(name, err)
		}
		if !told {
			r.Emit(ports.Event{Type: ports.Note,
				Text: runerr.LockName(name) + " is still held by an earlier attempt of this plan (" +
					held.Lock.Owner + "). This run takes it over after a minute without a heartbeat"})
		}
		if r.IsStopRequested() {
			return nil, runerr.ErrInterrupted
		}
		if err := r.Sleep(ctx, max(r.Request.PollEvery, time.Second)); err != nil {
			return nil, err
		}
	}
}

// askLock asks once for a lock. A repository that hangs is one that can't be used:
// a swarm without a quorum does not wait for it. The context of a lock that was had
// lives on with the run: what some stores' credentials renew themselves with hangs
// on it.
func (r *Set) askLock(ctx context.Context, name string, ask func(context.Context) (ports.Lock, error)) (ports.Lock, error) {
	call, cancel := context.WithCancel(ctx)
	patience := time.AfterFunc(AskTimeout, cancel)
	lock, err := ask(call)
	late := !patience.Stop()
	if err == nil {
		return lock, nil
	}
	cancel()
	if late && ctx.Err() == nil {
		return nil, fmt.Errorf("%s could not be locked within %s", lockPlace(name), AskTimeout)
	}
	return nil, err
}

// repositories returns the names of those in the table.
func (r *Set) repositories() []string {
	names := lists.Map(r.lockTable(), func(need lockRequirement) string { return need.repositoryName })
	return lists.Filter(names, func(name string) bool { return name != "" })
}

// readsFrom tells whether the plan restores anything out of a repository.
func (r *Set) readsFrom(repository string) bool {
	rec := r.Plan.Recovery
	return rec != nil && rec.Backup != "" && rec.Repository == repository || slices.ContainsFunc(r.Plan.Steps, func(s document.Step) bool {
		return s.Repository == repository && (s.RestoresData() || s.BringsObjects())
	})
}

// lockError says why a lock was not had. A recovery need not wait for a repository
// that is lost too.
func (r *Set) lockError(name string, err error) error {
	if errors.Is(err, context.Canceled) {
		return err
	}
	if held, is := errors.AsType[*ports.HeldError](err); is {
		remedy := "Wait"
		if r.Plan.Recovery != nil && name != "" {
			remedy = "If it is only copying a backup, you can interrupt it; a later plan continues with that. Otherwise wait"
		}
		remedy += fmt.Sprintf(" until it ends. If its machine is gone for good: requeen force-unlock %d", held.Lock.Number)
		return &runerr.RunError{Err: err, Diag: diag.Diagnostic{Severity: diag.Error, Code: diag.LockHeld,
			Summary: "Another run holds " + runerr.LockName(name),
			Detail:  err.Error() + ". Two runs at once could stop two managers, so nothing was started.",
			Remedy:  remedy}}
	}
	detail, remedy := describeLockFailure(err)
	code := diag.RepositoryUnusable
	if name == "" {
		remedy, code = diag.Remedy(diag.NoClusterLock), diag.NoClusterLock
	}
	_, replaces := r.Progress.Replacing()
	canGiveUp := r.Result.Resumed && !r.IsAbandoning && !replaces
	if isRestore := r.Plan.Recovery != nil || runstate.RestoresData(r.Plan); name != "" && isRestore && canGiveUp {
		remedy += " Nothing was replaced yet: requeen abandon ends the run, and needs no repository."
	}
	if r.Plan.Recovery != nil && name != "" && !r.readsFrom(name) {
		remedy += " To bring the swarm back without the repository's lock: requeen plan -lock=false -out FILE, review it, then requeen apply -lock=false FILE."
	}
	return &runerr.RunError{Err: err, Diag: diag.Diagnostic{Severity: diag.Error, Code: code,
		Summary: words.Capital(runerr.LockName(name)) + " could not be taken",
		Detail:  detail + " Nothing was started.", Remedy: remedy}}
}

// describeLockFailure returns why a lock could not be taken, and what to do. The remedy repeats the user's command,
// because a run without its lock has recorded nothing that a plain apply would continue.
func describeLockFailure(err error) (detail, remedy string) {
	d, hasDiagnostic := runerr.DiagnosticOf(err)
	switch {
	case hasDiagnostic && errors.Is(err, ports.ErrRepositoryReadOnly):
		return "The repository is read-only: " + d.Detail,
			"Give requeen write access to the repository, and run the same command again."
	case hasDiagnostic && d.Remedy != "":
		return runerr.WhatHappened(err), words.Sentence(words.Capital(d.Remedy))
	}
	return words.Sentence(err.Error()), "Once this is fixed, run the same command again."
}

// Set is the locks that a run holds, and what it knows of those that it lacks.
type Set struct {
	*runstate.Run
	Locker  ports.Locker
	Archive ports.Archive

	held    []heldLock
	highest uint64 // the highest number that one of them has had

	cluster        ports.ClusterLock // one of held; nil where it is not held
	clusterPending bool              // no manager answered when it was asked for
	leftOldSwarm   bool              // it was let go with the swarm that the recovery replaces

	// By repository:
	Missed     map[string]error // why the run continues without it
	unlockable map[string]bool  // its storage can't hold a lock
	Deferred   map[string]bool  // others may have its lock until the steps there

	stepRepository    string                      // that the current step is on, "" for a step on a node
	onlyClusterCounts bool                        // the run is at its end, and only brings things back
	sleptBefore       time.Duration               // how long the machine had slept at the last check, see Awake
	CheckHolds        func(context.Context) error // whether a recovery still holds the managers that it has stopped

	latest atomic.Uint64 // of LatestToken
}

// coversCluster reports whether the cluster's lock is held, or is taken once a manager answers.
func (r *Set) coversCluster() bool { return r.cluster != nil || r.clusterPending }

// drop forgets a lock.
func (r *Set) drop(repository string) {
	r.held = slices.DeleteFunc(r.held, func(h heldLock) bool { return h.repository == repository })
	if repository == "" {
		r.cluster = nil
	}
}

// CanShare reports whether err is about a repository's lock whose holder is no danger: it knows the cluster's
// lock, which this run has, and so only copies or removes backups by now.
func (r *Set) CanShare(err error) bool {
	var held *ports.HeldError
	isOfRepository := errors.As(err, &held) && held.Repository != ""
	return isOfRepository && held.Lock.Cluster && r.cluster != nil
}

func (r *Set) leaveSwarm() {
	r.cluster.Leave()
	r.drop("")
	r.clusterPending, r.leftOldSwarm = true, true
}
