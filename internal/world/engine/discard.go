package engine

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"path"

	"github.com/docker/docker/api/types/container"
)

// ReplaceDirectoryWithEmptyFile frees the disk space of a directory in a container, even a stopped one. Docker's API
// can't remove a directory, so the directory is replaced with an empty file that belongs to owner (UID:GID).
func (c *Client) ReplaceDirectoryWithEmptyFile(ctx context.Context, id, dir, owner string) error {
	header := tar.Header{Name: path.Base(dir), Mode: 0o600}
	if _, err := fmt.Sscanf(owner, "%d:%d", &header.Uid, &header.Gid); err != nil {
		return fmt.Errorf("the owner %q: %w", owner, err)
	}
	var archive bytes.Buffer
	out := tar.NewWriter(&archive)
	if err := cmp.Or(out.WriteHeader(&header), out.Close()); err != nil {
		return err
	}
	return c.do(ctx, "discard a directory of a container", func(ctx context.Context) error {
		options := container.CopyToContainerOptions{AllowOverwriteDirWithFile: true}
		return c.api.CopyToContainer(ctx, id, path.Dir(dir), &archive, options)
	})
}
