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

// holderContainersTimeout returns the timeout for starting or removing the holder containers of the given number of workloads.
func holderContainersTimeout(workloads int) time.Duration {
	return time.Duration(2+workloads) * reach.EngineCallTimeout
}

// protectFromPrune starts holders on a node. A holder is an idle container that keeps images and volumes in use, so
// that a prune does not delete them. The number of workloads only determines the timeout.
func (scaler *Scaler) protectFromPrune(ctx context.Context, node string, workloads int, holds ...engine.PruneProtection) error {
	if scaler.Reach.InDrillSandbox { // nothing is pruned in a drill's sandbox
		return nil
	}
	h, err := scaler.Reach.Host(node)
	if err != nil {
		return err
	}
	return scaler.Reach.OnEngineFor(ctx, node, holderContainersTimeout(workloads),
		func(ctx context.Context, c *engine.Client) error {
			findSleep := sync.OnceValues(func() (state.Program, error) { return h.ProgramWithLibraries(ctx, "sleep") })
			return c.ProtectFromPrune(ctx, findSleep, holds...)
		})
}

// StartHolders starts idle containers on a node that keep the volumes and images in h in use, so that a prune does not
// delete them. It implements ports.PlaceholderContainers.
func (scaler *Scaler) StartHolders(ctx context.Context, node string, h ports.PruneProtectionRequest) error {
	return scaler.protectFromPrune(ctx, node, len(h.ContainerNames)+len(h.LoadedImages), engine.PruneProtection{
		Owner: h.Owner(), ContainerNames: h.ContainerNames, IncludesContainerImages: h.IncludesContainerImages,
		IncludesAllTaskVolumes: h.IncludesAllTaskVolumes, Volumes: h.Volumes, UnusedLoadedImageRefs: h.LoadedImages,
	})
}

// ListHolders returns the services and restores whose images or volumes a holder container protects from pruning on a
// node. It implements ports.PlaceholderContainers.
func (scaler *Scaler) ListHolders(ctx context.Context, node string) ([]state.PlaceholderContainerOwner, error) {
	return reach.QueryEngine(ctx, scaler.Reach, node, reach.EngineCallTimeout, (*engine.Client).PruneProtectionOwners)
}

// ReleaseHolders removes the holder containers of the given services or restores from a node, which ends their
// protection from pruning. It implements ports.PlaceholderContainers.
func (scaler *Scaler) ReleaseHolders(ctx context.Context, node string, owners []state.PlaceholderContainerOwner) error {
	return scaler.Reach.OnEngineFor(ctx, node, holderContainersTimeout(len(owners)),
		func(ctx context.Context, c *engine.Client) error { return c.ReleasePruneProtection(ctx, owners) })
}

func serviceHolder(name string) state.PlaceholderContainerOwner {
	return state.PlaceholderContainerOwner{TemporarilyStoppedService: name}
}

// HoldImages starts an idle holder container for each of the services on a node, so that a prune deletes neither its
// image nor its volumes while the service has no task. It implements ports.ImageHolders.
func (scaler *Scaler) HoldImages(ctx context.Context, node string, services []string) error {
	holds := lists.Map(services, func(name string) engine.PruneProtection {
		return engine.PruneProtection{Owner: serviceHolder(name)}
	})
	return scaler.protectFromPrune(ctx, node, len(holds), holds...)
}

// HeldImages returns the names of the services whose images a holder container protects from pruning on a node. It
// implements ports.ImageHolders.
func (scaler *Scaler) HeldImages(ctx context.Context, node string) ([]string, error) {
	owners, err := scaler.ListHolders(ctx, node)
	owners = lists.Filter(owners, func(h state.PlaceholderContainerOwner) bool { return h.TemporarilyStoppedService != "" })
	return lists.Map(owners, func(h state.PlaceholderContainerOwner) string { return h.TemporarilyStoppedService }), err
}

// ReleaseImages removes the holder containers that protect the services' images from pruning on a node. It implements
// ports.ImageHolders.
func (scaler *Scaler) ReleaseImages(ctx context.Context, node string, services []string) error {
	return scaler.ReleaseHolders(ctx, node, lists.Map(services, serviceHolder))
}
