package applications

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
)

// addVolumes adds a source for each volume on a node that a service's spec names or a container mounts.
func (f *sourceFinder) addVolumes(n *Node) {
	storage := n.observedStorage()
	use := func(v *state.LocalVolume, u workloadUsingSource) {
		if n.mayHoldData(v) {
			f.addVolume(n, v).addUser(u)
		}
	}
	mounted := func(m state.DataMount, u workloadUsingSource) {
		switch name := n.mountedVolumeName(m); {
		case name == "":
		case state.IsTemplate(name):
			for i := range storage.Volumes {
				if state.MountSourceMatches(name, storage.Volumes[i].Name) {
					use(&storage.Volumes[i], u)
				}
			}
		case storage.Volume(name) != nil:
			use(storage.Volume(name), u)
		}
	}
	owned := func(m state.DataMount, owner string, u workloadUsingSource) {
		mounted(m, u)
		if s := f.sources[sourceKey{kind: state.DataVolume, node: n.Name, subject: m.Source}]; s != nil {
			s.AnonymousVolumeOwner = cmp.Or(s.AnonymousVolumeOwner, owner+":"+m.AnonymousAt)
		}
	}
	for i := range f.Swarm.Applications {
		a := &f.Swarm.Applications[i]
		for _, m := range a.Mounts {
			if !isPerTaskMount(m) {
				mounted(m, userForService(a))
			}
		}
	}
	for i := range storage.Containers {
		c := &storage.Containers[i]
		for _, m := range c.Mounts {
			switch {
			case m.AnonymousAt != "" && c.Service == "":
				owned(m, c.Name, f.userForRecreation(c))
			case m.AnonymousAt != "":
				if f.isSoleAnonymousVolume(c, m) {
					owned(m, c.Service, f.userForContainer(c))
				} else if a := f.services[c.Service]; a != nil && a.MountsVolume(m.Source) {
					// The spec names an anonymous volume, as it does after an abandoned move.
					mounted(m, f.userForContainer(c))
				}
			case !f.isMountOfSingleTask(c, m):
				mounted(m, f.userForContainer(c))
			}
		}
	}
	f.forEachRemovedContainerSource(n, state.DataVolume, func(name string, u workloadUsingSource) {
		mounted(state.DataMount{Type: state.MountVolume, Source: name}, u)
	})
}

// mayHoldData reports whether a volume of the node can hold application data.
func (n *Node) mayHoldData(v *state.LocalVolume) bool {
	return v.Type != "tmpfs" && (v.Device == "" || MayHoldApplicationData(v.Device, n.dataRoot()))
}

// addVolume adds the source for a volume of an observed node, and returns it.
func (f *sourceFinder) addVolume(n *Node, v *state.LocalVolume) *Source {
	s := f.ensureSource(sourceKey{kind: state.DataVolume, node: n.Name, subject: v.Name})
	s.IsOnNetworkShare = v.Shared
	s.Bytes = v.Bytes
	s.IsExcludedByLabel = v.Excluded
	s.bindDevicePath = v.Device
	s.shrinkLabels.onVolume = v.MayShrink
	s.UnreadableReason = n.dataRootExclusionReason(v.Device)
	if p := n.observedStorage().Path(v.Device); p != nil {
		s.setPathDetails(n, p)
	}
	return s
}

// forEachRemovedContainerSource calls use for each source of the given kind that, according to the newest backups,
// belongs to a standalone container that the node no longer has, as after `docker compose down`. It skips anonymous
// volumes, because no later container would get them.
func (f *sourceFinder) forEachRemovedContainerSource(n *Node, kind string, use func(subject string, u workloadUsingSource)) {
	for i := range f.PreviouslyDiscoveredSources {
		d := &f.PreviouslyDiscoveredSources[i]
		if len(d.Containers) == 0 || d.Kind != kind || d.Anonymous != "" {
			continue
		}
		if mayBeHere := d.Node == n.Name || f.nodeByName(d.Node) == nil; !mayBeHere {
			continue
		}
		for _, name := range d.Containers {
			if !slices.ContainsFunc(n.observedStorage().Containers, func(c state.LocalContainer) bool { return c.Name == name }) {
				use(state.UnescapeSourceNameWithoutNode(d.Name), workloadUsingSource{container: name, isTemporary: true})
			}
		}
	}
}

