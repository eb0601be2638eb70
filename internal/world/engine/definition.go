package engine

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/volume"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/world/keepalive"
)

// Definition is a standalone container as Docker reports it, together with the networks, volumes and image that it
// refers to. It may contain passwords.
type Definition struct {
	Container json.RawMessage   `json:"container"`
	Networks  []network.Summary `json:"networks,omitempty"` // Networks are the container's node-local networks.
	Volumes   []volume.Volume   `json:"volumes,omitempty"`
	// ImageDigests are the digest references under which registries have the container's image.
	ImageDigests []string `json:"image_digests,omitempty"`
	// ImageLayers identify the container's image on any Docker daemon. The image ID can't do that, because it depends
	// on the image store.
	ImageLayers []string `json:"image_layers,omitempty"`
	// Owners maps each ID or name by which the container refers to another container, for example to share its
	// namespaces or volumes, to that container's name.
	Owners map[string]string `json:"owners,omitempty"`
}

// ContainerDefinitionsByName returns the definitions of the named containers, keyed by name. It omits containers that
// do not exist.
func (c *Client) ContainerDefinitionsByName(ctx context.Context, names []string) (map[string]Definition, error) {
	return call(ctx, c, "inspect containers", func(ctx context.Context) (map[string]Definition, error) {
		objects, err := c.listDaemonObjects(ctx)
		if err != nil {
			return nil, err
		}
		all, layers := map[string]Definition{}, map[string][]string{}
		for _, name := range names {
			found, raw, err := c.api.ContainerInspectWithRaw(ctx, name, false)
			if errdefs.IsNotFound(err) {
				continue
			}
			if err != nil {
				return nil, err
			}
			listed := lists.Find(objects.containers, func(o container.Summary) bool { return o.ID == found.ID })
			// listImagesAndRepointContainers may have replaced the ID in the listing with that of a rebuilt image.
			found.Image = cmp.Or(listed.ImageID, found.Image)
			d := objects.buildDefinition(found, raw)
			if _, isKnown := layers[found.Image]; !isKnown {
				inspectedImage, err := c.api.ImageInspect(ctx, found.Image)
				if err != nil && !errdefs.IsNotFound(err) {
					return nil, err
				}
				layers[found.Image] = inspectedImage.RootFS.Layers
			}
			d.ImageLayers = layers[found.Image]
			all[name] = d
		}
		return all, nil
	})
}

// daemonObjects holds a Docker daemon's lists of the objects that a container can refer to.
type daemonObjects struct {
	containers []container.Summary
	networks   []network.Summary
	volumes    []*volume.Volume
	images     []image.Summary
}

func (c *Client) listDaemonObjects(ctx context.Context) (s daemonObjects, err error) {
	var volumes volume.ListResponse
	err = keepalive.Pipeline(ctx,
		callInto(&s.containers, c, "list containers", c.api.ContainerList, container.ListOptions{All: true}),
		callInto(&s.networks, c, "list networks", c.api.NetworkList, network.ListOptions{}),
		callInto(&s.images, c, "list images", c.api.ImageList, image.ListOptions{Manifests: true}),
		callInto(&volumes, c, "list volumes", c.api.VolumeList, volume.ListOptions{}),
	)
	if err != nil {
		return s, err
	}
	s.volumes = volumes.Volumes
	s.images, err = c.completeImagesAndRepointContainers(ctx, s.images, s.containers)
	return s, err
}

func (s daemonObjects) buildDefinition(found container.InspectResponse, raw []byte) Definition {
	d := Definition{Container: raw, Owners: map[string]string{}}
	d.Networks = lists.Filter(s.networks, func(n network.Summary) bool {
		endpoints := found.NetworkSettings.Networks
		return n.Scope == "local" && (endpoints[n.Name] != nil || endpoints[n.ID] != nil)
	})
	for _, v := range s.volumes {
		if v == nil {
			continue
		}
		if slices.ContainsFunc(found.Mounts, func(m container.MountPoint) bool { return m.Name == v.Name }) {
			d.Volumes = append(d.Volumes, *v)
		}
	}
	if i := lists.FindPointer(s.images, func(i *image.Summary) bool { return i.ID == found.Image }); i != nil {
		d.ImageDigests = sortedImageReferences(i.RepoDigests)
	}
	for _, reference := range prerequisiteContainerRefs(found.HostConfig) {
		d.Owners[reference] = reference
		isMeant := func(o *container.Summary) bool {
			return len(reference) >= shortIDLength && strings.HasPrefix(o.ID, reference)
		}
		if owner := lists.FindPointer(s.containers, isMeant); owner != nil {
			d.Owners[reference] = nameOf(*owner)
		}
	}
	return d
}

// shortIDLength is the length of a container or network ID in the abbreviated form that Docker displays.
const shortIDLength = 12

// prerequisiteContainerRefs returns the names or IDs of the containers whose namespaces, volumes or links a container uses.
// They must exist before that container is created.
func prerequisiteContainerRefs(h *container.HostConfig) (references []string) {
	for _, mode := range []string{string(h.NetworkMode), string(h.PidMode), string(h.IpcMode)} {
		if owner, is := strings.CutPrefix(mode, containerModePrefix); is {
			references = append(references, owner)
		}
	}
	for _, reference := range slices.Concat(h.VolumesFrom, h.Links) {
		owner, _, _ := strings.Cut(reference, ":")
		references = append(references, strings.TrimPrefix(owner, "/"))
	}
	return references
}

// containerModePrefix is the prefix of a network, PID or IPC mode that joins another container's namespace.
const containerModePrefix = "container:"
