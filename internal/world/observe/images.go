package observe

import (
	"context"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/state"
)

// registryLookupTimeout is how long an observation waits for registries to report whether they have a node's incomplete
// images.
const registryLookupTimeout = 15 * time.Second

// lookUpIncompleteImagesInRegistries asks the registries for the images that are in use and that the engine can't save
// because they are incomplete. It stores each answer in the image's InRegistry field.
func lookUpIncompleteImagesInRegistries(
	ctx context.Context, m machine, e engineAPI, swarm *state.Swarm, storage *state.Storage,
) {
	ctx, cancel := context.WithTimeout(ctx, registryLookupTimeout)
	defer cancel()
	var images []*state.LocalImage
	for i := range storage.Images {
		if image := &storage.Images[i]; image.Incomplete && isImageUsed(image, swarm, storage) {
			images = append(images, image)
		}
	}
	parallel.Each(images, parallel.Unlimited, func(image *state.LocalImage) {
		image.InRegistry = slices.ContainsFunc(image.Digests, func(reference string) bool {
			if state.IsUnpullableImageReference(reference) {
				return false
			}
			answer, err := e.LookUpImageInRegistry(ctx, reference, m.RegistryLogin(ctx, reference))
			return err == nil && answer.Has == state.Present
		})
	})
}

func isImageUsed(image *state.LocalImage, swarm *state.Swarm, storage *state.Storage) bool {
	runsImage := func(c state.LocalContainer) bool { return c.ImageID == image.ID }
	namesImage := func(a state.Application) bool { return storage.Resolve(a.Image) == image }
	return slices.ContainsFunc(storage.Containers, runsImage) || slices.ContainsFunc(swarm.Applications, namesImage)
}
