package engine

import (
	"context"
	"errors"
	"path"
	"slices"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
)

// Adaptation is a change of a service, so that it can run after a restore.
type Adaptation struct {
	Successors []state.Succession // take the place of lost nodes in its placement constraints
	Dropped    []string           // the placement constraints that it loses
	// Image is the reference that it gets if it has FormerImage, or a pin of that.
	Image, FormerImage string
	Volumes            []state.ServiceVolume // the paths at which it gets a named volume
	Stop               bool                  // it loses its tasks for good
	Tie                *state.Home           // the node on which alone its next tasks start, "" for any
	Restart            bool                  // its tasks are replaced
}

// AdaptService changes a service in one update. changes are what its owner would see of that.
func (c *Client) AdaptService(ctx context.Context, name string, a Adaptation) (changes []string, err error) {
	if mayResumeUpdate := a.Restart || a.Tie != nil && *a.Tie != ""; mayResumeUpdate {
		if err := c.refuseHalfUpdated(ctx, name); err != nil {
			return nil, err
		}
	}
	err = c.rescale(ctx, "adapt a service", name, func(spec *swarm.ServiceSpec) error {
		was := placedBy(spec)
		changes = a.place(spec)
		if a.Tie != nil {
			if spec.TaskTemplate.Placement == nil && *a.Tie != "" { // see homeOf
				return errors.New(name + " has no placement in its spec, and can't be given one safely")
			}
			stayOn(spec, *a.Tie)
		}
		if a.Restart {
			spec.TaskTemplate.ForceUpdate++
			changes = append(changes, "new tasks")
		}
		if a.Stop && stop(spec) {
			changes = append(changes, "no tasks")
		}
		if container := spec.TaskTemplate.ContainerSpec; container != nil {
			if isFormer := container.Image == a.FormerImage || state.IsPinOf(container.Image, a.FormerImage); isFormer && a.Image != "" && a.Image != container.Image {
				container.Image, changes = a.Image, append(changes, "the image "+a.Image)
			}
			for _, v := range a.Volumes {
				if mountVolume(container, v.Named(), v.Target) {
					changes = append(changes, "the volume "+v.Named()+" at "+v.Target)
				}
			}
		}
		if len(changes) == 0 && slices.Equal(was, placedBy(spec)) {
			return errUnchanged
		}
		if startsOnOtherData := len(a.Volumes) > 0 && !resting(spec); startsOnOtherData {
			h, err := c.Hostnames.searched(ctx, mountsToSearch(swarm.Service{Spec: *spec}))
			h.nameService(spec)
			return err
		}
		return nil
	})
	return changes, err
}

// place changes the placement constraints of a spec.
func (a Adaptation) place(spec *swarm.ServiceSpec) (changes []string) {
	was := placedBy(spec)
	kept := slices.Clone(was)
	for _, constraint := range a.Dropped {
		if slices.Contains(kept, constraint) {
			kept, changes = slices.DeleteFunc(kept, func(c string) bool { return c == constraint }), append(changes, "no constraint "+constraint)
		}
	}
	next := placement.WithSuccessors(kept, a.Successors)
	for _, constraint := range state.OwnConstraints(next) {
		if !slices.Contains(was, constraint) {
			changes = append(changes, "the constraint "+constraint)
		}
	}
	if len(was) > 0 {
		spec.TaskTemplate.Placement.Constraints = next
	}
	return changes
}

// mountVolume mounts a volume in place of whatever is at a path, and reports whether that is a change.
func mountVolume(container *swarm.ContainerSpec, volume, target string) bool {
	named := mount.Mount{Type: mount.TypeVolume, Source: volume, Target: target}
	at := slices.IndexFunc(container.Mounts, func(m mount.Mount) bool { return path.Clean(m.Target) == target })
	switch {
	case at < 0:
		container.Mounts = append(container.Mounts, named)
	case container.Mounts[at].Source == named.Source:
		return false
	default:
		named.ReadOnly = container.Mounts[at].ReadOnly
		container.Mounts[at] = named
	}
	return true
}
