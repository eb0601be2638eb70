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

// readInfo sets the engine information of a row's host. c may be nil.
func (c *WorkerEngineCache) readInfo(ctx context.Context, r *row) error {
	if c == nil || r.probedAt.IsZero() {
		return r.asks(ctx)
	}
	last := c.byNode.LoadAndDelete(r.host.Name)
	if host.AllowsCachedWorkerProbes(ctx) && last.probedAt.Equal(r.probedAt) {
		isActiveWorker, err := within(ctx, r.engine.IsActiveWorker)
		if err != nil {
			return err
		}
		if isActiveWorker {
			r.host.Engine = last.info
			c.byNode.Set(r.host.Name, last)
			return nil
		}
	}
	err := r.asks(ctx)
	if e := r.host.Engine; err == nil && e.Active() && !e.ControlAvailable {
		c.byNode.Set(r.host.Name, cachedEngineInfo{e, r.probedAt})
	}
	return err
}
