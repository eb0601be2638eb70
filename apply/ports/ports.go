package ports

import (
	"context"
	"time"

	"github.com/requeen/requeen/internal/state"
)

// Ports is what a run needs of the world.
type Ports struct {
	Observer Observer
	Hosts    Hosts
	Archive  Archive
	// Locker may be nil where no other run can be at work on the cluster: then the
	// repositories' locks are all that keeps runs apart.
	Locker Locker
	// Recoverer may be nil where no plan with a recovery is run.
	Recoverer Recoverer
	// Shaper may be nil where no plan that changes the cluster's shape is run.
	Shaper Shaper
	// Scheduler may be nil where no plan that puts schedules on hosts is run.
	Scheduler Scheduler
	// Objects may be nil where no plan that brings single objects back is run.
	Objects Objects
	// Data may be nil where no plan with steps on the applications' data is run.
	Data Data
	// Applications may be nil where no plan loads images or adapts services.
	Applications Applications
	// Containers may be nil where no plan has steps on containers outside the swarm.
	Containers Containers
	// ImageHolders may be nil: then no container keeps the image of a service that has no task.
	ImageHolders ImageHolders
	Clock        Clock
	Sink         Sink
}

// Observer looks at the world again: before the first effect, and where a guard
// asks for it.
type Observer interface {
	Observe(ctx context.Context) (*state.State, error)
}

// EngineObserver is an Observer that can save the probes of hosts, which are most of an observation's cost.
type EngineObserver interface {
	// ObserveEngines is Observe, but the facts of a host's system and disks may be five seconds old.
	ObserveEngines(ctx context.Context) (*state.State, error)
}

// Clock is time as the run sees it, so that tests need not wait.
type Clock interface {
	Now() time.Time
	// After fires once d has passed.
	After(d time.Duration) <-chan time.Time
}

// Sleeper is a Clock that tells how long its machine has slept in all, as a laptop does. The run's
// heartbeats stood still meanwhile, and another run may have taken its locks over.
type Sleeper interface {
	Slept() time.Duration
}

// Sink is told what happens, in order. It must not block for long.
type Sink interface {
	Event(Event)
}
