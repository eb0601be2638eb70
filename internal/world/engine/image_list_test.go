package engine

import (
	"slices"
	"testing"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/image"
)

func TestImagesOfContainerdsStore(t *testing.T) {
	c := newReplay(t, "1.51", map[string]answer{
		"GET /images/json": {body: `[
			{"Id":"sha256:new","RepoTags":["app:latest"],"Manifests":[{"Kind":"image","Available":true,"Descriptor":{"digest":"sha256:same"}},{"Kind":"image"}]},
			{"Id":"sha256:part","RepoTags":["node:22"],"RepoDigests":["sha256:part"],"Manifests":[{"Kind":"image"},{"Kind":"attestation","Available":true}]}]`},
		"GET /images/sha256:old/json":  {status: 404, body: `{"message":"No such image"}`},
		"GET /containers/same/json":    {body: `{"Config":{"Image":"app"},"ImageManifestDescriptor":{"digest":"sha256:same"}}`},
		"GET /containers/changed/json": {body: `{"Config":{"Image":"app"},"ImageManifestDescriptor":{"digest":"sha256:other"}}`},
	}).client()
	containers := []container.Summary{{ID: "same", ImageID: "sha256:old"}, {ID: "changed", ImageID: "sha256:old"}}
	images, err := c.api.ImageList(t.Context(), image.ListOptions{Manifests: true})
	if err == nil {
		images, err = c.completeImagesAndRepointContainers(t.Context(), images, containers)
	}
	if err != nil {
		t.Fatal(err)
	}
	if containers[0].Image != "app" || containers[0].ImageID != "sha256:new" || containers[1].ImageID != "sha256:old" {
		t.Errorf("only the unchanged build stands for a forgotten image: %+v", containers)
	}
	whole, part := toLocalImage(images[0]), toLocalImage(images[1])
	if whole.Incomplete || !part.Incomplete || !slices.Equal(part.Digests, []string{"node@sha256:part"}) {
		t.Errorf("the images are %+v and %+v", whole, part)
	}
}
