package engine

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// generatedHostnamePattern matches a hostname that Docker generated from a short container ID. The ID may be that of an
// earlier container from which the hostname was inherited.
var generatedHostnamePattern = regexp.MustCompile(`^[0-9a-f]{12}$`)

// writableContainerMounts returns the writable data mounts of a container, or nil if the container has no hostname of
// its own.
func writableContainerMounts(one container.InspectResponse) []WritableMount {
	if one.HostConfig.NetworkMode.IsContainer() || one.HostConfig.UTSMode.IsHost() {
		return nil
	}
	return writableMounts(lists.Map(one.Mounts, func(m container.MountPoint) mount.Mount {
		asked := lists.Find(one.HostConfig.Mounts, func(o mount.Mount) bool { return o.Target == m.Destination })
		return mount.Mount{
			Type:          m.Type,
			Source:        cmp.Or(m.Name, m.Source),
			Target:        m.Destination,
			ReadOnly:      !m.RW,
			VolumeOptions: asked.VolumeOptions,
		}
	}))
}

// MatchContainerHostnamesToData recreates each stopped container whose data are stored under the generated hostname of another
// container, as happens after a volume is restored. The new container gets that hostname. An old container that has
// ever run is kept under another name. The map holds the errors by container name.
func (c *Client) MatchContainerHostnamesToData(ctx context.Context, names []string, restoreID string) (map[string]error, error) {
	list, names, err := c.inspectExistingContainers(ctx, names)
	if err != nil {
		return nil, err
	}
	mounts := lists.Map(list, func(one container.InspectResponse) []WritableMount {
		if one.State.Running {
			return nil
		} else if !generatedHostnamePattern.MatchString(one.Config.Hostname) {
			return erlangMountsForFixedHostname(writableContainerMounts(one))
		}
		return writableContainerMounts(one)
	})
	h, err := c.Hostnames.withSearchResults(ctx, mounts...)
	if err != nil || len(h.foundDirectories) == 0 {
		return nil, err
	}
	running, err := c.Running(ctx)
	if err != nil {
		return nil, err
	}
	others, _, err := c.inspectExistingContainers(ctx, lists.Map(running, func(o state.Container) string { return o.Name }))
	if err != nil {
		return nil, err
	}
	failures := map[string]error{}
	for i, one := range list {
		if !generatedHostnamePattern.MatchString(one.Config.Hostname) {
			h.reportFixedHostnameMismatch(names[i], one.Config.Hostname,
				h.hostnameDependentDirectoriesIn(mounts[i], one.Config.Env))
			continue
		}
		dataHostnames := lists.Map(h.hostnameDependentDirectoriesIn(mounts[i], one.Config.Env), ErlangDataDirectory.hostname)
		hostnames := lists.Filter(dataHostnames, generatedHostnamePattern.MatchString)
		if len(hostnames) == 0 {
			continue
		}
		isAsInBackup := one.State.Status == container.StateCreated && slices.Contains(hostnames, one.Config.Hostname)
		if isAsInBackup {
			h.Report(DataHostnameNotice{WorkloadName: names[i], HostnameInData: one.Config.Hostname})
			continue
		}
		hostname := hostnames[0]
		ownsData := func(o container.InspectResponse) bool {
			if o.Config.Hostname != hostname {
				return false
			}
			directories := h.hostnameDependentDirectoriesIn(writableContainerMounts(o), nil)
			return slices.Contains(lists.Map(directories, ErlangDataDirectory.hostname), hostname)
		}
		if slices.ContainsFunc(slices.Concat(list, others), ownsData) {
			continue
		}
		replacement := ContainerRecreation{Name: names[i], Image: one.Config.Image, RestoreID: restoreID}
		if err := c.replaceContainer(ctx, one, replacement, hostname); err != nil {
			failures[names[i]] = fmt.Errorf("it can't get the hostname %s, under which its data is stored: %w",
				hostname, err)
		}
	}
	return failures, nil
}

func (c *Client) replaceContainer(
	ctx context.Context, old container.InspectResponse, r ContainerRecreation, hostname string,
) error {
	definitions, err := c.ContainerDefinitionsByName(ctx, []string{r.Name})
	if err != nil {
		return err
	}
	r.Definition = definitions[r.Name]
	asked, err := r.toCreateRequest(nil)
	if err != nil {
		return err
	}
	asked.config.Hostname = hostname
	return c.do(ctx, "create container", func(ctx context.Context) error {
		id, err := c.createUnderTemporaryName(ctx, r, asked)
		if err != nil {
			return err
		}
		if old.State.Status == container.StateCreated {
			err = c.api.ContainerRemove(ctx, old.ID, container.RemoveOptions{})
		} else {
			err = c.stopAndRenameContainer(ctx, old, r.Name+state.ReplacedContainerNameInfix+r.RestoreID)
		}
		if err != nil {
			return err
		}
		c.Hostnames.Report(DataHostnameNotice{WorkloadName: r.Name, HostnameInData: hostname})
		return c.api.ContainerRename(ctx, id, r.Name)
	})
}
