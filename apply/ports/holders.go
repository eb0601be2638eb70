package ports

import (
	"context"

	"github.com/requeen/requeen/internal/state"
)

// Holders protects the volumes of a restore from a prune, as ImageHolders does for those of a stopped service. An
// ImageHolders may implement it. Every method may be called again, and for several nodes at once.
type Holders interface {
	// StartHolders starts holders on a node. They run until they are released, also after a restart of the engine.
	StartHolders(ctx context.Context, node string, h Hold) error
	// ListHolders returns the services and restores that have a holder on a node.
	ListHolders(ctx context.Context, node string) ([]state.Holder, error)
	// ReleaseHolders removes the holders of their owners from a node. The holder of a StoppedContainer stays while that
	// container exists and is stopped.
	ReleaseHolders(ctx context.Context, node string, owners []state.Holder) error
}

// Hold says what a restore protects from a prune. No volume is created or changed for it.
type Hold struct {
	Restore string // the ID of the restore, recovery or move
	// StoppedService or StoppedContainer is set instead of Restore for a workload that stays stopped after the run.
	// The Volumes of such a service may have placeholders, and are held where a container uses them.
	StoppedService, StoppedContainer string
	// Containers are outside the swarm. Their volumes are held, and with Images their images too.
	Containers []string
	Images     bool
	// AllTasks holds the volumes of the containers of all services.
	AllTasks bool
	Volumes  []string
	// LoadedImages are the tags or IDs of images that the restore has loaded. Each gets a holder of its own.
	LoadedImages []string
}

// Owner returns the owner of the hold's holders.
func (h Hold) Owner() state.Holder {
	return state.Holder{Restore: h.Restore, StoppedService: h.StoppedService, StoppedContainer: h.StoppedContainer}
}
