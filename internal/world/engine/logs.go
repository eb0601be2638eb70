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

// ContainerIDsByWorkload returns container IDs, newest first, keyed by the name of their service or standalone container.
// It lists only running containers unless all is true.
func (c *Client) ContainerIDsByWorkload(ctx context.Context, all bool) (map[string][]string, error) {
	return call(ctx, c, "list containers", func(ctx context.Context) (map[string][]string, error) {
		list, err := c.api.ContainerList(ctx, container.ListOptions{All: all})
		ids := map[string][]string{}
		for _, one := range list {
			if all || one.State == container.StateRunning {
				name := cmp.Or(one.Labels["com.docker.swarm.service.name"], nameOf(one))
				ids[name] = append(ids[name], one.ID)
			}
		}
		return ids, err
	})
}

// LastLogLines returns the last count lines of a container's log, without empty lines.
func (c *Client) LastLogLines(ctx context.Context, id string, count int) ([]string, error) {
	return call(ctx, c, "read log", func(ctx context.Context) ([]string, error) {
		options := container.LogsOptions{ShowStdout: true, ShowStderr: true, Tail: strconv.Itoa(count)}
		stream, err := c.api.ContainerLogs(ctx, id, options)
		if err != nil {
			return nil, err
		}
		defer func() { _ = stream.Close() }()
		raw, err := io.ReadAll(io.LimitReader(stream, 1<<16))
		var text bytes.Buffer
		_, _ = stdcopy.StdCopy(&text, &text, bytes.NewReader(raw))
		if text.Len() == 0 { // The log of a container with a terminal is not split into frames.
			text.Write(raw)
		}
		return strings.FieldsFunc(text.String(), func(r rune) bool { return r == '\n' || r == '\r' }), err
	})
}
