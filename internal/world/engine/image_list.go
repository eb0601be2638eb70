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

// completeImagesAndRepointContainers adds to the Docker daemon's list of images the hidden ones that containers use.
// containerd's store forgets a container's image when its tag is rebuilt, even without changes. If the tag still has
// the container's manifest, the entry in containers is updated to refer to the tag's image.
func (c *Client) completeImagesAndRepointContainers(
	ctx context.Context, images []image.Summary, containers []container.Summary,
) ([]image.Summary, error) {
	for i := range containers {
		o := &containers[i]
		isItsImage := func(listed image.Summary) bool { return listed.ID == o.ImageID }
		if o.ImageID == "" || slices.ContainsFunc(images, isItsImage) {
			continue
		}
		// Docker's list omits an untagged image that is the parent of another image.
		hidden, err := call(ctx, c, "inspect image", func(ctx context.Context) (image.InspectResponse, error) {
			return c.api.ImageInspect(ctx, o.ImageID)
		})
		if err == nil {
			images = append(images, image.Summary{
				ID: hidden.ID, RepoTags: hidden.RepoTags, RepoDigests: hidden.RepoDigests, Size: hidden.Size,
			})
		} else if errdefs.IsNotFound(err) {
			c.pointContainerAtRebuiltImage(ctx, o, images)
		}
	}
	for i := range images {
		if slices.Contains(images[i].RepoDigests, images[i].ID) {
			images[i].RepoDigests = digestsWithRepository(images[i], containers)
		}
	}
	return images, ctx.Err()
}

// digestsWithRepository returns REPOSITORY@DIGEST references for an image that is incomplete or for another platform,
// whose digest containerd's store lists without a repository. The repositories are taken from the image's tags and
// containers.
func digestsWithRepository(i image.Summary, containers []container.Summary) []string {
	names := slices.Clone(i.RepoTags)
	for _, o := range containers {
		if o.ImageID == i.ID && !state.IsImageID(o.Image) {
			names = append(names, o.Image)
		}
	}
	return lists.SortedUnique(lists.Map(names, func(name string) string {
		return state.ImageRepository(state.TagForRestoredImage(name)) + "@" + i.ID
	}))
}

// pointContainerAtRebuiltImage points the container summary o to the image that now has the container's tag, if that
// image has the same manifest as the container's. After any failure it leaves o unchanged, so that the container's
// image is reported as lost.
func (c *Client) pointContainerAtRebuiltImage(ctx context.Context, o *container.Summary, images []image.Summary) {
	found, err := c.api.ContainerInspect(ctx, o.ID)
	if err != nil || found.Config == nil || found.ImageManifestDescriptor == nil {
		return
	}
	tagged := lists.Find(images, func(i image.Summary) bool {
		return slices.Contains(i.RepoTags, state.TagForRestoredImage(found.Config.Image))
	})
	isSameManifest := func(m image.ManifestSummary) bool {
		return m.Descriptor.Digest == found.ImageManifestDescriptor.Digest
	}
	if slices.ContainsFunc(tagged.Manifests, isSameManifest) {
		o.Image, o.ImageID = found.Config.Image, tagged.ID
	}
}

func toLocalImage(i image.Summary) state.LocalImage {
	isWhole := func(m image.ManifestSummary) bool { return m.Available && m.Kind == image.ManifestKindImage }
	return state.LocalImage{ID: i.ID, Tags: sortedImageReferences(i.RepoTags),
		Digests: sortedImageReferences(i.RepoDigests), Bytes: i.Size,
		Incomplete: len(i.Manifests) > 0 && !slices.ContainsFunc(i.Manifests, isWhole)}
}
