package ports

import (
	"context"

	"github.com/requeen/requeen/internal/state"
)

// Connector is an optional part of Applications.
type Connector interface {
	// Connect puts a service or a container on a network, unless it is there. For a container the Shape names its node.
	Connect(ctx context.Context, s Shape, a state.Attachment) error
}

// TaskInspector is an optional part of Applications.
type TaskInspector interface {
	// DetachedTasks returns the names of a node's running containers that have lost all their networks, by their services.
	DetachedTasks(ctx context.Context, node string) (map[string][]string, error)
	// StopTasks stops such containers on the Shape's node.
	StopTasks(ctx context.Context, s Shape, names []string) error
}

// MountInspector is an optional part of Applications.
type MountInspector interface {
	// LiveMounts returns some mounts of a node's running containers, as those see them.
	LiveMounts(ctx context.Context, node, machineID string, isWanted func(state.LiveMount) bool) ([]state.LiveMount, error)
}