// isPerTaskMount reports whether a mount's source is a template that gives each task its own volume or directory, which
// no later task sees.
func isPerTaskMount(m state.DataMount) bool {
	return strings.Contains(m.Source, ".Task.ID") || strings.Contains(m.Source, ".Task.Name")
}

// isMountOfSingleTask reports whether a mount of a task's container belongs to that task alone. That is true if it
// comes from a per-task template, or if the task has ended and its service no longer has the mount.
func (f *sourceFinder) isMountOfSingleTask(c *state.LocalContainer, m state.DataMount) bool {
	a := f.services[c.Service]
	if a == nil {
		return false
	}
	matches := func(perTask bool) bool {
		return slices.ContainsFunc(a.Mounts, func(o state.DataMount) bool {
			return isPerTaskMount(o) == perTask && state.MountSourceMatches(o.Source, m.Source)
		})
	}
	return (matches(true) || !c.Running) && !matches(false)
}

func (n *Node) dataRoot() string {
	if n.Host == nil {
		return ""
	}
	return n.Host.Engine.DataRoot
}

// dataRootExclusionReason returns the reason why a directory that contains Docker's data root is not backed up, or ""
// for any other directory. Restoring such a directory would move Docker's own files aside.
func (n *Node) dataRootExclusionReason(dir string) string {
	if dir == "" || !state.IsPathWithin(n.dataRoot(), dir) {
		return ""
	}
	return "it holds the engine's own directory " + n.dataRoot() +
		", so give the data in it directory blocks and exclude it"
}

// mountedVolumeName returns the name of the volume that a mount uses on this node, or "" if it uses none. A bind mount
// uses a volume if its source lies in the volume's directory.
func (n *Node) mountedVolumeName(m state.DataMount) string {
	if m.Type == state.MountVolume {
		return state.ExpandNodeTemplate(m.Source, n.ID, n.Hostname)
	}
	below, isVolume := strings.CutPrefix(m.Source, n.dataRoot()+"/volumes/")
	if !isVolume {
		return ""
	}
	name, _, _ := strings.Cut(below, "/")
	return name
}

// bindMount is a host path on one node, together with the service or container that bind-mounts it.
type bindMount struct {
	path string
	user workloadUsingSource
}

// dataBindMountsOnNode returns the bind-mounted host paths on a node that may hold application data. A service without a task on
// any node contributes its paths on every node where it could run.
func (f *sourceFinder) dataBindMountsOnNode(n *Node) (list []bindMount) {
	add := func(source string, u workloadUsingSource) {
		if path.IsAbs(source) && !state.IsTemplate(source) && MayHoldApplicationData(source, n.dataRoot()) {
			list = append(list, bindMount{source, u})
		}
	}
	for i := range f.Swarm.Applications {
		a := &f.Swarm.Applications[i]
		for _, m := range a.Mounts {
			if m.Type != state.MountBind || isPerTaskMount(m) {
				continue
			}
			for _, t := range f.tasksOrPlaceholderOnNode(a, n) {
				add(state.ExpandTaskTemplate(m.Source, t, n.Hostname), userForService(a))
			}
		}
	}
	for _, h := range f.CurrentDataLocations {
		if h.Kind == state.DataDirectory && h.Node == n.Name && !h.IsHostLost {
			add(h.VolumeNameOrPath, userForService(f.services[h.Service]))
		}
	}
	if n.observedStorage() == nil {
		return list
	}
	for i := range n.observedStorage().Containers {
		c := &n.observedStorage().Containers[i]
		for _, m := range c.Mounts {
			if m.Type == state.MountBind && !f.isMountOfSingleTask(c, m) {
				add(m.Source, f.userForContainer(c))
			}
		}
		for _, file := range c.ProjectFiles {
			if c.IsStandalone() {
				add(file, f.userForRecreation(c))
			}
		}
	}
	f.forEachRemovedContainerSource(n, state.DataDirectory, add)
	return list
}

