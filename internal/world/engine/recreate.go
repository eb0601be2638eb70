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

// Recreation is a container that is to be made again.
type Recreation struct {
	Definition
	Name, Image string
	RestoreID   string
	Volumes     map[string]string // the new names of anonymous volumes
	// Hostname replaces the one that its engine would choose. NodeHostname is that of its former host.
	Hostname, NodeHostname string
	// NodeNetworks are the local networks that the backup has of its node. No other network gets their subnets.
	NodeNetworks []network.Summary
	// Login returns the host's login for the registry of an image. It may be nil.
	Login func(ctx context.Context, reference string) string `json:"-"`
}

func (r Recreation) login(ctx context.Context) string {
	if r.Login == nil {
		return ""
	}
	return r.Login(ctx, r.Image)
}

// Recreate makes a container unless the engine has it, and does not start it. Another one of its name is stopped, and
// stays under the name that is returned. A call that was interrupted can be repeated.
func (c *Client) Recreate(ctx context.Context, r Recreation) (aside string, err error) {
	asked, err := r.request()
	if err != nil {
		return "", err
	}
	return call(ctx, c, "make container", func(ctx context.Context) (string, error) {
		other, isTaken, err := c.namesake(ctx, r.Name)
		if err != nil || isTaken && inspectedOrigin(other) == asked.origin {
			return "", err
		}
		id, err := c.createUnfinished(ctx, r, asked)
		if err == nil && isTaken {
			aside = r.Name + state.AsideInfix + r.RestoreID
			err = c.setAside(ctx, other, aside)
		}
		if err != nil {
			return "", err
		}
		return aside, c.api.ContainerRename(ctx, id, r.Name)
	})
}

// StageContainer makes the networks that Recreate needs, and pulls the image unless that is loaded from a backup.
func (c *Client) StageContainer(ctx context.Context, r Recreation, isImageLoaded bool) error {
	asked, err := r.creation(r.Volumes)
	if err != nil {
		return err
	}
	return c.do(ctx, "prepare container", func(ctx context.Context) error {
		other, isTaken, err := c.namesake(ctx, r.Name)
		if err != nil || isTaken && inspectedOrigin(other) == asked.origin {
			return err
		}
		if err := c.ensureNetworks(ctx, r, asked.endpoints); err != nil || isImageLoaded {
			return err
		}
		_, err = c.imageFor(ctx, r, asked.imageID)
		return err
	})
}

// namesake returns the container that has a name.
func (c *Client) namesake(ctx context.Context, name string) (_ container.InspectResponse, isTaken bool, _ error) {
	other, err := c.api.ContainerInspect(ctx, name)
	if errdefs.IsNotFound(err) {
		return other, false, nil
	}
	return other, err == nil && other.Name == "/"+name, err // a name may also be the beginning of an ID
}

func (c *Client) setAside(ctx context.Context, other container.InspectResponse, name string) error {
	if other.HostConfig.AutoRemove {
		return errors.New("another container has its name, and would be removed if it were stopped")
	}
	if err := c.api.ContainerStop(ctx, other.ID, container.StopOptions{}); err != nil {
		return err
	}
	if _, err := c.api.ContainerUpdate(ctx, other.ID, container.UpdateConfig{RestartPolicy: container.RestartPolicy{Name: container.RestartPolicyDisabled}}); err != nil {
		return err
	}
	return c.api.ContainerRename(ctx, other.ID, name)
}

// createUnfinished makes the container with all that it refers to, under a name of its own.
func (c *Client) createUnfinished(ctx context.Context, r Recreation, asked creation) (id string, err error) {
	name := r.Name + state.UnfinishedEnding
	if err := c.api.ContainerRemove(ctx, name, container.RemoveOptions{}); err != nil && !errdefs.IsNotFound(err) {
		return "", err
	}
	if asked.config.Image, err = c.imageFor(ctx, r, asked.imageID); err != nil {
		return "", err
	}
	if asked.config.Labels[composeImage] == asked.imageID { // each image store has an ID of its own for the same image
		found, err := c.api.ImageInspect(ctx, asked.config.Image)
		if err != nil {
			return "", err
		}
		asked.config.Labels[composeImage] = found.ID
	}
	if err := c.replaceGoneOwners(ctx, asked); err != nil {
		return "", err
	}
	if err := c.ensureVolumes(ctx, r); err != nil {
		return "", err
	}
	if err := c.ensureNetworks(ctx, r, asked.endpoints); err != nil {
		return "", err
	}
	info, err := c.api.Info(ctx)
	if err != nil {
		return "", err
	}
	now, _ := time.Parse(time.RFC3339Nano, info.SystemTime)
	asked.config.Labels[state.OriginLabel] = fmt.Sprintf("%s@%d", asked.origin, now.Unix())
	first := &network.NetworkingConfig{} // before API 1.44 an engine takes only one
	if e := asked.endpoints[asked.first]; e != nil {
		if first.EndpointsConfig = map[string]*network.EndpointSettings{asked.first: e}; versions.LessThan(c.api.ClientVersion(), "1.44") {
			asked.config.MacAddress, e.MacAddress = e.MacAddress, "" //nolint:staticcheck // these engines have no other place for it
		}
	}
	made, err := c.api.ContainerCreate(ctx, asked.config, asked.host, first, nil, name)
	for _, other := range slices.Sorted(maps.Keys(asked.endpoints)) {
		if err == nil && other != asked.first {
			err = c.api.NetworkConnect(ctx, other, made.ID, asked.endpoints[other])
		}
	}
	return made.ID, err
}

