package engine

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/versions"
	"github.com/docker/docker/api/types/volume"

	"github.com/requeen/requeen/internal/state"
)

// ContainerRecreation describes a standalone container that is to be created again from its definition.
type ContainerRecreation struct {
	Definition
	Name, Image string
	RestoreID   string
	Volumes     map[string]string // Volumes maps the old names of anonymous volumes to their new names.
	// NodeHostname is the hostname of the container's former host.
	NodeHostname string
	// NodeNetworks are all node-local networks that the backup has for the container's node. Their subnets are not
	// given to any other network.
	NodeNetworks []network.Summary
	// Login returns the host's encoded registry authentication for an image. It may be nil.
	Login func(ctx context.Context, reference string) string `json:"-"`
}

func (r ContainerRecreation) registryLogin(ctx context.Context) string {
	if r.Login == nil {
		return ""
	}
	return r.Login(ctx, r.Image)
}

// RecreateContainer creates a container from its definition, without starting it, unless the Docker daemon already has that
// container. A different container with the same name is stopped and renamed, and aside is its new name. An interrupted
// call can be repeated.
func (c *Client) RecreateContainer(ctx context.Context, r ContainerRecreation) (aside string, err error) {
	asked, err := r.toCreateRequest(r.Volumes)
	if err != nil {
		return "", err
	}
	return call(ctx, c, "create container", func(ctx context.Context) (string, error) {
		other, isTaken, err := c.inspectContainerByExactName(ctx, r.Name)
		if err != nil || (isTaken && originalIDOfInspected(other) == asked.originalContainerID) {
			return "", err
		}
		id, err := c.createUnderTemporaryName(ctx, r, asked)
		if err == nil && isTaken {
			aside = r.Name + state.ReplacedContainerNameInfix + r.RestoreID
			err = c.stopAndRenameContainer(ctx, other, aside)
		}
		if err != nil {
			return "", err
		}
		return aside, c.api.ContainerRename(ctx, id, r.Name)
	})
}

// PrepareNetworksAndImage prepares the recreation of a container: it creates the container's networks, and pulls its image
// unless the image is loaded from a backup.
func (c *Client) PrepareNetworksAndImage(ctx context.Context, r ContainerRecreation, isImageLoaded bool) error {
	asked, err := r.toCreateRequest(r.Volumes)
	if err != nil {
		return err
	}
	return c.do(ctx, "prepare container", func(ctx context.Context) error {
		other, isTaken, err := c.inspectContainerByExactName(ctx, r.Name)
		if err != nil || (isTaken && originalIDOfInspected(other) == asked.originalContainerID) {
			return err
		}
		if err := c.ensureNetworks(ctx, r, asked.endpointsByNetworkName); err != nil || isImageLoaded {
			return err
		}
		_, err = c.ensureOriginalImage(ctx, r, asked.imageID)
		return err
	})
}

// inspectContainerByExactName inspects the container with exactly the given name. isTaken is false if there is none.
func (c *Client) inspectContainerByExactName(
	ctx context.Context, name string,
) (_ container.InspectResponse, isTaken bool, _ error) {
	other, err := c.api.ContainerInspect(ctx, name)
	if errdefs.IsNotFound(err) {
		return other, false, nil
	}
	// Docker also accepts the name as the prefix of another container's ID.
	return other, err == nil && other.Name == "/"+name, err
}

// stopAndRenameContainer stops a container, disables its restart policy and renames it to name. It refuses a container
// that Docker would remove when it stops.
func (c *Client) stopAndRenameContainer(ctx context.Context, other container.InspectResponse, name string) error {
	if other.HostConfig.AutoRemove {
		return errors.New("another container has its name, and would be removed if it were stopped")
	}
	if err := c.api.ContainerStop(ctx, other.ID, container.StopOptions{}); err != nil {
		return err
	}
	noRestart := container.UpdateConfig{RestartPolicy: container.RestartPolicy{Name: container.RestartPolicyDisabled}}
	if _, err := c.api.ContainerUpdate(ctx, other.ID, noRestart); err != nil {
		return err
	}
	return c.api.ContainerRename(ctx, other.ID, name)
}