// tasksOrPlaceholderOnNode returns a service's tasks on a node. If the service has no task on any node, it returns a
// placeholder for the first task, provided that the node was observed and satisfies the service's constraints.
func (f *sourceFinder) tasksOrPlaceholderOnNode(a *state.Application, n *Node) []state.PlannedTask {
	placed := slices.DeleteFunc(slices.Clone(a.Tasks), func(t state.PlannedTask) bool { return t.NodeID == "" })
	if len(placed) > 0 || n.observedStorage() == nil {
		return slices.DeleteFunc(placed, func(t state.PlannedTask) bool { return t.NodeID != n.ID })
	}
	at := slices.IndexFunc(f.Swarm.Nodes, func(e state.SwarmNode) bool { return e.ID == n.ID })
	if at < 0 || len(placement.UnsatisfiedConstraints(&f.Swarm.Nodes[at], state.OwnConstraints(a.Constraints))) > 0 {
		return nil
	}
	return []state.PlannedTask{{Slot: 1, NodeID: n.ID}}
}

// HostPathsToInspect returns the sorted paths that must be inspected on a host: those that services and containers mount,
// those that the newest backups list, and those recorded as the home of a service's data. swarm may be nil.
func HostPathsToInspect(swarm *state.Swarm, h *state.Host, listed []state.BackupData) []string {
	if swarm == nil {
		swarm = &state.Swarm{}
	}
	paths := bindPathsWithPossibleCopies(swarm, h)
	for _, b := range newFinder(DiscoveryInput{Swarm: swarm}).dataBindMountsOnNode(
		&Node{ID: h.NodeID(), Hostname: h.Hostname, Host: h}) {
		paths = insertSortedUnique(paths, b.path)
	}
	if h.Storage != nil {
		for _, v := range h.Storage.Volumes {
			if MayHoldApplicationData(v.Device, h.Engine.DataRoot) {
				paths = insertSortedUnique(paths, v.Device)
			}
		}
	}
	for _, d := range listed {
		paths = insertSortedUnique(paths, d.RealPath())
		if d.Kind == state.DataDirectory {
			paths = insertSortedUnique(paths, d.Location())
		}
		if d.Dump == nil {
			continue
		}
		for _, m := range d.Dump.Mounts {
			if m.Type == state.MountBind && !state.IsTemplate(m.Source) {
				paths = insertSortedUnique(paths, m.Source)
			}
		}
	}
	return paths
}

// addBindMountSources adds a source for each bind-mounted file and directory on a node, and for each other file system
// that is mounted below them.
func (f *sourceFinder) addBindMountSources(n *Node) {
	nested := lists.Filter(n.observedStorage().Paths, func(p state.LocalPath) bool {
		return p.Nested || f.layoutOfUnmountedFileSystem(n, p) != nil
	})
	for _, b := range slices.Concat(f.dataBindMountsOnNode(n), f.leftBehindBindMounts(n)) {
		f.addBindMountSource(n, b)
		for _, p := range nested {
			if p.Path == b.path || !state.IsPathWithin(p.Path, b.path) {
				continue
			}
			if s := f.addBindMountSource(n, bindMount{p.Path, b.user}); s != nil && !p.Nested {
				s.lastLayoutIfUnreadable = f.layoutOfUnmountedFileSystem(n, p)
				s.mountPoint = p.Real // This keeps the enclosing directory's copy from counting as a backup of the path.
				s.UnreadableReason = "its file system is not mounted on " + n.Name +
					", so mount it, or remove or exclude the directory if it is empty"
			}
		}
	}
}