// localImage returns the engine's reference to the very image that the container ran, else to its substitute, else "".
func (c *Client) localImage(ctx context.Context, r Recreation, id string) (reference string, isTagTaken bool, err error) {
	// Images that differ only in settings have the same layers, so those decide only where the engine lacks the ID.
	exact, _ := c.api.ImageInspect(ctx, id)
	for _, reference := range []string{r.Image, state.LocalTag(r.Image), id} {
		found, err := c.api.ImageInspect(ctx, reference)
		if errdefs.IsNotFound(err) {
			continue
		}
		isAlike := slices.Equal(found.RootFS.Layers, r.ImageLayers)
		if len(r.ImageLayers) == 0 { // containerd's store shows no layers of an image that it has lost, or can't save
			isAlike = len(r.ImageDigests) == 0 || slices.ContainsFunc(found.RepoDigests, func(d string) bool { return slices.Contains(r.ImageDigests, d) })
		}
		if isSame := found.ID == id || exact.ID == "" && isAlike; err != nil || isSame {
			return reference, isTagTaken, err
		}
		isTagTaken = true
	}
	if _, err := c.api.ImageInspect(ctx, substituteTag(id)); err == nil {
		return substituteTag(id), isTagTaken, nil
	}
	return "", isTagTaken, nil
}

// substituteTag returns the tag by which a person chooses another image in place of a lost one.
func substituteTag(id string) string { return "localhost/instead-of:" + state.ShortDigest(id) }

// digestIndex returns which of ImageDigests is in the image's own repository, or -1.
func (r Recreation) digestIndex() int {
	prefix := state.ImageRepository(state.LocalTag(r.Image)) + "@"
	return slices.IndexFunc(r.ImageDigests, func(d string) bool { return strings.HasPrefix(d, prefix) })
}

// IsImageGone reports whether both the engine and the registry are known to lack the image that a container ran.
func (c *Client) IsImageGone(ctx context.Context, r Recreation) (bool, error) {
	asked, err := r.creation(r.Volumes)
	if err != nil {
		return false, err
	}
	local, err := call(ctx, c, "inspect image", func(ctx context.Context) (string, error) {
		reference, _, err := c.localImage(ctx, r, asked.imageID)
		return reference, err
	})
	if err != nil || local != "" {
		return false, err
	}
	at := r.digestIndex()
	if at < 0 || state.IsLocalImage(r.Image) {
		return true, nil
	}
	answer, err := c.AskRegistry(ctx, r.ImageDigests[at], r.login(ctx))
	return answer.Has == state.Absent, err
}

var loginRefused = regexp.MustCompile(`(?i)no basic auth|unauthorized|denied`)

// imageFor returns a reference to the very image that the container ran, and pulls that if need be. It moves no tag.
func (c *Client) imageFor(ctx context.Context, r Recreation, id string) (string, error) {
	local, isTagTaken, err := c.localImage(ctx, r, id)
	if err != nil || local != "" {
		return local, err
	}
	tag, at := state.LocalTag(r.Image), r.digestIndex()
	err = errors.New("no registry is known to have it")
	if at >= 0 {
		err = c.pull(ctx, r.ImageDigests[at], r.login(ctx))
	}
	if err != nil && loginRefused.MatchString(err.Error()) {
		err = fmt.Errorf("%w. If the image is private, run docker login on that host", err)
	}
	substitute := "To use another image instead, run on that host: docker tag IMAGE " + substituteTag(id)
	switch {
	case err != nil && isTagTaken:
		return "", fmt.Errorf("%s is another image now, and the old one can't be pulled (%w). If the backup holds it, add image.%s to -only. %s", r.Image, err, tag, substitute)
	case err != nil:
		return "", fmt.Errorf("the engine lacks its image %s, which can't be pulled: %w. %s", r.Image, err, substitute)
	case isTagTaken || state.IsPinned(r.Image):
		return r.ImageDigests[at], nil
	}
	return r.Image, c.api.ImageTag(ctx, r.ImageDigests[at], tag)
}

func (c *Client) pull(ctx context.Context, reference, login string) error {
	messages, err := c.api.ImagePull(ctx, reference, image.PullOptions{RegistryAuth: login})
	if err != nil {
		return err
	}
	defer func() { _ = messages.Close() }()
	return pullFailure(messages)
}

// pullFailure reads the messages of a pull. The engine answers with status 200 before it knows the outcome.
func pullFailure(messages io.Reader) error {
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

// ensureVolumes makes the volumes that no restore has made. The engine would make them without their driver and labels.
func (c *Client) ensureVolumes(ctx context.Context, r Recreation) error {
	for _, v := range r.Definition.Volumes {
		if r.Volumes[v.Name] != "" {
			continue
		}
		_, err := c.api.VolumeInspect(ctx, v.Name)
		if errdefs.IsNotFound(err) {
			_, err = c.api.VolumeCreate(ctx, volume.CreateOptions{Name: v.Name, Driver: v.Driver, DriverOpts: v.Options, Labels: v.Labels})
		}
		if err != nil {
			return fmt.Errorf("its volume %s can't be made: %w", v.Name, withoutOptions(err, v.Options))
		}
	}
	return nil
}
