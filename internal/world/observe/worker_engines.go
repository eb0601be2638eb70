package observe

import (
	"context"
	"time"

	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host"
)

// WorkerEngineCache holds each worker's last answer to docker info, for which the daemon starts several programs. A run
// that changes no host reuses the answer for as long as the worker's probe, if a ping shows that the engine is still an
// active worker. The zero value is ready to use.
type WorkerEngineCache struct {
	byNode parallel.SyncMap[string, cachedEngineInfo]
}

type cachedEngineInfo struct {
	info     state.Engine
	probedAt time.Time // probedAt identifies the probe that preceded the answer.
}

// mayReuse reports whether readInfo may get by with a ping, if the host's probe is reused too. c may be nil.
func (c *WorkerEngineCache) mayReuse(ctx context.Context, node string) bool {
	return c != nil && host.AllowsCachedWorkerProbes(ctx) && !c.byNode.Get(node).probedAt.IsZero()
}

// readInfo sets the engine information of a row's host. c may be nil.
func (c *WorkerEngineCache) readInfo(ctx context.Context, r *row) error {
	if c == nil {
		return r.asks(ctx)
	}
	mayReuse := c.mayReuse(ctx, r.host.Name)
	if last := c.byNode.LoadAndDelete(r.host.Name); mayReuse && last.probedAt.Equal(r.probedAt) {
		isActiveWorker, err := within(ctx, r.engine.IsActiveWorker)
		if err != nil {
			return err
		}
		if isActiveWorker {
			r.host.Engine = last.info
			return nil
		}
	}
	return r.asks(ctx)
}

// remember stores the engine information of a row's host, if that is a worker. c may be nil.
func (c *WorkerEngineCache) remember(r *row) {
	if e := r.host.Engine; c != nil && e.Active() && !e.ControlAvailable {
		c.byNode.Set(r.host.Name, cachedEngineInfo{e, r.probedAt})
	}
}