// addBindMountSource adds the source for one bind-mounted path, and returns it. It returns nil if the path is missing,
// is a special file or leads to no application data.
func (f *sourceFinder) addBindMountSource(n *Node, b bindMount) *Source {
	p := n.observedStorage().Path(b.path)
	if p == nil {
		p = &state.LocalPath{}
	}
	leadsToData := p.Real == "" || MayHoldApplicationData(p.Real, n.dataRoot())
	if p.Kind == state.PathMissing || p.Kind == state.PathSpecial || !leadsToData {
		return nil
	}
	s := f.ensureSource(sourceKey{kind: state.DataDirectory, node: n.Name, subject: b.path})
	s.IsFile = p.Kind == state.PathFile
	s.setPathDetails(n, p)
	s.UnreadableReason = cmp.Or(n.dataRootExclusionReason(b.path), n.dataRootExclusionReason(p.Real))
	switch {
	case strings.ContainsAny(b.path, "\n\r"):
		s.UnreadableReason = "its path contains a line break, so rename or exclude it"
	case p.Kind == "":
		s.UnreadableReason = n.Name + " gives no answer for that path"
	}
	s.addUser(b.user)
	return s
}

// addUnobservedNodeSources adds, as unreadable, the sources that the services' specs imply for a node whose host was
// not observed.
func (f *sourceFinder) addUnobservedNodeSources(n *Node) {
	add := func(kind, subject string, shared bool, u workloadUsingSource) {
		s := f.ensureSource(sourceKey{kind: kind, node: n.Name, subject: subject})
		s.IsOnNetworkShare = shared
		s.UnreadableReason = n.Name + " was not checked"
		s.NodeLacksConnection = !n.HasConfiguredConnection
		s.addUser(u)
	}
	for i := range f.Swarm.Applications {
		a := &f.Swarm.Applications[i]
		for _, m := range a.Mounts {
			if m.Type != state.MountVolume || isPerTaskMount(m) {
				continue
			}
			if m.Device != "" && !MayHoldApplicationData(m.Device, "") {
				continue
			}
			for _, t := range f.tasksOrPlaceholderOnNode(a, n) {
				u := userForService(a)
				u.isRunning = t.Running
				add(state.DataVolume, state.ExpandTaskTemplate(m.Source, t, n.Hostname), m.Shared, u)
			}
		}
	}
	for _, b := range f.dataBindMountsOnNode(n) {
		add(state.DataDirectory, b.path, false, b.user)
	}
}

// addMissingSourcesAsUnreadable adds, as unreadable, each source of the newest backups whose node can't be observed, or
// that a service needs although no node has it. New backups then report the source as missing, and retention keeps its
// last copy.
func (f *sourceFinder) addMissingSourcesAsUnreadable() {
	// An unused copy on another node does not replace a source that was lost.
	anywhere, inUse := map[sourceKey]bool{}, map[sourceKey]bool{}
	for key, s := range f.sources {
		key = sourceKey{kind: key.kind, subject: key.subject}
		anywhere[key] = true
		if s.isMountedByRunningContainer || s.IsOnNetworkShare || s.Kind == state.DataImage {
			inUse[key] = true
		}
	}
	for _, d := range slices.DeleteFunc(slices.Clone(f.PreviouslyDiscoveredSources), IsSystemDirectory) {
		subject := d.Subject()
		if d.Image != nil {
			subject = d.Image.Reference
		}
		key := sourceKey{kind: d.Kind, node: d.Node, subject: subject}
		onAnyNode := sourceKey{kind: d.Kind, subject: subject}
		n := f.nodeByName(d.Node)
		users := f.activeServicesReferencing(d.Kind, subject)
		down := f.downServiceOwningAnonymousVolume(d)
		isOnAnotherNode := inUse[onAnyNode] || (n == nil && anywhere[onAnyNode])
		isThere := f.sources[key] != nil || isOnAnotherNode
		isUnchecked := n != nil && n.HasConfiguredConnection && n.observedStorage() == nil
		isMissedByContainers := len(d.Containers) > 0 && !isThere
		switch {
		case isUnchecked && (d.Kind != state.DataImage || isMissedByContainers):
			f.ensureSource(key).setUnreadableAsBackedUp(d, d.Node+" was not checked")
		case d.IsIdleVolume() && len(users) == 0 && f.sources[key] == nil && f.awaitsReplacementHost(d):
			f.ensureSource(key).setUnreadableAsBackedUp(d, d.Node+" has left the swarm, and its data is not restored yet")
		case down != nil && !isThere:
			s := f.ensureSource(key)
			s.UnreadableReason = "its service has no running task"
			s.AnonymousVolumeOwner = state.UnescapeSourceNameWithoutNode(d.Name)
			s.addUser(userForService(down))
		case isThere || len(users) == 0:
		default:
			s := f.ensureSource(key)
			switch {
			case isUnchecked:
				s.UnreadableReason = d.Node + " was not checked"
			case anywhere[onAnyNode]:
				s.UnreadableReason = d.Node + " does not have it any more"
			default:
				s.UnreadableReason = "no node that was checked has it any more"
			}
			for _, a := range users {
				s.addUser(userForService(a))
			}
			inUse[onAnyNode] = true
		}
	}
}

