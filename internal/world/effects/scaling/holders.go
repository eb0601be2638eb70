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

// holdersTimeout is how long an engine may take to start or remove the holders of a number of workloads.
func holdersTimeout(workloads int) time.Duration {
	return time.Duration(2+workloads) * reach.CallTimeout
}

func (scaler *Scaler) hold(ctx context.Context, node string, workloads int, holds ...engine.Hold) error {
	if scaler.Reach.Isolated { // nobody prunes in a drill's sandbox
		return nil
	}
	h, err := scaler.Reach.Host(node)
	if err != nil {
		return err
	}
	return scaler.Reach.OnEngineFor(ctx, node, holdersTimeout(workloads), func(ctx context.Context, c *engine.Client) error {
		return c.Hold(ctx, sync.OnceValues(func() (state.Program, error) { return h.Program(ctx, "sleep") }), holds...)
	})
}

// StartHolders implements ports.Holders.
func (scaler *Scaler) StartHolders(ctx context.Context, node string, h ports.Hold) error {
	return scaler.hold(ctx, node, len(h.Containers)+len(h.LoadedImages), engine.Hold{For: h.Owner(),
		Containers: h.Containers, Images: h.Images, AllTasks: h.AllTasks, Volumes: h.Volumes, LoadedImages: h.LoadedImages})
}

// ListHolders implements ports.Holders.
func (scaler *Scaler) ListHolders(ctx context.Context, node string) ([]state.Holder, error) {
	return reach.FromEngine(ctx, scaler.Reach, node, reach.CallTimeout, (*engine.Client).Holders)
}

// ReleaseHolders implements ports.Holders.
func (scaler *Scaler) ReleaseHolders(ctx context.Context, node string, owners []state.Holder) error {
	return scaler.Reach.OnEngineFor(ctx, node, holdersTimeout(len(owners)), func(ctx context.Context, c *engine.Client) error {
		return c.ReleaseHolders(ctx, owners)
	})
}

func serviceHolder(name string) state.Holder { return state.Holder{Service: name} }

// HoldImages implements ports.ImageHolders.
func (scaler *Scaler) HoldImages(ctx context.Context, node string, services []string) error {
	holds := lists.Map(services, func(name string) engine.Hold { return engine.Hold{For: serviceHolder(name)} })
	return scaler.hold(ctx, node, len(holds), holds...)
}

// HeldImages implements ports.ImageHolders.
func (scaler *Scaler) HeldImages(ctx context.Context, node string) ([]string, error) {
	owners, err := scaler.ListHolders(ctx, node)
	owners = lists.Filter(owners, func(h state.Holder) bool { return h.Service != "" })
	return lists.Map(owners, func(h state.Holder) string { return h.Service }), err
}

// ReleaseImages implements ports.ImageHolders.
func (scaler *Scaler) ReleaseImages(ctx context.Context, node string, services []string) error {
	return scaler.ReleaseHolders(ctx, node, lists.Map(services, serviceHolder))
}
