package observe

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// Options say how long a look may take. The zero value takes the defaults.
type Options struct {
	// Now is the operator's clock, read once at the beginning.
	Now func() time.Time // nil: time.Now
	// HostTimeout bounds each question to one host: to connect, the look at it,
	// and its engine's account of itself. One that answers is waited for as long as its
	// connection says.
	HostTimeout time.Duration // 0: 15 s
	// Slow is told of a host that answers, and is waited for beyond its HostTimeout; nil:
	// nobody is.
	Slow func(node string, patience time.Duration)
	// SilentTimeout is how long an engine is waited for where another manager is
	// out of the swarm: one that has just lost its quorum answers nobody for up to
	// 40 s, and its disk tells more. Elsewhere it has its HostTimeout.
	SilentTimeout time.Duration // 0: 2 s
	// SwarmTimeout is for how long a manager may say nothing while it gives its account of
	// the swarm. One without a quorum holds its callers for 20 s.
	SwarmTimeout time.Duration // 0: 10 s
	// StallTime is for how long a log that the quorum needs must stay behind, before the swarm is said to commit nothing.
	StallTime time.Duration // 0: 5 s
	// RepositoryTimeout bounds the listing of one repository.
	RepositoryTimeout time.Duration // 0: 60 s
	// Containers asks for the tasks' containers also where the swarm answers; where
	// it does not, they are looked at anyway.
	Containers bool
	// VolumeHolders asks every engine for the containers that recoveries left to
	// hold volumes: only who lists or removes them needs it.
	VolumeHolders bool
	// Storage asks every host for the volumes, files and images of its applications. SizeTime is how long
	// it may then take to measure those that no backup lists; 0 measures nothing.
	Storage  bool
	SizeTime time.Duration
	Paths    []string // that Storage also asks for
	// Links asks every host which symbolic links lead to the places of data.
	Links bool
	// RebootNeeds runs needs-restarting on the hosts whose files don't show whether they need a reboot.
	RebootNeeds bool
	// SealTests tries the seals of a copy, which starts a container on each host. Package observation does that.
	SealTests bool
	// Usage measures what each repository holds. That lists all its objects, which no plan or scheduled run should do.
	Usage bool
	// OpenStore is repository.Options.OpenStore.
	OpenStore store.Opener
	// ReadSources decrypts the list of a backup's sources. If it is nil, the sources of removed blocks get no location.
	ReadSources func(ctx context.Context, r schema.Repository, backupID string) ([]state.BackupData, error)
	// SeenRepositories is repository.Options.Seen.
	SeenRepositories string
	// WorkerEngines carries the workers' engine information from one observation to the next. It may be nil.
	WorkerEngines *WorkerEngineCache
	// View and CopiesDir are those of repository.Options.
	View      *repository.View
	CopiesDir string
	// Drilled stands in for the repository's listing, and counts as a backup of the observed swarm: that of a sandbox.
	Drilled *state.Backup
	// TryLocks finds out of storages that were never used whether they can hold a lock,
	// which writes there and leaves nothing behind.
	TryLocks bool
	// DataRoots are where engines said in an earlier look of this run that their data is, by
	// the nodes' names. They count where an engine is down and its host does not tell it.
	DataRoots map[string]string
	// Deaf are the nodes whose engines an earlier look of this run has waited for in vain.
	Deaf *sync.Map // nil: none
	// Parallel bounds how many workers are looked at at once; managers never
	// wait.
	Parallel int // 0: 64
}

// The defaults of Options.
const (
	DefaultHostTimeout       = 15 * time.Second
	DefaultSilentTimeout     = 2 * time.Second
	DefaultSwarmTimeout      = 10 * time.Second
	DefaultStallTime         = 5 * time.Second
	DefaultRepositoryTimeout = 60 * time.Second
	DefaultParallel          = 64
)

func (o Options) withDefaults() Options {
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.HostTimeout <= 0 {
		o.HostTimeout = DefaultHostTimeout
	}
	if o.SilentTimeout <= 0 {
		o.SilentTimeout = DefaultSilentTimeout
	}
	o.SilentTimeout = min(o.SilentTimeout, o.HostTimeout)
	if o.SwarmTimeout <= 0 {
		o.SwarmTimeout = DefaultSwarmTimeout
	}
	if o.StallTime <= 0 {
		o.StallTime = DefaultStallTime
	}
	if o.RepositoryTimeout <= 0 {
		o.RepositoryTimeout = DefaultRepositoryTimeout
	}
	if o.Deaf == nil {
		o.Deaf = new(sync.Map)
	}
	if o.Parallel <= 0 {
		o.Parallel = DefaultParallel
	}
	return o
}

// tooLate is the cause of a context that ran out here, so that the words can
// name the time.
type tooLate time.Duration

// Error names the time that was given.
func (t tooLate) Error() string { return fmt.Sprintf("no answer within %s", time.Duration(t)) }

// Is makes it a deadline for errors.Is.
func (t tooLate) Is(target error) bool { return target == context.DeadlineExceeded }

// Timeout makes it a time-out for net.Error's users.
func (t tooLate) Timeout() bool { return true }

func bounded(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, d, tooLate(d))
}

// moving gives a context that ends once nothing has moved for a time: what is large comes
// over a slow line for as long as that takes.
func moving(parent context.Context, quiet time.Duration, moved func() time.Time) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(parent)
	go func() {
		began := time.Now()
		for left := quiet; left > 0; left = quiet - min(time.Since(began), time.Since(moved())) {
			if wait.Sleep(ctx, left) != nil {
				return
			}
		}
		cancel(tooLate(quiet))
	}()
	return ctx, func() { cancel(nil) }
}

// within calls f and gives its answer, or gives up with ctx even where f does
// not: nothing that is looked at may hold the others up. An answer that is
// there counts, however late it is.
func within[T any](ctx context.Context, f func(context.Context) (T, error)) (T, error) {
	return wait.Result(ctx, 0, func() (T, error) { return f(ctx) }, nil, func() error { return context.Cause(ctx) })
}
