package engine

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
)

// RunInService runs a program in a container that a service has on this engine, as the
// container's own user, and waits for its end: what it wrote goes to out, its exit status
// is given. Without such a container that runs, the error is ErrNoContainer.
func (c *Client) RunInService(ctx context.Context, service string, args []string, out io.Writer) (status int, err error) {
	id, _, err := c.ServiceContainer(ctx, service)
	if err != nil {
		return 0, err
	}
	return c.Exec(ctx, ExecRequest{Container: id, Args: args, Stdout: out, Stderr: out})
}

// ServiceContainer returns a running container that a service has on this engine. Without one the error is
// ErrNoContainer.
func (c *Client) ServiceContainer(ctx context.Context, service string) (id string, created time.Time, err error) {
	const what = "run a command in a container of a service"
	list, err := callWith(ctx, c, what, c.api.ContainerList, container.ListOptions{Filters: filters.NewArgs(filters.Arg("label", labelServiceName+"="+service), filters.Arg("status", "running"))})
	if err != nil {
		return "", created, err
	}
	if len(list) == 0 {
		return "", created, &Error{Call: what, Kind: ErrNoContainer,
			Cause: fmt.Errorf("no container of %s is running", service)}
	}
	return list[0].ID, time.Unix(list[0].Created, 0), nil
}
