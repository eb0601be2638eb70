package ports

import (
	"context"

	"github.com/requeen/requeen/internal/state"
)

// ImageStager is an Applications that can bring images to nodes while their applications run. No method moves a tag.
type ImageStager interface {
	// StageImage does the transfer of LoadImage, which then only has to give the tag.
	StageImage(ctx context.Context, l ImageLoad, progress func(StoreProgress)) (ImageLoaded, error)
	// PullImage pulls an image unless the node has it.
	PullImage(ctx context.Context, image RegistryImage) error
	// Storage lists the containers and images of a node.
	Storage(ctx context.Context, node string) (state.Storage, error)
}

// RegistryImage is an image that a node asks its registry for.
type RegistryImage struct {
	Node, Reference string
	// The login is the one that Service has in Backup.
	Service, Repository, Backup string
}
