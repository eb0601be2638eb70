package engine

import (
	"cmp"
	"context"
	"fmt"

	"github.com/containerd/errdefs"
)

// RecreatePrunedContainer creates a container again that was removed from this Docker daemon. It fails if one of the container's
// volumes was removed too, because the container would start on an empty volume.
func (c *Client) RecreatePrunedContainer(ctx context.Context, r ContainerRecreation) error {
	asked, err := r.toCreateRequest(r.Volumes)
	if err != nil {
		return err
	}
	r.Image = cmp.Or(r.Image, asked.config.Image)
	err = c.do(ctx, "inspect volumes", func(ctx context.Context) error {
		for _, v := range r.Definition.Volumes {
			name := cmp.Or(r.Volumes[v.Name], v.Name)
			if _, err := c.api.VolumeInspect(ctx, name); errdefs.IsNotFound(err) {
				return fmt.Errorf("its volume %s was removed too", name)
			} else if err != nil {
				return err
			}
		}
		return nil
	})
	if err == nil {
		_, err = c.RecreateContainer(ctx, r)
	}
	return err
}
