package ports

import (
	"context"

	"github.com/requeen/requeen/internal/state"
)

// Stopper stops workloads, and manages their holders: idle containers that keep volumes and images in use, so that no
// prune deletes them. Every method is idempotent, and those for one node may be called concurrently for several.
type Stopper interface {
	// Stop is the only way to stop or evict workloads. It first starts their holders. If one does not start where a
	// workload runs, it halts nothing, and returns a diagnostic with the code diag.NoHolder. It then halts the clients,
	// waits for their end, has the servers save that keep their data in memory, and halts the databases. The databases'
	// tasks may still be ending when it returns.
	Stop(ctx context.Context, s Stop) error
	// KeepVolumes creates keepers for the anonymous volumes of services that are about to be scaled to 0, which the
	// engine would delete with their containers. A keeper is a container that mounts them and never starts. It returns
	// the volumes that had none, and after an error those that it has found.
	KeepVolumes(ctx context.Context, node string, services []string) ([]AnonymousVolume, error)
	// StartHolders starts holder containers on a node. They run until they are released, even across a restart of the
	// engine.
	StartHolders(ctx context.Context, node string, h PruneProtectionRequest) error
	// ListHolders returns the services and restores that have a holder on a node.
	ListHolders(ctx context.Context, node string) ([]state.PlaceholderContainerOwner, error)
	// ReleaseHolders removes the given owners' holder containers from a node. The holder of a StoppedContainer stays
	// while that container exists and is stopped. Those of an interrupted container and of an abandoned move stay until
	// their volumes are in use again.
	ReleaseHolders(ctx context.Context, node string, owners []state.PlaceholderContainerOwner) error
}

// PruneProtectionRequest lists the volumes and images that are protected from a prune. No volume is created or
// changed for it.
type PruneProtectionRequest struct {
	// EachService and EachContainer are set instead of all other fields. They stand for every service that has a task
	// on the node, and for every standalone container that runs there.
	EachService, EachContainer bool
	// Service is set instead of all other fields. It names a service whose containers' image and volumes are protected.
	Service   string
	RestoreID string // RestoreID is the ID of the restore, recovery or move.
	// StoppedService or StoppedContainer is set instead of Restore for a workload that stays stopped after the run.
	// The Volumes of such a service may have placeholders, and are held where a container uses them.
	StoppedService, StoppedContainer string
	// AbandonedMoveID is set instead of RestoreID for the volumes that a return from a move leaves on a new node.
	AbandonedMoveID string
	// ContainerNames and ServiceNames name standalone containers and services whose volumes are protected.
	ContainerNames, ServiceNames []string
	// IncludesContainerImages also protects the images of all containers whose volumes are protected.
	IncludesContainerImages bool
	// IncludesAllTaskVolumes protects the volumes of the task containers of all services.
	IncludesAllTaskVolumes bool
	Volumes                []string
	// LoadedImages lists the tags or IDs of images that the restore has loaded. Each gets its own holder container.
	LoadedImages []string
}

// Owner returns the restore or stopped workload to which the holder containers for h belong.
func (h PruneProtectionRequest) Owner() state.PlaceholderContainerOwner {
	return state.PlaceholderContainerOwner{
		TemporarilyStoppedService:   h.Service,
		RestoreID:                   h.RestoreID,
		PermanentlyStoppedService:   h.StoppedService,
		PermanentlyStoppedContainer: h.StoppedContainer,
		AbandonedMoveID:             h.AbandonedMoveID,
	}
}
