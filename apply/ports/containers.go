package ports

import (
	"context"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// Containers acts on a node's containers outside the swarm. Every method may be called again for the same thing, also
// after an interruption, and then ends the same. An error is one of the host, the engine or the repository.
type Containers interface {
	// StopContainers stops containers. One that is gone is no error.
	StopContainers(ctx context.Context, s Shape, names []string) error
	// ReadyContainers pulls the images that MakeContainers would pull. It returns why a container lacks its image, by its name.
	ReadyContainers(ctx context.Context, r ContainerRestore) (problems map[string]string, err error)
	// MakeContainers makes containers of backups, unless the engine has them, and starts none. It returns an outcome for each.
	MakeContainers(ctx context.Context, r ContainerRestore) ([]ContainerMade, error)
	// StartContainers starts containers in Compose's order. It returns why one did not start, by its name. One that was
	// removed since StopContainers or MakeContainers is made again first.
	StartContainers(ctx context.Context, s Shape, names []string) (problems map[string]string, err error)
	// ContainerStates returns how containers stand, by their names.
	ContainerStates(ctx context.Context, node string, names []string) (map[string]state.ContainerState, error)
}

// ContainerRestore is containers that are to be made on a node.
type ContainerRestore struct {
	Shape
	RestoreID, Repository string
	List                  []ContainerWork
}

// ContainerWork is one container of a step.
type ContainerWork = document.ContainerWork

// ContainerMade is the outcome for one container.
type ContainerMade struct {
	Aside   string // the name under which another container of its name stays
	Problem string // why it was not made, as a clause
}
