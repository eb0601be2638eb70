package engine

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"strconv"
	"strings"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/pkg/stdcopy"
)

// WorkloadContainers returns the IDs of the running containers, or of all, newest first. A key is a service's name, or
// that of a container outside the swarm.
func (c *Client) WorkloadContainers(ctx context.Context, all bool) (map[string][]string, error) {
	return call(ctx, c, "list containers", func(ctx context.Context) (map[string][]string, error) {
		list, err := c.api.ContainerList(ctx, container.ListOptions{All: all})
		ids := map[string][]string{}
		for _, one := range list {
			if name := cmp.Or(one.Labels["com.docker.swarm.service.name"], nameOf(one)); all || one.State == container.StateRunning {
				ids[name] = append(ids[name], one.ID)
			}
		}
		return ids, err
	})
}

// LastLines returns the end of a container's log.
func (c *Client) LastLines(ctx context.Context, id string, count int) ([]string, error) {
	return call(ctx, c, "read log", func(ctx context.Context) ([]string, error) {
		stream, err := c.api.ContainerLogs(ctx, id, container.LogsOptions{ShowStdout: true, ShowStderr: true, Tail: strconv.Itoa(count)})
		if err != nil {
			return nil, err
		}
		defer func() { _ = stream.Close() }()
		raw, err := io.ReadAll(io.LimitReader(stream, 1<<16))
		var text bytes.Buffer
		if _, _ = stdcopy.StdCopy(&text, &text, bytes.NewReader(raw)); text.Len() == 0 { // a terminal's output has no frames
			text.Write(raw)
		}
		return strings.FieldsFunc(text.String(), func(r rune) bool { return r == '\n' || r == '\r' }), err
	})
}
