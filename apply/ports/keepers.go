package ports

import "context"

// VolumeKeepers keeps the anonymous volumes of services that are about to be scaled to 0, which the engine would
// delete with their containers. A keeper is a container that mounts them and never starts. An ImageHolders may
// implement it.
type VolumeKeepers interface {
	// KeepVolumes creates keepers on a node, and returns the volumes that had none. After an error it returns
	// those that it has found. It may be called again, and for several nodes at once.
	KeepVolumes(ctx context.Context, node string, services []string) ([]AnonymousVolume, error)
}

// AnonymousVolume is a volume without a name of a service's container.
type AnonymousVolume struct {
	Service string
	Name    string // that the engine gave it
	Target  string // in the container
	Keeper  string // the container's name, "" where it could not be created
	// Expires reports that a later call deletes the volume, after a week at the earliest.
	Expires bool
}
