package engine

import (
	"context"
	"slices"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/image"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// listImages lists the engine's images. containerd's store forgets a container's image when its tag is built again,
// even unchanged. If the tag still has the container's manifest, the entry in containers gets the tag's image.
func (c *Client) listImages(ctx context.Context, containers []container.Summary) ([]image.Summary, error) {
	images, err := c.api.ImageList(ctx, image.ListOptions{Manifests: true})
	if err != nil {
		return nil, err
	}
	for i := range containers {
		o := &containers[i]
		if o.ImageID == "" || slices.ContainsFunc(images, func(listed image.Summary) bool { return listed.ID == o.ImageID }) {
			continue
		}
		hidden, err := c.api.ImageInspect(ctx, o.ImageID) // the list lacks an untagged parent of another image
		if err == nil {
			images = append(images, image.Summary{ID: hidden.ID, RepoTags: hidden.RepoTags, RepoDigests: hidden.RepoDigests, Size: hidden.Size})
		} else if errdefs.IsNotFound(err) {
			c.useRebuiltImage(ctx, o, images)
		}
	}
	for i := range images {
		if slices.Contains(images[i].RepoDigests, images[i].ID) {
			images[i].RepoDigests = namedDigests(images[i], containers)
		}
	}
	return images, ctx.Err()
}

// namedDigests returns the digests of an incomplete or foreign image, which containerd's store lists without a repository.
func namedDigests(i image.Summary, containers []container.Summary) []string {
	names := slices.Clone(i.RepoTags)
	for _, o := range containers {
		if o.ImageID == i.ID && !state.IsImageID(o.Image) {
			names = append(names, o.Image)
		}
	}
	return lists.Set(lists.Map(names, func(name string) string { return state.ImageRepository(state.LocalTag(name)) + "@" + i.ID }))
}

// useRebuiltImage leaves the container as it is after a failure. Its image is then reported as lost.
func (c *Client) useRebuiltImage(ctx context.Context, o *container.Summary, images []image.Summary) {
	found, err := c.api.ContainerInspect(ctx, o.ID)
	if err != nil || found.Config == nil || found.ImageManifestDescriptor == nil {
		return
	}
	tagged := lists.Find(images, func(i image.Summary) bool { return slices.Contains(i.RepoTags, state.LocalTag(found.Config.Image)) })
	if slices.ContainsFunc(tagged.Manifests, func(m image.ManifestSummary) bool { return m.Descriptor.Digest == found.ImageManifestDescriptor.Digest }) {
		o.Image, o.ImageID = found.Config.Image, tagged.ID
	}
}

func listedImage(i image.Summary) state.LocalImage {
	isWhole := func(m image.ManifestSummary) bool { return m.Available && m.Kind == image.ManifestKindImage }
	return state.LocalImage{ID: i.ID, Tags: references(i.RepoTags), Digests: references(i.RepoDigests), Bytes: i.Size,
		Incomplete: len(i.Manifests) > 0 && !slices.ContainsFunc(i.Manifests, isWhole)}
}
