package effects

import (
	"context"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/engine"
)

var _ ports.Applications = (*World)(nil)

// AdaptService changes a service through a manager.
func (w *World) AdaptService(ctx context.Context, a ports.Adaptation) (changes []string, err error) {
	err = w.tells(ctx, a.Shape, func(ctx context.Context, c *engine.Client) (err error) {
		changes, err = c.AdaptService(ctx, a.Service, engine.Adaptation{Successors: a.Successors, FormerImage: a.FormerImage, Image: a.Image, Dropped: a.Dropped, Volumes: a.Volumes, Stop: a.Stop})
		return err
	})
	return changes, noService(a.Shape, err)
}
