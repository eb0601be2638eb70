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

// ReplaceUserPlacementConstraints replaces the user's own placement constraints of a service. It keeps the constraints
// that requeen has added.
func (c *Client) ReplaceUserPlacementConstraints(ctx context.Context, name string, constraints []string) error {
	return c.rescale(ctx, "place a service", name, func(spec *swarm.ServiceSpec) error {
		was := placedBy(spec)
		own := state.OwnConstraints(was)
		switch {
		case slices.Equal(own, constraints):
			return errUnchanged
		case spec.TaskTemplate.Placement == nil: // Adding a placement can crash the managers, as homeOf explains.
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

// PrepareMovedServiceForOldNode prepares a service that a move has stopped to run on its old node again. It restores
// the service's image reference if a restore has changed it. It also mounts the service's former anonymous volumes by
// name, because a new task would get empty ones.
func (c *Client) PrepareMovedServiceForOldNode(ctx context.Context, was state.MovedService) error {
	return c.rescale(ctx, "reset a service", was.Name, func(spec *swarm.ServiceSpec) error {
		task := spec.TaskTemplate.ContainerSpec
		if task == nil || !resting(spec) {
			return errUnchanged
		}
		isChanged := false
		hasLostPin := state.IsImmutableImageReference(was.Image) && task.Image == state.TagForRestoredImage(was.Image)
		if state.IsExactImageFormOfTag(task.Image, was.Image) || hasLostPin {
			task.Image = was.Image
			isChanged = true
		}
		for target, volume := range was.Anonymous {
			if replaceMountWithVolume(task, volume, target) {
				isChanged = true
			}
		}
		if !isChanged {
			return errUnchanged
		}
		return nil
	})
}

// forEachExistingContainer inspects the listed containers, and calls f for each one that exists on this Docker daemon.
// It joins the errors. what describes the action in logs and errors.
func (c *Client) forEachExistingContainer(
	ctx context.Context, what string, list []state.MovedContainer,
	f func(*state.MovedContainer, container.InspectResponse) error,
) error {
	wanted := lists.Map(list, func(m state.MovedContainer) string { return m.Name })
	found, names, err := c.inspectExistingContainers(ctx, wanted)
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

// FillInRestartPolicies stores each container's current restart policy in its element of list.
func (c *Client) FillInRestartPolicies(ctx context.Context, list []state.MovedContainer) error {
	read := func(m *state.MovedContainer, one container.InspectResponse) error {
		m.Restart = string(one.HostConfig.RestartPolicy.Name)
		m.Retries = one.HostConfig.RestartPolicy.MaximumRetryCount
		return nil
	}
	return c.forEachExistingContainer(ctx, "inspect containers", list, read)
}

// RestoreOrDisableRestartPolicies gives the containers the restart policies that list records if mayRestart is true, and disables
// their restarts otherwise.
func (c *Client) RestoreOrDisableRestartPolicies(ctx context.Context, list []state.MovedContainer, mayRestart bool) error {
	update := func(m *state.MovedContainer, one container.InspectResponse) error {
		policy := container.RestartPolicy{Name: container.RestartPolicyDisabled}
		if mayRestart && m.Restart != "" {
			policy = container.RestartPolicy{Name: container.RestartPolicyMode(m.Restart), MaximumRetryCount: m.Retries}
		}
		if has := one.HostConfig.RestartPolicy; has == policy || (has.IsNone() && policy.IsNone()) {
			return nil
		}
		_, err := c.api.ContainerUpdate(ctx, one.ID, container.UpdateConfig{RestartPolicy: policy})
		return err
	}
	return c.forEachExistingContainer(ctx, "change the restart policy", list, update)
}

// RemoveRestoredContainers stops and removes the listed containers that a restore has created, and leaves the others alone. It
// keeps their volumes.
func (c *Client) RemoveRestoredContainers(ctx context.Context, list []state.MovedContainer) error {
	remove := func(_ *state.MovedContainer, one container.InspectResponse) error {
		if one.Config.Labels[state.ContainerOriginLabel] == "" {
			return nil
		}
		if err := c.api.ContainerStop(ctx, one.ID, container.StopOptions{}); err != nil {
			return err
		}
		return c.api.ContainerRemove(ctx, one.ID, container.RemoveOptions{})
	}
	return c.forEachExistingContainer(ctx, "remove containers", list, remove)
}

// StopAndRenameContainers stops the containers, disables their restarts and renames them with the suffix id, as a restore
// does with the containers that it replaces.
func (c *Client) StopAndRenameContainers(ctx context.Context, list []state.MovedContainer, id string) error {
	rename := func(m *state.MovedContainer, one container.InspectResponse) error {
		return c.stopAndRenameContainer(ctx, one, m.Name+state.ReplacedContainerNameInfix+id)
	}
	return c.forEachExistingContainer(ctx, "rename containers", list, rename)
}
