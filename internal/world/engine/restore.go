package engine

import (
	"cmp"
	"context"
	"path"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/api/types/volume"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// WithholdService takes every task of a service away until its data are back: the
// label that says what is still to be done comes first, so that a service never is
// without tasks and without it. scale is what the swarm's record of the restore says that
// it is to have, for one that has lost its own label.
func (c *Client) WithholdService(ctx context.Context, name, restore, scale string) error {
	err := c.rescale(ctx, "label a service", name, func(spec *swarm.ServiceSpec) error {
		_, labelled := spec.Labels[state.ScaleLabel]
		m := spec.Mode.Replicated
		lost := scale != "" && !labelled && m != nil && (m.Replicas == nil || *m.Replicas == 0)
		if spec.Labels[state.ScaleWaitsLabel] == restore && !lost {
			return errUnchanged
		}
		if spec.Labels == nil {
			spec.Labels = map[string]string{}
		}
		spec.Labels[state.ScaleWaitsLabel] = restore
		if lost {
			spec.Labels[state.ScaleLabel] = scale
		}
		return nil
	})
	if err != nil {
		return err
	}
	_, err = c.takeAway(ctx, name, scale)
	return err
}

// ReleaseService lets a service run again that waits for one of these restores, or for none
// that is known any more. One that waits for another restore is left alone: its data may
// be on their way. One that waits and was never scaled to 0 only loses the label. scale is what
// the swarm's record of the restore says that it is to have, for one that has lost its own label. home is
// the node that has got its data: a service that worked on one node starts there. With "" it starts where it was.
func (c *Client) ReleaseService(ctx context.Context, name, scale string, home state.Home, restores ...string) error {
	found, err := c.service(ctx, scalingBack, name)
	if err != nil {
		return err
	}
	if waits, ok := state.ParsePendingRestore(found.Spec.Labels[state.ScaleWaitsLabel]); ok && !slices.Contains(restores, waits.ID) {
		return nil
	}
	workedOnOneNode := recordedHome(found) != "" || cmp.Or(recordedScale(found), scale) == state.ScaleValue(1)
	if home == "" || !workedOnOneNode {
		if home, err = c.formerHome(ctx, found); err != nil {
			return err
		}
		if up, err := c.isUp(ctx, home); err != nil {
			return err
		} else if !up { // its data may have come back elsewhere
			home = ""
		}
	}
	if home, err = c.usefulHome(ctx, &found.Spec, home); err != nil {
		return err
	}
	if err := c.resume(ctx, name, scale, home); err != nil {
		return err
	}
	return c.dropLabel(ctx, "label a service", name, state.ScaleWaitsLabel)
}

// WithheldServices are the names of the services that wait for a restore of this ID,
// sorted.
func (c *Client) WithheldServices(ctx context.Context, id string) ([]string, error) {
	list, err := c.sharedServiceList(ctx, "list services", swarm.ServiceListOptions{Filters: filters.NewArgs(filters.Arg("label", state.ScaleWaitsLabel))})
	if err != nil {
		return nil, err
	}
	var names []string
	for _, s := range list {
		if p, ok := state.ParsePendingRestore(s.Spec.Labels[state.ScaleWaitsLabel]); ok && p.ID == id {
			names = append(names, s.Spec.Name)
		}
	}
	slices.Sort(names)
	return names, nil
}

// CreateVolume makes a volume with its driver, options and labels; one that is there stays as it is.
func (c *Client) CreateVolume(ctx context.Context, v state.Volume) error {
	return c.do(ctx, "create volume", func(ctx context.Context) error {
		_, err := c.api.VolumeCreate(ctx, volume.CreateOptions{Name: v.Name, Driver: cmp.Or(v.Driver, "local"), DriverOpts: v.Options, Labels: v.Labels})
		return redactVolumeOptions(err, v.Options)
	})
}

// RemoveVolume removes a volume. It fails where a container mounts the volume.
func (c *Client) RemoveVolume(ctx context.Context, name string) error {
	return c.do(ctx, "remove volume", func(ctx context.Context) error { return c.api.VolumeRemove(ctx, name, false) })
}

// User is a container that is up and uses a volume or a directory.
type User struct {
	Name    string // of the container
	Service string // whose task it is, "" of none
}

// Beside gives the directories that containers mount the names by which they can be
// compared with a place as text, whatever links and mounts lead to them.
type Beside func(ctx context.Context, place string, dirs []string) (map[string]string, error)

// Users are the containers that are up and mount the volume ("" for none), the place or
// a part of it, or may write to it through a directory above, sorted by name.
func (c *Client) Users(ctx context.Context, name, place string, beside Beside) (users []User, err error) {
	list, err := c.mounters(ctx, place, beside)
	return usersAmong(list, Place{Volume: name, Path: place}, nil), err
}

// Place is a directory of the host, with the name of its volume if it has one.
type Place struct{ Volume, Path string }

// BesideEach is Beside for several places, by place.
type BesideEach func(ctx context.Context, places, dirs []string) (map[string]map[string]string, error)

// UsersOfEach returns the Users of several places, in their order.
func (c *Client) UsersOfEach(ctx context.Context, places []Place, beside BesideEach) ([][]User, error) {
	var names map[string]map[string]string
	list, err := c.mounters(ctx, "", func(ctx context.Context, _ string, dirs []string) (_ map[string]string, err error) {
		names, err = beside(ctx, lists.Map(places, func(p Place) string { return p.Path }), dirs)
		return nil, err
	})
	return lists.Map(places, func(p Place) []User { return usersAmong(list, p, names[p.Path]) }), err
}

// usersAmong returns the containers that use a place. names has other names for the sources of their mounts.
func usersAmong(list []container.Summary, p Place, names map[string]string) (users []User) {
	isUse := func(m container.MountPoint) bool {
		if name, isKnown := names[m.Source]; isKnown {
			m.Source = name
		}
		return uses(m, p.Volume, p.Path)
	}
	for _, s := range list {
		if !slices.ContainsFunc(s.Mounts, isUse) {
			continue
		}
		users = append(users, User{Name: nameOf(s), Service: s.Labels[labelServiceName]})
	}
	slices.SortFunc(users, func(a, b User) int { return strings.Compare(a.Name, b.Name) })
	return users
}

// ContainerListing is an engine's list of all its containers.
type ContainerListing struct{ list []container.Summary }

// ListAllContainers lists the containers in any state.
func (c *Client) ListAllContainers(ctx context.Context) (ContainerListing, error) {
	list, err := callWith(ctx, c, "list containers", c.api.ContainerList, container.ListOptions{All: true})
	return ContainerListing{list}, err
}

// UsersIn returns the containers in some control groups, and the groups that are of no container that is up. A task
// counts in any state: one that crashes at every start has processes before and after the engine calls it running.
func (l ContainerListing) UsersIn(cgroups []string) (users []User, others []string) {
	for _, cgroup := range cgroups {
		s := lists.FindPointer(l.list, func(s *container.Summary) bool { return strings.Contains(cgroup, s.ID) })
		if isEndedContainer := s != nil && s.State == container.StateExited && s.Labels[labelServiceName] == ""; s == nil || isEndedContainer {
			others = append(others, cgroup)
		} else if !isHolderContainer(*s) {
			users = append(users, User{Name: nameOf(*s), Service: s.Labels[labelServiceName]})
		}
	}
	return users, others
}

// Writer is a container that may write to a place.
type Writer struct {
	ID, Name               string
	IsTask, HasHealthCheck bool
	Paths                  []string // of the host, through which it may write there
	Targets                []string // of those mounts, in the container
}

// Writers returns the Users that may write.
func (c *Client) Writers(ctx context.Context, name, place string, beside Beside) (writers []Writer, err error) {
	list, err := c.mounters(ctx, place, beside)
	for _, s := range list {
		if mounts := lists.Filter(s.Mounts, func(m container.MountPoint) bool { return m.RW && uses(m, name, place) }); len(mounts) > 0 {
			writers = append(writers, Writer{ID: s.ID, Name: strings.TrimPrefix(slices.Concat(s.Names, []string{s.ID})[0], "/"),
				IsTask: s.Labels[labelServiceName] != "", HasHealthCheck: strings.Contains(s.Status, "health"),
				Paths:   lists.Map(mounts, func(m container.MountPoint) string { return m.Source }),
				Targets: lists.Map(mounts, func(m container.MountPoint) string { return m.Destination })})
		}
	}
	return writers, err
}

// mounters returns the containers that are up, with the sources of their mounts named so that they compare with place.
func (c *Client) mounters(ctx context.Context, place string, beside Beside) ([]container.Summary, error) {
	list, err := callWith(ctx, c, "list containers", c.api.ContainerList, container.ListOptions{})
	if err != nil {
		return nil, err
	}
	list = slices.DeleteFunc(list, isHolderContainer)
	var dirs []string
	for _, s := range list {
		for _, m := range s.Mounts {
			if path.IsAbs(m.Source) && !slices.Contains(dirs, m.Source) {
				dirs = append(dirs, m.Source)
			}
		}
	}
	if len(dirs) > 0 {
		names, err := beside(ctx, place, dirs)
		if err != nil {
			return nil, err
		}
		for _, s := range list {
			for i, m := range s.Mounts {
				if is, known := names[m.Source]; known {
					s.Mounts[i].Source = is
				}
			}
		}
	}
	return list, nil
}

// uses tells whether a mount makes its container a user. One that sees every volume, or
// reads a whole disk, as those that watch a machine do, is no user of what lies there.
func uses(m container.MountPoint, name, place string) bool {
	if m.Type == mount.TypeVolume && name != "" && m.Name == name {
		return true
	}
	in := func(p, dir string) bool { return p == dir || strings.HasPrefix(p, strings.TrimSuffix(dir, "/")+"/") }
	switch {
	case m.Source == "" || m.Type == mount.TypeTmpfs || place == "":
		return false
	case in(m.Source, place):
		return true
	case name != "":
		return in(m.Source, path.Dir(place)) && in(place, m.Source)
	}
	return m.RW && in(place, m.Source)
}
