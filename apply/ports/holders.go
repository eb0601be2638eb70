package ports

import "context"

// ImageHolders keeps the images of services in use while those have no task, so that docker image prune -a
// does not take them. A holder is a container that does nothing, and ends by itself after some days. Every
// method may be called again, and for several nodes at once.
type ImageHolders interface {
	// HoldImages starts a holder for each of the services that has a container on the node, from that
	// container's image.
	HoldImages(ctx context.Context, node string, services []string) error
	// HeldImages returns the services that have a holder on the node.
	HeldImages(ctx context.Context, node string) ([]string, error)
	// ReleaseImages removes the holders of the services from the node.
	ReleaseImages(ctx context.Context, node string, services []string) error
}
