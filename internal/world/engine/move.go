package engine

import (
	"context"
	"errors"
	"slices"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// PlaceService gives a service other constraints of its owner. Those that requeen has added stay.
func (c *Client) PlaceService(ctx context.Context, name string, constraints []string) error {
	return c.rescale(ctx, "place a service", name, func(spec *swarm.ServiceSpec) error {
		was := placedBy(spec)
		own := state.OwnConstraints(was)
		switch {
		case slices.Equal(own, constraints):
			return errUnchanged
		case spec.TaskTemplate.Placement == nil: // see homeOf
			return errors.New(name + " has no placement in its spec, and can't be given one safely")
		}
		added := slices.Clone(was)
		for _, constraint := range own {
			at := slices.Index(added, constraint)
			added = slices.Delete(added, at, at+1)
		}
		spec.TaskTemplate.Placement.Constraints = slices.Concat(constraints, added)
		return nil
	})
}

// ResetService readies a service that a move has stopped for its old node. It gets its image back, where a restore has
// given it another reference. It mounts its former anonymous volumes by their names, since a new task would get empty ones.
func (c *Client) ResetService(ctx context.Context, was state.MovedService) error {
	return c.rescale(ctx, "reset a service", was.Name, func(spec *swarm.ServiceSpec) error {
		task, err := spec.TaskTemplate.ContainerSpec, errUnchanged
		if task == nil || !resting(spec) {
			return err
		}
		if state.IsPinOf(task.Image, was.Image) || state.IsPinned(was.Image) && task.Image == state.LocalTag(was.Image) {
			task.Image, err = was.Image, nil
		}
		for target, volume := range was.Anonymous {
			if mountVolume(task, volume, target) {
				err = nil
			}
		}
		return err
	})
}

// eachContainer calls f for those of the containers that the engine has.
func (c *Client) eachContainer(ctx context.Context, what string, list []state.MovedContainer, f func(*state.MovedContainer, container.InspectResponse) error) error {
	found, names, err := c.inspectEach(ctx, lists.Map(list, func(m state.MovedContainer) string { return m.Name }))
	if err != nil {
		return err
	}
	return c.do(ctx, what, func(context.Context) (err error) {
		for i := range list {
			if at := slices.Index(names, list[i].Name); at >= 0 {
				err = errors.Join(err, f(&list[i], found[at]))
			}
		}
		return err
	})
}

// ReadRestartPolicies fills in the restart policies of the containers.
func (c *Client) ReadRestartPolicies(ctx context.Context, list []state.MovedContainer) error {
	return c.eachContainer(ctx, "inspect containers", list, func(m *state.MovedContainer, one container.InspectResponse) error {
		m.Restart, m.Retries = string(one.HostConfig.RestartPolicy.Name), one.HostConfig.RestartPolicy.MaximumRetryCount
		return nil
	})
}

// SetRestartPolicies gives the containers their recorded restart policies, or none.
func (c *Client) SetRestartPolicies(ctx context.Context, list []state.MovedContainer, mayRestart bool) error {
	return c.eachContainer(ctx, "change the restart policy", list, func(m *state.MovedContainer, one container.InspectResponse) error {
		policy := container.RestartPolicy{Name: container.RestartPolicyDisabled}
		if mayRestart && m.Restart != "" {
			policy = container.RestartPolicy{Name: container.RestartPolicyMode(m.Restart), MaximumRetryCount: m.Retries}
		}
		if has := one.HostConfig.RestartPolicy; has == policy || has.IsNone() && policy.IsNone() {
			return nil
		}
		_, err := c.api.ContainerUpdate(ctx, one.ID, container.UpdateConfig{RestartPolicy: policy})
		return err
	})
}

// RemoveRestored stops and removes those of the containers that a restore has made. Their volumes stay.
func (c *Client) RemoveRestored(ctx context.Context, list []state.MovedContainer) error {
	return c.eachContainer(ctx, "remove containers", list, func(_ *state.MovedContainer, one container.InspectResponse) error {
		if one.Config.Labels[state.OriginLabel] == "" {
			return nil
		}
		if err := c.api.ContainerStop(ctx, one.ID, container.StopOptions{}); err != nil {
			return err
		}
		return c.api.ContainerRemove(ctx, one.ID, container.RemoveOptions{})
	})
}

// SetContainersAside keeps containers as a restore keeps those that it replaces.
func (c *Client) SetContainersAside(ctx context.Context, list []state.MovedContainer, id string) error {
	return c.eachContainer(ctx, "rename containers", list, func(m *state.MovedContainer, one container.InspectResponse) error {
		return c.setAside(ctx, one, m.Name+state.AsideInfix+id)
	})
}
