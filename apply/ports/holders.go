package ports

import (
	"context"

	"github.com/requeen/requeen/internal/state"
)

// PlaceholderContainers manages holders: placeholder containers that protect the volumes of a restore from a prune, as
// ImageHolders does for a stopped service. An ImageHolders may implement it. Every method is idempotent, and may be
// called concurrently for several nodes.
type PlaceholderContainers interface {
	// StartHolders starts holder containers on a node. They run until they are released, even across a restart of the
	// engine.
	StartHolders(ctx context.Context, node string, h PruneProtectionRequest) error
	// ListHolders returns the services and restores that have a holder on a node.
	ListHolders(ctx context.Context, node string) ([]state.PlaceholderContainerOwner, error)
	// ReleaseHolders removes the given owners' holder containers from a node. The holder of a StoppedContainer stays
	// while that container exists and is stopped.
	ReleaseHolders(ctx context.Context, node string, owners []state.PlaceholderContainerOwner) error
}

// PruneProtectionRequest lists the volumes and images that a restore protects from a prune. No volume is created or
// changed for it.
type PruneProtectionRequest struct {
	RestoreID string // RestoreID is the ID of the restore, recovery or move.
	// StoppedService or StoppedContainer is set instead of Restore for a workload that stays stopped after the run.
	// The Volumes of such a service may have placeholders, and are held where a container uses them.
	StoppedService, StoppedContainer string
	// ContainerNames names standalone containers whose volumes are protected. If IncludesContainerImages is set, their
	// images are too.
	ContainerNames          []string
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
		RestoreID:                   h.RestoreID,
		PermanentlyStoppedService:   h.StoppedService,
		PermanentlyStoppedContainer: h.StoppedContainer,
	}
}
