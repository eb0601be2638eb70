package applications

import (
	"slices"

	"github.com/requeen/requeen/internal/state"
)

// addUndiscoveredSources adds an unreadable source for each volume, path or image that a container needs but that no
// other search has found, so that the backup's verdict reports it. It must run after all other searches.
func (f *sourceFinder) addUndiscoveredSources() {
	for i := range f.Nodes {
		n := &f.Nodes[i]
		if n.observedStorage() == nil {
			continue
		}
		f.addCSIVolumesAsUnreadable(n)
		for k := range n.observedStorage().Containers {
			c := &n.observedStorage().Containers[k]
			isTask := f.services[c.Service] != nil && c.Running
			if c.ImageID != "" && (isTask || c.IsStandalone()) {
				f.addImageIfMissing(n, c)
			}
			if isTask || (c.IsStandalone() && c.Running) {
				f.addMissingMountSources(n, c)
			}
		}
	}
}

// addCSIVolumesAsUnreadable adds the CSI cluster volumes of a node's tasks as unreadable sources. Only Swarm can mount such a
// volume, and only for a task.
func (f *sourceFinder) addCSIVolumesAsUnreadable(n *Node) {
	for i := range f.Swarm.Applications {
		a := &f.Swarm.Applications[i]
		for _, name := range a.ClusterVolumes {
			key := sourceKey{kind: state.DataVolume, node: n.Name, subject: name}
			if len(f.tasksOrPlaceholderOnNode(a, n)) == 0 {
				continue
			}
			if f.sources[key] == nil {
				s := f.ensureSource(key)
				s.IsOnNetworkShare = true
				s.UnreadableReason = "it is a cluster volume (CSI), so back it up at its storage, and exclude it"
			}
			f.ensureSource(key).addUser(userForService(a))
		}
	}
}

func (f *sourceFinder) addImageIfMissing(n *Node, c *state.LocalContainer) {
	reference, u := c.Image, f.userForRecreation(c)
	reason := "the engine has dropped the image of container " + c.Name +
		", so remove the container or make it again, as with docker compose up -d --force-recreate"
	if a := f.services[c.Service]; a != nil {
		reference, u = a.ImageIn(*c), userForService(a)
		reason = "no node that was checked has the image, so build or pull it again"
	}
	for _, s := range f.sources {
		isOfContainer := s.ImageID == c.ImageID && slices.Contains(s.Containers, c.Name)
		isOfService := s.VolumePathOrImageReference == reference && slices.Contains(s.Services, c.Service)
		if s.Kind == state.DataImage && (isOfContainer || isOfService) {
			return
		}
	}
	s := f.ensureSource(sourceKey{kind: state.DataImage, node: n.Name, subject: reference, variant: c.ImageID})
	s.UnreadableReason = reason
	s.IsInExternalRegistry = f.isInExternalRegistry(reference, n, &state.LocalImage{})
	s.addUser(u)
}

func (f *sourceFinder) addMissingMountSources(n *Node, c *state.LocalContainer) {
	for _, m := range c.Mounts {
		key := sourceKey{kind: state.DataVolume, node: n.Name, subject: m.Source}
		isGone := m.AnonymousAt == "" && n.observedStorage().Volume(m.Source) == nil
		if m.Type == state.MountBind {
			p := n.observedStorage().Path(m.Source)
			key.kind = state.DataDirectory
			isGone = p != nil && p.Kind == state.PathMissing && MayHoldApplicationData(m.Source, n.dataRoot())
		}
		if !isGone || f.isMountOfSingleTask(c, m) {
			continue
		}
		if f.sources[key] == nil {
			f.ensureSource(key).UnreadableReason = "a running container mounts it, but " + n.Name + " does not have it any more"
		}
		f.ensureSource(key).addUser(f.userForContainer(c))
	}
}
