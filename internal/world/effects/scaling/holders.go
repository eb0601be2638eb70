package scaling

import (
	"context"
	"sync"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
)

// holdersTimeout is how long an engine may take to start or remove the holders of some services.
func holdersTimeout(services []string) time.Duration {
	return time.Duration(1+len(services)) * reach.CallTimeout
}

// HoldImages keeps the images of services in use on a node.
func (scaler *Scaler) HoldImages(ctx context.Context, node string, services []string) error {
	h, err := scaler.Reach.Host(node)
	if err != nil {
		return err
	}
	return scaler.Reach.OnEngineFor(ctx, node, holdersTimeout(services), func(ctx context.Context, c *engine.Client) error {
		return c.HoldImages(ctx, services, sync.OnceValues(func() (state.Program, error) { return h.Program(ctx, "sleep") }))
	})
}

// HeldImages returns the services whose images are held on a node.
func (scaler *Scaler) HeldImages(ctx context.Context, node string) (services []string, err error) {
	return reach.FromEngine(ctx, scaler.Reach, node, reach.CallTimeout, (*engine.Client).HeldImages)
}

// ReleaseImages removes the holders of services from a node.
func (scaler *Scaler) ReleaseImages(ctx context.Context, node string, services []string) error {
	return scaler.Reach.OnEngineFor(ctx, node, holdersTimeout(services), func(ctx context.Context, c *engine.Client) error { return c.ReleaseImages(ctx, services) })
}

// KeepVolumes keeps the anonymous volumes of services on a node.
func (scaler *Scaler) KeepVolumes(ctx context.Context, node string, services []string) (volumes []ports.AnonymousVolume, err error) {
	err = scaler.Reach.OnEngineFor(ctx, node, holdersTimeout(services), func(ctx context.Context, c *engine.Client) error {
		found, err := c.KeepVolumes(ctx, services, time.Now())
		volumes = lists.Map(found, func(v engine.AnonymousVolume) ports.AnonymousVolume { return ports.AnonymousVolume(v) })
		return err
	})
	return volumes, err
}
