package applications

import (
	"cmp"
	"regexp"
	"slices"
	"sync"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// An idle volume is a named volume that no service names and no container mounts, such as that of a job with
// `docker run --rm`, or of a removed stack.

// notIdleVolumePattern matches the names of anonymous volumes, and of the build caches of `docker buildx`.
var notIdleVolumePattern = regexp.MustCompile(`^([0-9a-f]{64}|buildx_buildkit_.+_state)$`)

// VolumesToMeasure returns the local volumes of a host that matter only if they have files: the idle ones, and the
// anonymous ones of services with several tasks. The caller sets their IsEmpty and Bytes.
func VolumesToMeasure(swarm *state.Swarm, h *state.Host) []*state.LocalVolume {
	if areAllVolumesMountedByName(h.Storage) { // This saves a search through all services for each host.
		return nil
	}
	n, f := &Node{ID: h.NodeID(), Hostname: h.Hostname, Host: h}, newFinder(DiscoveryInput{Swarm: swarm})
	f.addVolumes(n)
	list := f.idleVolumesOn(n)
	f.forEachPerTaskVolume(n, func(_ state.ServiceVolume, v *state.LocalVolume) { list = append(list, v) })
	return lists.Filter(list, func(v *state.LocalVolume) bool { return v != nil && v.IsPlain() })
}

// areAllVolumesMountedByName reports whether running containers mount all of a host's volumes, and none is anonymous.
func areAllVolumesMountedByName(storage *state.Storage) bool {
	isMounted := map[string]bool{}
	for _, c := range storage.Containers {
		for _, m := range c.Mounts {
			isMounted[m.Source] = isMounted[m.Source] || c.Running && m.AnonymousAt == ""
		}
	}
	return !slices.ContainsFunc(storage.Volumes, func(v state.LocalVolume) bool { return !isMounted[v.Name] })
}

// idleVolumesOn returns the idle volumes of an observed node that may hold data. addVolumes must have run for the node.
func (f *sourceFinder) idleVolumesOn(n *Node) (list []*state.LocalVolume) {
	perTaskTemplates := sync.OnceValue(f.perTaskMountSources)
	for i := range n.observedStorage().Volumes {
		v := &n.observedStorage().Volumes[i]
		isOfTask := func(template string) bool { return state.MountSourceMatches(template, v.Name) }
		switch {
		case f.sources[sourceKey{kind: state.DataVolume, node: n.Name, subject: v.Name}] != nil:
		case !n.mayHoldData(v), notIdleVolumePattern.MatchString(v.Name):
		case !slices.ContainsFunc(perTaskTemplates(), isOfTask):
			list = append(list, v)
		}
	}
	return list
}

// perTaskMountSources returns the templates with which services name a volume after each task.
func (f *sourceFinder) perTaskMountSources() (templates []string) {
	for i := range f.Swarm.Applications {
		for _, m := range f.Swarm.Applications[i].Mounts {
			if isPerTaskMount(m) {
				templates = append(templates, m.Source)
			}
		}
	}
	return templates
}

// addIdleVolumes adds a source for each of a node's idle volumes that may have files on its disks. It returns the idle
// volumes that requeen does not read unasked. It must run after the searches for sources in use.
func (f *sourceFinder) addIdleVolumes(n *Node, volumes []*state.LocalVolume) (unread []Source) {
	for _, v := range volumes {
		key := sourceKey{kind: state.DataVolume, node: n.Name, subject: v.Name}
		device := n.observedStorage().Path(v.Device)
		isDeviceEmpty := device != nil && slices.Contains([]string{state.PathMissing, state.PathEmpty, state.PathSpecial}, device.Kind)
		isOnLocalDisk := v.IsPlain() || device != nil && device.Kind != "" && n.isLocalDataPath(*device)
		isInsideSource, enclosesSource := f.overlapWithSources(n, v.Device)
		switch {
		case f.sources[key] != nil, v.IsEmpty, isDeviceEmpty, isInsideSource, f.isRequeensOwn(v):
		case !isOnLocalDisk || enclosesSource:
			// Mounting it may take a disk from another host, or wait for a server that is long gone.
			unread = append(unread, Source{
				Kind: state.DataVolume, Name: state.DiscoveredSourceName(v.Name, ""), VolumePathOrImageReference: v.Name,
				ReadFromNodeName: n.Name, IsOnNetworkShare: v.Shared, IsExcludedByLabel: v.Excluded, bindDevicePath: v.Device,
			})
		default:
			s := f.addVolume(n, v)
			s.IsIdle, s.hasNonExcludedUser = true, true
			s.IsOutdatedCopyOnOtherNode = f.wasOutdatedCopy(s)
			if last := f.lastEntryOf(s); last != nil {
				s.Bytes = cmp.Or(s.Bytes, last.Bytes)
			}
		}
	}
	return unread
}

// overlapWithSources reports whether a directory of a node lies in a source, and whether a source lies in it.
func (f *sourceFinder) overlapWithSources(n *Node, dir string) (isInside, encloses bool) {
	if dir == "" {
		return false, false
	}
	dir = state.ResolveObservedLinks(n.observedStorage(), dir)
	for _, s := range f.sources {
		if other := cmp.Or(s.realPath, s.hostPath()); other != "" && s.ReadFromNodeName == n.Name {
			isInside = isInside || state.IsPathWithin(dir, other)
			encloses = encloses || state.IsPathWithin(other, dir)
		}
	}
	return isInside, encloses
}

// isRequeensOwn reports whether a volume holds a repository, or is where a restore puts an anonymous volume that is a
// source itself. An earlier restore has left such a volume, and a deployment has dropped it again.
func (f *sourceFinder) isRequeensOwn(v *state.LocalVolume) bool {
	isInVolume := func(dir string) bool { return v.Mountpoint != "" && state.IsPathWithin(dir, v.Mountpoint) }
	if f.restoreTargets == nil {
		f.restoreTargets = map[string]bool{}
		for _, s := range f.sources {
			if s.AnonymousVolumeOwner != "" {
				f.restoreTargets[state.SafeFileName(s.AnonymousVolumeOwner)] = true
			}
		}
	}
	return f.restoreTargets[v.Name] || slices.ContainsFunc(FileRepositoryDirectories(f.Config), isInVolume)
}

// lastEntriesOfVolume returns the newest backups' entries for a named volume, from all nodes.
func (f *sourceFinder) lastEntriesOfVolume(name string) []*state.BackupData {
	if f.lastEntriesByVolume == nil {
		f.lastEntriesByVolume = map[string][]*state.BackupData{}
		for i := range f.PreviouslyDiscoveredSources {
			if d := &f.PreviouslyDiscoveredSources[i]; d.Kind == state.DataVolume {
				f.lastEntriesByVolume[d.Subject()] = append(f.lastEntriesByVolume[d.Subject()], d)
			}
		}
	}
	return f.lastEntriesByVolume[name]
}

// lastEntryOf returns the newest backups' entry for a volume on its node, or nil.
func (f *sourceFinder) lastEntryOf(s *Source) *state.BackupData {
	isHere := func(d *state.BackupData) bool { return d.Node == s.ReadFromNodeName }
	return lists.Find(f.lastEntriesOfVolume(s.VolumePathOrImageReference), isHere)
}

// wasOutdatedCopy reports whether an idle volume is a copy that a service had left behind before it was removed.
func (f *sourceFinder) wasOutdatedCopy(s *Source) bool {
	if last := f.lastEntryOf(s); last != nil {
		return last.IsLeftBehind
	}
	return slices.ContainsFunc(f.lastEntriesOfVolume(s.VolumePathOrImageReference), func(d *state.BackupData) bool {
		wasOfService := !d.Unused && len(d.Containers) == 0
		return wasOfService && d.Name == s.nameWithoutSuffix() && f.nodeByName(d.Node) != nil
	})
}

// mayTakePlainName reports whether a volume without a lasting user may be named without its node. It never takes over
// the name, and with it the history, of another node's volume.
func (f *sourceFinder) mayTakePlainName(s *Source) bool {
	entries := f.lastEntriesOfVolume(s.VolumePathOrImageReference)
	if last := f.lastEntryOf(s); last != nil {
		return last.Name == s.nameWithoutSuffix()
	}
	return !slices.ContainsFunc(entries, func(d *state.BackupData) bool { return f.nodeByName(d.Node) != nil })
}

// awaitsReplacementHost reports whether a backed-up volume is lost with its host, and the next host has yet to join the
// swarm. The volume is restored then, if the newest backup still lists it.
func (f *sourceFinder) awaitsReplacementHost(d state.BackupData) bool {
	n := f.nodeByName(d.Node)
	for _, declared := range f.Config.Nodes {
		if n == nil && slices.Contains(declared.Replaces, d.Node) {
			n = f.nodeByName(declared.Name)
		}
	}
	if n == nil || n.Host == nil || n.Host.NodeID() != "" {
		return false
	}
	return n.observedStorage() == nil || n.observedStorage().Volume(d.Subject()) == nil
}

// UnreadIdleVolumeIDs returns the sorted IDs of the idle volumes that no backup block takes or excludes, because they
// are not known to be on a host's own disks.
func (inv *Inventory) UnreadIdleVolumeIDs() (ids []string) {
	isSource := map[string]bool{}
	for _, s := range inv.Sources {
		isSource[s.ID()] = s.IsOnNetworkShare
	}
	for _, s := range inv.unreadIdleVolumes {
		isDecided := inv.IsExcluded(s, nil) || isSource[s.ID()]
		for _, b := range inv.config.Backups {
			isDecided = isDecided || inv.IsExcluded(s, b.Applications) || s.ExplicitlyDeclaringDataBlock(b) != nil
		}
		if !isDecided {
			ids = append(ids, s.ID())
		}
	}
	return lists.SortedUnique(ids)
}
