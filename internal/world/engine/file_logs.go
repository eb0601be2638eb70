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

// FileLog is the log of a file that is mounted alone. It lies beside that file, so in the container's own layer.
type FileLog struct {
	User
	Container, Path string
	IsUp            bool // its container
}

// FileLogs returns the logs that are not empty, also of stopped containers. isWanted gets the source of each writable
// mount. A log's name is that of its file with one of the suffixes.
func (c *Client) FileLogs(ctx context.Context, isWanted func(source string) bool, suffixes ...string) (logs []FileLog, _ error) {
	list, err := callWith(ctx, c, "list containers", c.api.ContainerList, container.ListOptions{All: true})
	if err != nil {
		return nil, err
	}
	for _, s := range list {
		log := FileLog{User: User{Name: strings.TrimPrefix(slices.Concat(s.Names, []string{s.ID})[0], "/"), Service: s.Labels[labelServiceName]},
			Container: s.ID, IsUp: s.State == container.StateRunning || s.State == container.StatePaused}
		if isEndedTask := log.Service != "" && !log.IsUp; isEndedTask {
			continue
		}
		for _, m := range s.Mounts {
			for _, suffix := range suffixes {
				log.Path = m.Destination + suffix
				isMounted := slices.ContainsFunc(s.Mounts, func(o container.MountPoint) bool { return state.Within(log.Path, o.Destination) })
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

// SetLogAside copies the log of a stopped container to its name with a suffix, and empties it. The engine can't rename a file.
func (c *Client) SetLogAside(ctx context.Context, log FileLog, suffix string) error {
	return c.do(ctx, "set aside a file in a container", func(ctx context.Context) error {
		from, _, err := c.api.CopyFromContainer(ctx, log.Container, log.Path)
		if err != nil {
			return err
		}
		defer func() { _ = from.Close() }()
		var archive bytes.Buffer // the engine locks the container until it has sent all
		in, out := tar.NewReader(from), tar.NewWriter(&archive)
		header, err := in.Next()
		if err != nil {
			return err
		}
		empty := *header
		header.Name, empty.Size = header.Name+suffix, 0
		if err = out.WriteHeader(header); err == nil {
			_, err = io.CopyN(out, in, header.Size)
		}
		if err = cmp.Or(err, out.WriteHeader(&empty), out.Close(), from.Close()); err != nil {
			return err
		}
		return c.api.CopyToContainer(ctx, log.Container, path.Dir(log.Path), &archive, container.CopyToContainerOptions{})
	})
}
