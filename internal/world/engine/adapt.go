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

// ServiceChanges lists the changes that a service needs so that it can run after a restore.
type ServiceChanges struct {
	// NodeSuccessors name the nodes that replace lost nodes in the service's placement constraints.
	NodeSuccessors []state.Succession
	// DroppedConstraints are the placement constraints to remove.
	DroppedConstraints []string
	// NewImage replaces the service's image reference, if that is FormerImage or a pinned form of FormerImage.
	NewImage, FormerImage string
	// NamedVolumes are the container paths at which the service gets a named volume.
	NamedVolumes []state.ServiceVolume
	// StopPermanently removes all of the service's tasks permanently.
	StopPermanently bool
	// RequiredNode constrains the service's next tasks to one node. An empty Home removes that constraint, and nil leaves it
	// unchanged.
	RequiredNode *state.Home
	// ForceRestart forces Swarm to replace the service's tasks.
	ForceRestart bool
}

// AdaptService applies the given changes to a service in a single update. It returns phrases that describe the changes
// that the user would notice.
func (c *Client) AdaptService(ctx context.Context, name string, a ServiceChanges) (changes []string, err error) {
	addsConstraint := a.RequiredNode != nil && *a.RequiredNode != ""
	if mayResumeUpdate := a.ForceRestart || addsConstraint; mayResumeUpdate {
		if err := c.refuseHalfUpdated(ctx, name); err != nil {
			return nil, err
		}
	}
	err = c.rescale(ctx, "adapt a service", name, func(spec *swarm.ServiceSpec) error {
		was := placedBy(spec)
		changes = a.updateConstraints(spec)
		if a.RequiredNode != nil {
			// Adding a placement to a spec without one can crash the managers, as homeOf explains.
			if spec.TaskTemplate.Placement == nil && *a.RequiredNode != "" {
				return errors.New(name + " has no placement in its spec, and can't be given one safely")
			}
			stayOn(spec, *a.RequiredNode)
		}
		if a.ForceRestart {
			spec.TaskTemplate.ForceUpdate++
			changes = append(changes, "new tasks")
		}
		if a.StopPermanently && stopServicePermanently(spec) {
			changes = append(changes, "no tasks")
		}
		if container := spec.TaskTemplate.ContainerSpec; container != nil {
			isFormer := container.Image == a.FormerImage || state.IsExactImageFormOfTag(container.Image, a.FormerImage)
			hasOtherImage := a.NewImage != "" && a.NewImage != container.Image
			if isFormer && hasOtherImage {
				container.Image = a.NewImage
				changes = append(changes, "the image "+a.NewImage)
			}
			for _, v := range a.NamedVolumes {
				if replaceMountWithVolume(container, v.Named(), v.Target) {
					changes = append(changes, "the volume "+v.Named()+" at "+v.Target)
				}
			}
		}
		if len(changes) == 0 && slices.Equal(was, placedBy(spec)) {
			return errUnchanged
		}
		if startsOnOtherData := len(a.NamedVolumes) > 0 && !resting(spec); startsOnOtherData {
			h, err := c.Hostnames.withSearchResults(ctx, mountsToSearchForHostnames(swarm.Service{Spec: *spec}))
			h.setServiceHostnameFromData(spec)
			return err
		}
		return nil
	})
	return changes, err
}

// updateConstraints removes the dropped constraints from a spec, and replaces lost nodes in the others by their
// successors. It returns phrases that describe the changes.
func (a ServiceChanges) updateConstraints(spec *swarm.ServiceSpec) (changes []string) {
	was := placedBy(spec)
	kept := slices.Clone(was)
	for _, constraint := range a.DroppedConstraints {
		if slices.Contains(kept, constraint) {
			kept = slices.DeleteFunc(kept, func(c string) bool { return c == constraint })
			changes = append(changes, "no constraint "+constraint)
		}
	}
	next := placement.RewriteConstraintsToSuccessors(kept, a.NodeSuccessors)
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

// replaceMountWithVolume makes a spec mount the named volume at target, replacing any other mount there. It reports whether the
// spec has changed.
func replaceMountWithVolume(container *swarm.ContainerSpec, volume, target string) bool {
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