// createUnderTemporaryName creates a container under a temporary name, together with the image, volumes and networks
// that it needs. It returns the container's ID.
func (c *Client) createUnderTemporaryName(
	ctx context.Context, r ContainerRecreation, asked containerCreateRequest,
) (id string, err error) {
	name := r.Name + state.UnfinishedContainerNameSuffix
	if err := c.api.ContainerRemove(ctx, name, container.RemoveOptions{}); err != nil && !errdefs.IsNotFound(err) {
		return "", err
	}
	if asked.config.Image, err = c.ensureOriginalImage(ctx, r, asked.imageID); err != nil {
		return "", err
	}
	// Each kind of image store has its own ID for the same image, so Compose's label has to be updated.
	if asked.config.Labels[composeImageIDLabel] == asked.imageID {
		found, err := c.api.ImageInspect(ctx, asked.config.Image)
		if err != nil {
			return "", err
		}
		asked.config.Labels[composeImageIDLabel] = found.ID
	}
	if err := c.replaceMissingVolumesFrom(ctx, asked); err != nil {
		return "", err
	}
	if err := c.ensureVolumes(ctx, r); err != nil {
		return "", err
	}
	if err := c.ensureNetworks(ctx, r, asked.endpointsByNetworkName); err != nil {
		return "", err
	}
	info, err := c.api.Info(ctx)
	if err != nil {
		return "", err
	}
	asked.resolveFormerNodeHostname(r.NodeHostname, info.Name)
	now, _ := time.Parse(time.RFC3339Nano, info.SystemTime)
	asked.config.Labels[state.ContainerOriginLabel] = fmt.Sprintf("%s@%d", asked.originalContainerID, now.Unix())
	first := &network.NetworkingConfig{} // Before API 1.44, Docker accepts only one network at creation.
	if e := asked.endpointsByNetworkName[asked.primaryNetworkName]; e != nil {
		first.EndpointsConfig = map[string]*network.EndpointSettings{asked.primaryNetworkName: e}
		if versions.LessThan(c.api.ClientVersion(), "1.44") {
			asked.config.MacAddress = e.MacAddress //nolint:staticcheck // these engines have no other place for it
			e.MacAddress = ""
		}
	}
	made, err := c.api.ContainerCreate(ctx, asked.config, asked.hostConfig, first, nil, name)
	for _, other := range slices.Sorted(maps.Keys(asked.endpointsByNetworkName)) {
		if err == nil && other != asked.primaryNetworkName {
			err = c.api.NetworkConnect(ctx, other, made.ID, asked.endpointsByNetworkName[other])
		}
	}
	return made.ID, err
}

// findOriginalOrSubstituteImage returns a local reference to exactly the image that the container ran, or else to the
// substitute that the user has tagged, or else "". id is the image's original ID. isTagTaken reports that the
// container's reference now resolves to a different image.
func (c *Client) findOriginalOrSubstituteImage(
	ctx context.Context, r ContainerRecreation, id string,
) (reference string, isTagTaken bool, err error) {
	// Images that differ only in their settings have the same layers, so layers count only if no image has the ID.
	exact, _ := c.api.ImageInspect(ctx, id)
	for _, reference := range []string{r.Image, state.TagForRestoredImage(r.Image), id} {
		found, err := c.api.ImageInspect(ctx, reference)
		if errdefs.IsNotFound(err) {
			continue
		}
		isAlike := slices.Equal(found.RootFS.Layers, r.ImageLayers)
		if len(r.ImageLayers) == 0 { // containerd's store shows no layers for an image that it has lost or can't save.
			isRecordedDigest := func(d string) bool { return slices.Contains(r.ImageDigests, d) }
			isAlike = len(r.ImageDigests) == 0 || slices.ContainsFunc(found.RepoDigests, isRecordedDigest)
		}
		isSame := found.ID == id || (exact.ID == "" && isAlike)
		if err != nil || isSame {
			return reference, isTagTaken, err
		}
		isTagTaken = true
	}
	if _, err := c.api.ImageInspect(ctx, substituteImageTag(id)); err == nil {
		return substituteImageTag(id), isTagTaken, nil
	}
	return "", isTagTaken, nil
}

// substituteImageTag returns the tag that a user can put on another image so that a restore uses it instead of the lost
// image id.
func substituteImageTag(id string) string { return "localhost/instead-of:" + state.ShortDigest(id) }

// ownRepositoryDigestIndex returns the index of the entry in ImageDigests that belongs to the repository of r.Image, or
// -1 if there is none.
func (r ContainerRecreation) ownRepositoryDigestIndex() int {
	prefix := state.ImageRepository(state.TagForRestoredImage(r.Image)) + "@"
	return slices.IndexFunc(r.ImageDigests, func(d string) bool { return strings.HasPrefix(d, prefix) })
}

