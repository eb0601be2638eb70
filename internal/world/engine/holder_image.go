package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"

	"github.com/requeen/requeen/internal/state"
)

const (
	// imageHeldFor is how long the holder of an image lives where nobody removes it.
	imageHeldFor = 7 * 24 * time.Hour
	holdsImageOf = "image of " // and the service's name, as the value of state.HolderLabel
)

func imageHolderName(service string) string { return "requeen-holder-image-" + service }

// HoldImages starts a holder for each of the services that has a container on this engine, from the image of its
// newest one. A holder that an earlier run left stays where the service has no container any more. sleep returns
// the host's program of that name.
func (c *Client) HoldImages(ctx context.Context, services []string, sleep func() (state.Program, error)) error {
	list, err := callWith(ctx, c, "list containers", c.api.ContainerList, container.ListOptions{All: true, Filters: filters.NewArgs(filters.Arg("label", labelServiceName))})
	if err != nil {
		return err
	}
	slices.SortFunc(list, func(a, b container.Summary) int { return cmp.Compare(b.Created, a.Created) })
	var failed []error
	for _, service := range services {
		at := slices.IndexFunc(list, func(s container.Summary) bool { return s.Labels[labelServiceName] == service })
		if at < 0 {
			continue
		}
		program, err := sleep()
		if err != nil {
			return err
		}
		failed = append(failed, c.do(ctx, "hold the image of "+service, func(ctx context.Context) error { return c.holdImage(ctx, service, list[at], program) }))
	}
	return errors.Join(failed...)
}

func (c *Client) holdImage(ctx context.Context, service string, task container.Summary, sleep state.Program) error {
	name := imageHolderName(service)
	if err := c.removeHolder(ctx, name); err != nil {
		return err
	}
	// Of an image's tags the containerd store keeps those that containers were made with.
	reference := task.ImageID
	if found, err := c.api.ImageInspect(ctx, task.Image); err == nil && found.ID == task.ImageID {
		reference = task.Image
	}
	config, host := holderSpec(holdsImageOf+service, reference, sleep, strconv.Itoa(int(imageHeldFor.Seconds())))
	made, err := c.api.ContainerCreate(ctx, config, host, nil, nil, name)
	if err != nil {
		return err
	}
	if err := c.api.ContainerStart(ctx, made.ID, container.StartOptions{}); err != nil {
		return errors.Join(err, c.removeHolder(ctx, name))
	}
	if found, err := c.api.ContainerInspect(ctx, made.ID); err != nil || !found.State.Running {
		return fmt.Errorf("the container %s has ended at once", name)
	}
	return nil
}

// HeldImages returns the services that have a holder on this engine.
func (c *Client) HeldImages(ctx context.Context) ([]string, error) {
	list, err := callWith(ctx, c, "list containers", c.api.ContainerList, container.ListOptions{All: true, Filters: filters.NewArgs(filters.Arg("label", state.HolderLabel))})
	var services []string
	for _, s := range list {
		if service, is := strings.CutPrefix(s.Labels[state.HolderLabel], holdsImageOf); is {
			services = append(services, service)
		}
	}
	return services, err
}

// ReleaseImages removes the holders of the services.
func (c *Client) ReleaseImages(ctx context.Context, services []string) error {
	var failed []error
	for _, service := range services {
		failed = append(failed, c.do(ctx, "release the image of "+service, func(ctx context.Context) error { return c.removeHolder(ctx, imageHolderName(service)) }))
	}
	return errors.Join(failed...)
}
