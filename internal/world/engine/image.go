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

// Image is an image that an engine has.
type Image struct {
	ID       string // "" where the engine does not have it
	Platform string // such as linux/amd64
	Bytes    int64  // of its layers
}

// Image inspects the image that a reference or an ID resolves to on this engine.
func (c *Client) Image(ctx context.Context, reference string) (Image, error) {
	return call(ctx, c, "inspect image", func(ctx context.Context) (Image, error) {
		found, err := c.api.ImageInspect(ctx, reference)
		if errdefs.IsNotFound(err) {
			return Image{}, nil
		}
		return Image{ID: found.ID, Platform: path.Join(found.Os, found.Architecture, found.Variant), Bytes: found.Size}, err
	})
}

// ImageStore returns state.StoreClassic or state.StoreContainerd.
func (c *Client) ImageStore(ctx context.Context) (string, error) {
	info, err := c.Info(ctx)
	if info.ContainerdImages {
		return state.StoreContainerd, err
	}
	return state.StoreClassic, err
}

// SaveImage returns the archive that docker save writes of images' IDs, with each shared layer once. It holds no
// tag, so loading it moves none. It can be read for as long as ctx lasts.
func (c *Client) SaveImage(ctx context.Context, ids ...string) (io.ReadCloser, error) {
	return call(ctx, c, "save image", func(ctx context.Context) (io.ReadCloser, error) {
		return c.api.ImageSave(ctx, ids)
	})
}

// LoadImage loads an archive of SaveImage and returns the image's ID on this engine. That is another
// one where the archive comes from the other kind of image store.
func (c *Client) LoadImage(ctx context.Context, archive io.Reader) (string, error) {
	return call(ctx, c, "load image", func(ctx context.Context) (string, error) {
		answer, err := c.api.ImageLoad(ctx, archive, client.ImageLoadWithQuiet(true))
		if err != nil {
			return "", err
		}
		defer func() { _ = answer.Body.Close() }()
		return loadedImage(answer.Body)
	})
}

// loadedImage reads the messages of a load. The engine answers with status 200 before it knows the
// outcome, and the containerd store reports a failure to unpack as ordinary output.
func loadedImage(messages io.Reader) (id string, err error) {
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

// TagImage gives an image a tag, which another image loses.
func (c *Client) TagImage(ctx context.Context, id, tag string) error {
	return c.do(ctx, "tag image", func(ctx context.Context) error {
		return c.api.ImageTag(ctx, id, tag)
	})
}

// PullMissing pulls an image unless the engine has one under that reference, so it moves no tag.
func (c *Client) PullMissing(ctx context.Context, reference, login string) error {
	return c.do(ctx, "pull image", func(ctx context.Context) error {
		if _, err := c.api.ImageInspect(ctx, reference); !errdefs.IsNotFound(err) {
			return err
		}
		return c.pull(ctx, reference, login)
	})
}

// notInRegistry matches what engines pass on of a registry that lacks an image. Their status codes differ by version.
var notInRegistry = regexp.MustCompile(`(?i)(manifest|name)[ _]unknown|unknown (tag|manifest)`)

// AskRegistry has the engine ask an image's registry for its digest. A refused login is an error: the image may exist.
func (c *Client) AskRegistry(ctx context.Context, reference, login string) (state.RegistryAnswer, error) {
	return call(ctx, c, "ask registry", func(ctx context.Context) (state.RegistryAnswer, error) {
		found, err := c.api.DistributionInspect(ctx, reference, login)
		if err != nil && notInRegistry.MatchString(err.Error()) {
			return state.RegistryAnswer{Has: state.Absent}, nil
		}
		return state.RegistryAnswer{Has: state.Present, Digest: string(found.Descriptor.Digest)}, err
	})
}

// RemoveUnnamedImage removes an image with the layers that no other one has. It refuses one with a tag or a container.
func (c *Client) RemoveUnnamedImage(ctx context.Context, id string) error {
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
