package engine

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"path"
	"regexp"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/client"

	"github.com/requeen/requeen/internal/state"
)

// Image describes an image in a Docker daemon's image store.
type Image struct {
	ID       string // ID is "" if the daemon does not have the image.
	Platform string // Platform has a form such as "linux/amd64".
	Bytes    int64  // Bytes is the total size of the image's layers.
}

// InspectImage inspects the image to which a reference or ID resolves on this Docker daemon. It returns the zero Image if
// there is none.
func (c *Client) InspectImage(ctx context.Context, reference string) (Image, error) {
	return call(ctx, c, "inspect image", func(ctx context.Context) (Image, error) {
		found, err := c.api.ImageInspect(ctx, reference)
		if errdefs.IsNotFound(err) {
			return Image{}, nil
		}
		platform := path.Join(found.Os, found.Architecture, found.Variant)
		return Image{ID: found.ID, Platform: platform, Bytes: found.Size}, err
	})
}

// SaveImage returns the `docker save` archive of the images with the given IDs, which contains each shared layer once.
// The archive has no tags, so loading it moves no tag. It can be read until ctx is done.
func (c *Client) SaveImage(ctx context.Context, ids ...string) (io.ReadCloser, error) {
	return call(ctx, c, "save image", func(ctx context.Context) (io.ReadCloser, error) {
		return c.api.ImageSave(ctx, ids)
	})
}

// LoadImage loads an archive from SaveImage, and returns the image's ID on this Docker daemon. The ID differs from the
// original one if the archive comes from the other kind of image store.
func (c *Client) LoadImage(ctx context.Context, archive io.Reader) (string, error) {
	return call(ctx, c, "load image", func(ctx context.Context) (string, error) {
		answer, err := c.api.ImageLoad(ctx, archive, client.ImageLoadWithQuiet(true))
		if err != nil {
			return "", err
		}
		defer func() { _ = answer.Body.Close() }()
		return parseLoadedImageID(answer.Body)
	})
}

// parseLoadedImageID reads Docker's response to an image load, and returns the ID of the first loaded image. Docker
// answers with status 200 before it knows the outcome, and the containerd store reports a failure to unpack as ordinary
// output, so errors must be found in the messages.
func parseLoadedImageID(messages io.Reader) (id string, err error) {
	for in := json.NewDecoder(messages); ; {
		var m struct {
			Stream      string
			Error       string
			ErrorDetail struct{ Message string }
		}
		switch err := in.Decode(&m); {
		case err == io.EOF && id == "":
			return "", errors.New("the engine reported no image as loaded")
		case err == io.EOF:
			return id, nil
		case err != nil:
			return "", err
		case m.ErrorDetail.Message != "":
			return "", errors.New(m.ErrorDetail.Message)
		case m.Error != "":
			return "", errors.New(m.Error)
		case strings.HasPrefix(m.Stream, "Error"):
			return "", errors.New(m.Stream)
		}
		if loaded, ok := strings.CutPrefix(m.Stream, "Loaded image ID: "); ok && id == "" {
			id = strings.TrimSpace(loaded)
		}
	}
}

// TagImage tags an image. If another image has the tag, the tag moves.
func (c *Client) TagImage(ctx context.Context, id, tag string) error {
	return c.do(ctx, "tag image", func(ctx context.Context) error {
		return c.api.ImageTag(ctx, id, tag)
	})
}

// PullImageIfMissing pulls an image unless the Docker daemon already has one under that reference, so it never moves a tag.
// login is the encoded registry authentication, or "".
func (c *Client) PullImageIfMissing(ctx context.Context, reference, login string) error {
	return c.do(ctx, "pull image", func(ctx context.Context) error {
		if _, err := c.api.ImageInspect(ctx, reference); !errdefs.IsNotFound(err) {
			return err
		}
		return c.pullImage(ctx, reference, login)
	})
}

// notInRegistryErrorPattern matches the errors that Docker passes on from a registry that lacks an image. The text is
// matched because the status codes differ between Docker versions.
var notInRegistryErrorPattern = regexp.MustCompile(`(?i)(manifest|name)[ _]unknown|unknown (tag|manifest)`)

// LookUpImageInRegistry makes Docker ask an image's registry whether it has the image, and for its digest. A refused login is
// returned as an error, because the image may still exist.
func (c *Client) LookUpImageInRegistry(ctx context.Context, reference, login string) (state.RegistryAnswer, error) {
	return call(ctx, c, "ask registry", func(ctx context.Context) (state.RegistryAnswer, error) {
		found, err := c.api.DistributionInspect(ctx, reference, login)
		if err != nil && notInRegistryErrorPattern.MatchString(err.Error()) {
			return state.RegistryAnswer{Has: state.Absent}, nil
		}
		return state.RegistryAnswer{Has: state.Present, Digest: string(found.Descriptor.Digest)}, err
	})
}

// RemoveUntaggedImage removes an untagged image and the layers that no other image uses. It fails if the image has a tag
// or a container uses it.
func (c *Client) RemoveUntaggedImage(ctx context.Context, id string) error {
	return c.do(ctx, "remove image", func(ctx context.Context) error {
		found, err := c.api.ImageInspect(ctx, id)
		switch {
		case errdefs.IsNotFound(err):
			return nil
		case len(found.RepoTags) > 0:
			return errors.New("it has the tag " + found.RepoTags[0])
		case err == nil:
			_, err = c.api.ImageRemove(ctx, id, image.RemoveOptions{})
		}
		return err
	})
}