// IsImageGone reports whether the image that a container ran is known to be missing from both the Docker daemon and the
// registry.
func (c *Client) IsImageGone(ctx context.Context, r ContainerRecreation) (bool, error) {
	asked, err := r.toCreateRequest(r.Volumes)
	if err != nil {
		return false, err
	}
	local, err := call(ctx, c, "inspect image", func(ctx context.Context) (string, error) {
		reference, _, err := c.findOriginalOrSubstituteImage(ctx, r, asked.imageID)
		return reference, err
	})
	if err != nil || local != "" {
		return false, err
	}
	at := r.ownRepositoryDigestIndex()
	if at < 0 || state.IsUnpullableImageReference(r.Image) {
		return true, nil
	}
	answer, err := c.LookUpImageInRegistry(ctx, r.ImageDigests[at], r.registryLogin(ctx))
	return answer.Has == state.Absent, err
}

var loginRefusedErrorPattern = regexp.MustCompile(`(?i)no basic auth|unauthorized|denied`)

// ensureOriginalImage returns a reference to exactly the image that the container ran, and pulls the image by digest if
// necessary. It never moves an existing tag.
func (c *Client) ensureOriginalImage(ctx context.Context, r ContainerRecreation, id string) (string, error) {
	local, isTagTaken, err := c.findOriginalOrSubstituteImage(ctx, r, id)
	if err != nil || local != "" {
		return local, err
	}
	tag := state.TagForRestoredImage(r.Image)
	at := r.ownRepositoryDigestIndex()
	err = errors.New("no registry is known to have it")
	if at >= 0 {
		err = c.pullImage(ctx, r.ImageDigests[at], r.registryLogin(ctx))
	}
	if err != nil && loginRefusedErrorPattern.MatchString(err.Error()) {
		err = fmt.Errorf("%w. If the image is private, run docker login on that host", err)
	}
	substitute := "To use another image instead, run on that host: docker tag IMAGE " + substituteImageTag(id)
	switch {
	case err != nil && isTagTaken:
		return "", fmt.Errorf("%s now refers to a different image, and the old one can't be pulled (%w). "+
			"If the backup holds it, add image.%s to -only. %s", r.Image, err, tag, substitute)
	case err != nil:
		return "", fmt.Errorf("the engine does not have its image %s, which can't be pulled: %w. %s", r.Image, err,
			substitute)
	case isTagTaken || state.IsImmutableImageReference(r.Image):
		return r.ImageDigests[at], nil
	}
	return r.Image, c.api.ImageTag(ctx, r.ImageDigests[at], tag)
}

func (c *Client) pullImage(ctx context.Context, reference, login string) error {
	messages, err := c.api.ImagePull(ctx, reference, image.PullOptions{RegistryAuth: login})
	if err != nil {
		return err
	}
	defer func() { _ = messages.Close() }()
	return parsePullError(messages)
}

// parsePullError reads Docker's response to an image pull, and returns the error in it, if any. Docker answers with
// status 200 before it knows the outcome.
func parsePullError(messages io.Reader) error {
	for in := json.NewDecoder(messages); in.More(); {
		var m struct{ ErrorDetail struct{ Message string } }
		if err := in.Decode(&m); err != nil {
			return err
		}
		if m.ErrorDetail.Message != "" {
			return errors.New(m.ErrorDetail.Message)
		}
	}
	return nil
}

// ensureVolumes creates the container's volumes that do not exist yet. Left to itself, Docker would create them without
// their driver, options and labels.
func (c *Client) ensureVolumes(ctx context.Context, r ContainerRecreation) error {
	for _, v := range r.Definition.Volumes {
		if r.Volumes[v.Name] != "" {
			continue
		}
		_, err := c.api.VolumeInspect(ctx, v.Name)
		if errdefs.IsNotFound(err) {
			_, err = c.api.VolumeCreate(ctx, volume.CreateOptions{
				Name: v.Name, Driver: v.Driver, DriverOpts: v.Options, Labels: v.Labels,
			})
		}
		if err != nil {
			return fmt.Errorf("its volume %s can't be created: %w", v.Name, redactVolumeOptions(err, v.Options))
		}
	}
	return nil
}
