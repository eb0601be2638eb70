package engine

import (
	"context"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/state"
)

// AdaptService points a service's placement constraints to the successors of lost nodes, and gives it image
// if it has formerImage. changes are what its owner would see of that.
func (c *Client) AdaptService(ctx context.Context, name string, successors []state.Succession, formerImage, image string) (changes []string, err error) {
	err = c.rescale(ctx, "adapt a service", name, func(spec *swarm.ServiceSpec) error {
		changes = nil
		was := placedBy(spec)
		next := state.WithSuccessors(was, successors)
		for _, constraint := range state.OwnConstraints(next) {
			if !slices.Contains(was, constraint) {
				changes = append(changes, "the constraint "+constraint)
			}
		}
		container := spec.TaskTemplate.ContainerSpec
		if image != "" && container != nil && container.Image == formerImage {
			container.Image, changes = image, append(changes, "the image "+image)
		} else if slices.Equal(was, next) {
			return errUnchanged
		}
		if len(next) > 0 {
			spec.TaskTemplate.Placement.Constraints = next
		}
		return nil
	})
	return changes, err
}