// setUnreadableAsBackedUp marks s as unreadable, and takes its users and its layout from the backed-up source d.
func (s *Source) setUnreadableAsBackedUp(d state.BackupData, reason string) {
	s.UnreadableReason = reason
	s.IsFile = d.File
	s.IsOnNetworkShare = d.Shared
	s.hasNonExcludedUser = true
	s.lastLayoutIfUnreadable = d.Layout
	s.Containers = d.Containers
	if s.IsIdle = d.IsIdleVolume() && len(s.Services)+len(s.Containers) == 0; s.IsIdle {
		s.IsOutdatedCopyOnOtherNode = d.IsLeftBehind
	}
	if d.Anonymous != "" {
		s.AnonymousVolumeOwner = state.UnescapeSourceNameWithoutNode(d.Name)
	}
	if v, isOfService := d.ServiceVolume(); isOfService {
		s.Services = insertSortedUnique(s.Services, v.Service)
	}
}

// AwaitedSourceReason is the clause that explains why no backup reads a source in DiscoveryInput.AwaitedSourceIDs.
const AwaitedSourceReason = "the data was excluded from a restore, and has not been restored since"

// addAwaitedSources adds, as unreadable, the awaited sources that nothing else keeps listed. Their containers do not
// exist yet and their services have no tasks, so they would otherwise seem to be abandoned.
func (f *sourceFinder) addAwaitedSources() {
	for _, d := range f.PreviouslyDiscoveredSources {
		if !slices.Contains(f.AwaitedSourceIDs, d.ID()) {
			continue
		}
		isListed := false
		for key := range f.sources {
			isSamePlace := key.node == d.Node || d.Shared || f.nodeByName(d.Node) == nil
			isSameData := key.kind == d.Kind && key.subject == d.Subject()
			isListed = isListed || isSamePlace && isSameData
		}
		if !isListed {
			key := sourceKey{kind: d.Kind, node: d.Node, subject: d.Subject()}
			f.ensureSource(key).setUnreadableAsBackedUp(d, AwaitedSourceReason)
		}
	}
}

// activeServicesReferencing returns the services that should be running and whose specs name the given volume, path or image.
// It skips jobs and services that are scaled to zero.
func (f *sourceFinder) activeServicesReferencing(kind, subject string) (list []*state.Application) {
	for i := range f.Swarm.Applications {
		a := &f.Swarm.Applications[i]
		isScaledToZero := a.Mode == state.ModeReplicated && a.Replicas == 0
		if a.IsJob() || isScaledToZero {
			continue
		}
		if specReferencesSource(a, kind, subject) {
			list = append(list, a)
		}
	}
	return list
}

// specReferencesSource reports whether a service's spec names the given volume, path or image literally, without a
// template.
func specReferencesSource(a *state.Application, kind, subject string) bool {
	if kind == state.DataImage {
		return a.Image == subject
	}
	return slices.ContainsFunc(a.Mounts, func(m state.DataMount) bool { return m.Source == subject })
}
