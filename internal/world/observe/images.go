package observe

import (
	"context"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/state"
)

// registryTimeout is how long an observation waits for the registries of a node's incomplete images.
const registryTimeout = 15 * time.Second

// askForIncomplete sets InRegistry of the images in use that the engine can't save.
func askForIncomplete(ctx context.Context, m machine, e engineAPI, swarm *state.Swarm, storage *state.Storage) {
	ctx, cancel := context.WithTimeout(ctx, registryTimeout)
	defer cancel()
	var images []*state.LocalImage
	for i := range storage.Images {
		if image := &storage.Images[i]; image.Incomplete && isImageUsed(image, swarm, storage) {
			images = append(images, image)
		}
	}
	parallel.Each(images, parallel.All, func(image *state.LocalImage) {
		image.InRegistry = slices.ContainsFunc(image.Digests, func(reference string) bool {
			if state.IsLocalImage(reference) {
				return false
			}
			answer, err := e.AskRegistry(ctx, reference, m.RegistryLogin(ctx, reference))
			return err == nil && answer.Has == state.Present
		})
	})
}

func isImageUsed(image *state.LocalImage, swarm *state.Swarm, storage *state.Storage) bool {
	return slices.ContainsFunc(storage.Containers, func(c state.LocalContainer) bool { return c.ImageID == image.ID }) ||
		slices.ContainsFunc(swarm.Applications, func(a state.Application) bool { return storage.Resolve(a.Image) == image })
}
