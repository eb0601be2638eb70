package engine

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"io"
	"path"
	"slices"
	"strings"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"

	"github.com/requeen/requeen/internal/state"
)

// ContainerLayerDatabaseLog is a database log, such as SQLite's write-ahead log, whose database is bind-mounted as a
// single file. The log lies next to that file, and therefore in the container's writable layer instead of on the host.
type ContainerLayerDatabaseLog struct {
	User
	Container, Path string
	// IsContainerRunningOrPaused reports that the container is running or paused.
	IsContainerRunningOrPaused bool
}

// FindContainerLayerLogs returns the non-empty database logs that lie next to single-file mounts in the containers'
// writable layers. It includes stopped standalone containers, but not ended tasks. isWanted selects writable mounts by
// their source. A log's name is the mounted file's name plus one of the suffixes.
func (c *Client) FindContainerLayerLogs(
	ctx context.Context, isWanted func(source string) bool, suffixes ...string,
) (logs []ContainerLayerDatabaseLog, _ error) {
	list, err := callWith(ctx, c, "list containers", c.api.ContainerList, container.ListOptions{All: true})
	if err != nil {
		return nil, err
	}
	for _, s := range list {
		name := strings.TrimPrefix(slices.Concat(s.Names, []string{s.ID})[0], "/")
		log := ContainerLayerDatabaseLog{
			User:                       User{Name: name, Service: s.Labels[labelServiceName]},
			Container:                  s.ID,
			IsContainerRunningOrPaused: s.State == container.StateRunning || s.State == container.StatePaused,
		}
		if isEndedTask := log.Service != "" && !log.IsContainerRunningOrPaused; isEndedTask {
			continue
		}
		for _, m := range s.Mounts {
			for _, suffix := range suffixes {
				log.Path = m.Destination + suffix
				isMounted := slices.ContainsFunc(s.Mounts, func(o container.MountPoint) bool {
					return state.IsPathWithin(log.Path, o.Destination)
				})
				if !m.RW || isMounted || !isWanted(m.Source) {
					continue
				}
				err := c.do(ctx, "find a file in a container", func(ctx context.Context) error {
					found, err := c.api.ContainerStatPath(ctx, s.ID, log.Path)
					if err == nil && found.Mode.IsRegular() && found.Size > 0 {
						logs = append(logs, log)
					} else if cerrdefs.IsNotFound(err) {
						return nil
					}
					return err
				})
				if err != nil {
					return nil, err
				}
			}
		}
	}
	return logs, nil
}

// CopyAndTruncateDatabaseLog copies a database log in a stopped container to the log's name plus suffix, and empties
// the original. Docker's API can't rename a file.
func (c *Client) CopyAndTruncateDatabaseLog(ctx context.Context, log ContainerLayerDatabaseLog, suffix string) error {
	return c.do(ctx, "set aside a file in a container", func(ctx context.Context) error {
		from, _, err := c.api.CopyFromContainer(ctx, log.Container, log.Path)
		if err != nil {
			return err
		}
		defer func() { _ = from.Close() }()
		// The archive is buffered, because Docker locks the container until it has sent the whole file.
		var archive bytes.Buffer
		in, out := tar.NewReader(from), tar.NewWriter(&archive)
		header, err := in.Next()
		if err != nil {
			return err
		}
		empty := *header
		empty.Size = 0
		header.Name += suffix
		if err = out.WriteHeader(header); err == nil {
			_, err = io.CopyN(out, in, header.Size)
		}
		if err = cmp.Or(err, out.WriteHeader(&empty), out.Close(), from.Close()); err != nil {
			return err
		}
		return c.api.CopyToContainer(ctx, log.Container, path.Dir(log.Path), &archive, container.CopyToContainerOptions{})
	})
}
