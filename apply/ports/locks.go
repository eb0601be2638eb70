package ports

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/requeen/requeen/internal/state"
)

// Lock is a held lock.
type Lock interface {
	Number() uint64
	// Lost is closed when another run has taken over or the heartbeat could
	// not be kept.
	Lost() <-chan struct{}
	// Check looks whether the lock still is this run's: a machine that slept
	// learns it only by looking (safety rule 20).
	Check(ctx context.Context) error
	Release(ctx context.Context) error
}

// Locker gives the lock of the cluster, which is kept in the swarm itself: whoever
// changes services, managers or hosts reaches some manager, whichever repositories the
// run uses and wherever it runs.
type Locker interface {
	// LockCluster takes the lock. The error of one that a run which lives holds is a
	// *HeldError without a repository; where no manager takes it, it is ErrNoManager. A
	// swarm that this process makes out of a copy afterwards is locked for it from its
	// first moment on, and is to be asked again then.
	LockCluster(ctx context.Context, r LockRequest) (ClusterLock, error)
}

// LockRequest says who wants the cluster's lock.
type LockRequest struct {
	Cluster string // the cluster block's label
	SwarmID string
	Run     string // the plan's digest
	Owner   string // user@machine pid
	Above   uint64 // the highest run token that a host has seen, which the lock's number must exceed
	// Through are the managers by which the swarm is asked, the likeliest to answer first.
	Through []Manager
	// Locked are the repositories whose locks the run takes next, and which another held
	// when they were looked at: it may have died with all of its locks.
	Locked []string
}

// ClusterLock is the cluster's lock in a run's hands. That no manager answers is no loss
// of it: Check gives ErrNoManager then, and Lost stays open.
type ClusterLock interface {
	Lock
	// Raise gives the lock a higher number; a lower one changes nothing.
	Raise(ctx context.Context, number uint64) error
	// Leave stops asking the swarm, which is about to be replaced by another that this
	// process makes. The lock is neither given back nor held any more.
	Leave()
}

// HeldError says that another run holds a lock: a repository's, or the cluster's.
type HeldError struct {
	Repository string // "" for the cluster's
	Lock       state.Lock
	Age        time.Duration // since it was taken, by this machine's clock
}

func (e *HeldError) Error() string {
	what := "the cluster"
	if e.Repository != "" {
		what = fmt.Sprintf("repository %q", e.Repository)
	}
	return fmt.Sprintf("%s is locked by another run: %s, since %s (lock %d)",
		what, e.Lock.Owner, e.Lock.CreatedAt.UTC().Format(time.RFC3339), e.Lock.Number)
}

// ErrNoRepositoryLock is a port's word that a repository's storage can't hold a lock: it
// does not honour conditional writes.
var ErrNoRepositoryLock = errors.New("the repository's storage can't hold a lock")

// ErrRepositoryFull is a port's word that there is no room for a lock in a repository, and
// that nobody holds it.
var ErrRepositoryFull = errors.New("the repository is full")

// ErrRepositoryReadOnly is a port's word that this run may not write into a repository, not even a
// lock: its file system is read-only, or the credentials are.
var ErrRepositoryReadOnly = errors.New("the repository is read-only")
