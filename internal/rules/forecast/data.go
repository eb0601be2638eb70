package forecast

import (
	"cmp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// dataLocation is a volume or a directory on a node's own disk in which a task keeps data.
type dataLocation struct {
	// kind is the kind of source, such as state.DataVolume.
	kind string
	// nameOrPath is the volume's name or the directory's path. For a database in no volume, it is the service's name.
	nameOrPath string
	// endsWithContainer is set if the files are lost with the task's container, because they are in an anonymous volume
	// or in no volume.
	endsWithContainer bool
}

// sourceID returns the source ID that flags such as -only use for the location, for example "volume.pg".
func (p dataLocation) sourceID() string {
	return p.kind + "." + state.DiscoveredSourceName(p.nameOrPath, "")
}

// locationFromSourceID returns the location that a source ID such as "volume.pg" refers to.
func locationFromSourceID(id string) dataLocation {
	kind, name, _ := strings.Cut(id, ".")
	return dataLocation{kind: kind, nameOrPath: state.UnescapeSourceNameWithoutNode(name)}
}

func (p dataLocation) source() *cluster.Source {
	if p.kind == state.DataVolume {
		return &cluster.Source{Kind: p.kind, Volume: p.nameOrPath}
	}
	return &cluster.Source{Kind: p.kind, Path: p.nameOrPath}
}

// isWithin reports whether the location is the given volume or directory, or is inside the given directory.
func (p dataLocation) isWithin(kind, subject string) bool {
	if p.kind != kind {
		return false
	}
	if p.nameOrPath == subject {
		return true
	}
	return kind == state.DataDirectory && subject != "" && state.IsPathWithin(p.nameOrPath, subject)
}

// taskData records which volumes and directories hold a task's data, and on which node they are.
type taskData struct {
	// homeNode is the node that holds the data, or nil if the task has no data.
	homeNode  *Node
	locations []dataLocation
}

// restoreStep is a plan step that restores a volume, a directory or a database dump on a node.
type restoreStep struct {
	// nodeName is the target node's name in the configuration.
	nodeName string
	step     document.Step
}

// restoresDataFrom reports whether the step restores the data that the home node had in p. A volume or directory of the
// same name that was backed up on another node does not count.
func (r restoreStep) restoresDataFrom(p dataLocation, home *Node) bool {
	_, from, isOneOfSeveral := strings.Cut(r.step.DataRestore.Name, "@")
	isOfReplacedNode := home.Declared != nil && slices.Contains(home.Declared.Declared.Replaces, from)
	isOfHome := !isOneOfSeveral || from == home.Name || isOfReplacedNode
	return isOfHome && p.isWithin(r.step.DataRestore.Kind, cmp.Or(r.step.DataRestore.Volume, r.step.DataRestore.Path))
}

// restoresVolumeWithoutNodeSuffix reports whether the step restores a volume whose name in the backup has no "@node" suffix. That
// is the only copy of the volume, or the copy that was in use.
func (r restoreStep) restoresVolumeWithoutNodeSuffix() bool {
	return r.step.DataRestore.Kind == state.DataVolume && !strings.Contains(r.step.DataRestore.Name, "@")
}

// dataOfTask returns the data of a task and the node that holds it, and caches the result in the task. That node is the one
// that runs the task, or else the one to which requeen has constrained the service, or else the recorded home of the
// data. If no home is recorded, it is the node that last ran the task, or else the node on which the newest backup read
// the data.
func (s *service) dataOfTask(t *task) *taskData {
	if t.cachedData != nil {
		return t.cachedData
	}
	t.cachedData = &taskData{}
	if s.IsJob() {
		return t.cachedData
	}
	home := cmp.Or(s.dataHomeBeforeSwarmRestore(), t.originalNode, s.originallyTiedNode())
	isRecorded := false
	if home == nil {
		home, isRecorded = s.recordedHome(t)
	}
	if !isRecorded {
		home = cmp.Or(home, t.lastNode)
	}
	for _, p := range s.dataLocations(t.slot, &Node{}) {
		if home != nil || isRecorded {
			break
		}
		if c := s.world.newestBackupOf(p, ""); c != nil {
			home = s.world.findOrAddFormerNode(state.BackupNode{Name: c.Data.Node, NodeID: c.Data.NodeID})
		}
	}
	if home == nil {
		return t.cachedData
	}
	s.world.adoptNameFromBackup(home)
	if places := append(s.dataLocations(t.slot, home), s.containerBoundLocations(home)...); len(places) > 0 {
		t.cachedData = &taskData{home, places}
	}
	return t.cachedData
}

// originallyTiedNode returns the node to which requeen's placement constraint kept the service before the simulated
// changes, or nil if there is no such node.
func (s *service) originallyTiedNode() *Node {
	tie := state.HomeIn(s.Constraints)
	if tie.Block() != "" {
		return lists.Find(s.world.nodes, func(n *Node) bool {
			return !n.joinsDuringSimulation && n.Declared != nil && n.Name == tie.Block()
		})
	}
	if tie != "" && !tie.Comes() {
		return s.world.findOrAddFormerNode(state.BackupNode{NodeID: string(tie), Hostname: state.HostnameIn(s.Constraints)})
	}
	// A host that has joined with the hostname of a lost host may not have that host's data.
	named := lists.Filter(s.world.nodes, func(n *Node) bool {
		return tie != "" && !n.joinsDuringSimulation && tie.Is(&n.SwarmNode)
	})
	return cmp.Or(lists.Find(named, (*Node).WasLostBeforeChanges), lists.Find(named, (*Node).AcceptsNewTasks))
}

// dataLocations returns the volumes and directories in which the task in a slot has data that it could lose on node n.
func (s *service) dataLocations(slot int, n *Node) (list []dataLocation) {
	for _, m := range s.Mounts {
		p := dataLocation{kind: m.Kind(),
			nameOrPath: state.ExpandTaskTemplate(m.Source, state.PlannedTask{Slot: slot, NodeID: n.ID}, n.Hostname)}
		isSpared := s.world.isRecovery() && s.world.needsNoRestore(m)
		if !cluster.MayHoldNodeLocalData(m) || isSpared || state.IsTemplate(p.nameOrPath) {
			continue
		}
		// No task starts without a mounted directory, so a service that is down needs even a disposable one restored.
		isNeededToStart := m.Directory() != "" && !s.Ran() && (s.IsRefused() || s.IsUnplaced())
		if s.world.cluster.Durability.IsDisposable(p.sourceID()) && !isNeededToStart {
			continue
		}
		if s.world.mayBeOnLocalDisk(p, n) && !s.isExcludedFromBackups(p, n) {
			list = append(list, p)
		}
	}
	return list
}

// containerBoundLocations returns the service's data on node n that is lost with its container: databases that are in
// no named volume, and anonymous volumes in which a backup has found lasting files.
func (s *service) containerBoundLocations(n *Node) (list []dataLocation) {
	if n.observedStorage() == nil || s.Excluded {
		return nil
	}
	c := s.world.cluster
	for _, source := range c.Sources.Inventory().Sources {
		target, isOwn := strings.CutPrefix(source.AnonymousVolumeOwner, s.Name+":")
		if !isOwn || source.ReadFromNodeName != n.Name || c.Durability.IsDisposable(source.ID()) {
			continue
		}
		p := dataLocation{state.DataVolume, state.ServiceVolume{Service: s.Name, Target: target}.String(), true}
		held := s.world.newestBackupOf(p, n.ID)
		db := c.Workloads.AnonymousDatabaseOf(s.Name)
		hasFiles := held != nil && held.Data.Lasting != nil && held.Data.Lasting.Files > 0
		holdsDatabase := db != nil && db.Volume == source.VolumePathOrImageReference
		if (hasFiles || holdsDatabase) && !source.IsExcludedByLabel && !s.isExcludedFromBackups(p, n) {
			list = append(list, p)
		}
	}
	isOwnDatabase := func(db state.Database) bool { return db.Name == s.Name }
	if slices.ContainsFunc(c.Sources.DatabasesOutsideAnyMount(), isOwnDatabase) && len(list) == 0 {
		list = append(list, dataLocation{state.DatabaseIDPrefix, s.Name, true})
	}
	return list
}

// mayBeOnLocalDisk reports whether a volume or directory may be on the node's own disk, as opposed to shared storage.
func (w *World) mayBeOnLocalDisk(p dataLocation, n *Node) bool {
	storage := n.observedStorage()
	if storage == nil {
		c := w.newestBackupOf(p, "")
		return c == nil || !c.Data.Shared
	}
	return cluster.MayBeOnLocalDisk(storage, p.source())
}

// isExcludedFromBackups reports whether a volume or directory on a node is deliberately excluded from backups.
func (s *service) isExcludedFromBackups(p dataLocation, n *Node) bool {
	source := p.source()
	source.Node = n.Name
	return cluster.IsExcludedFromBackups(s.world.cluster.Declared, s.Application, source, n.observedStorage())
}

// dataMissingOn returns the volumes and directories whose data the task would not have if it started on node n.
func (s *service) dataMissingOn(t *task, n *Node) []dataLocation {
	d := s.dataOfTask(t)
	if s.getsDumpLoaded {
		return nil
	}
	return lists.Filter(d.locations, func(p dataLocation) bool {
		return p.endsWithContainer || !s.world.hasDataFrom(n, p, d.homeNode)
	})
}

// hasDataFrom reports whether node n has the data that the home node had in p, or gets that data from a restore step.
func (w *World) hasDataFrom(n *Node, p dataLocation, home *Node) bool {
	d := n.Declared
	restoresOnNode := func(r restoreStep) bool { return r.nodeName == d.Declared.Name && r.restoresDataFrom(p, home) }
	switch {
	case n == home:
		return true
	case d == nil:
		return false
	case d == home.Declared && !home.wasLostBeforeChanges: // The host has left the swarm and joined it again.
		return true
	case slices.ContainsFunc(w.restoreSteps, restoresOnNode):
		return true
	case !home.wasLostBeforeChanges, d.ContentAt(p.source()).IsMissingOrEmpty():
		return false
	case w.cluster.Membership.RejoinedNodeByFormerID(home.ID) == d:
		return true
	}
	if c := w.newestBackupOf(p, home.ID); c != nil {
		return hostHasBackedUpData(c, d)
	}
	// No backup has this data, so whatever the successor holds is the best copy.
	return w.Successor(home) == d && (!d.Fresh() || d.ContentAt(p.source()) == cluster.ContentData)
}

// RunningPredecessorsBySuccessor maps declared nodes to the undeclared nodes that they replace and that are still
// running. Undeclared nodes without a successor are listed under the nil key.
func (w *World) RunningPredecessorsBySuccessor() map[*cluster.Node][]*Node {
	predecessors := map[*cluster.Node][]*Node{}
	for _, old := range w.nodes {
		if old.Declared == nil && !old.wasLostBeforeChanges {
			w.adoptNameFromBackup(old)
			n := w.cluster.Membership.Successor(old.Name, old.ID)
			predecessors[n] = append(predecessors[n], old)
		}
	}
	return predecessors
}

// DurableSourceIDsOn returns the source IDs of the data that a node held before the simulated changes, except for disposable
// data.
func (w *World) DurableSourceIDsOn(n *Node) (ids []string) {
	for _, s := range w.services {
		for _, t := range s.tasks {
			if d := s.dataOfTask(t); d.homeNode == n {
				ids = append(ids, lists.Map(d.locations, dataLocation.sourceID)...)
			}
		}
	}
	for _, h := range w.cluster.Homes.All() {
		if slices.Contains(w.nodesOfHosts(h.Hosts), n) {
			ids = append(ids, h.ID)
		}
	}
	isThere := func(d state.BackupData) bool {
		return d.NodeID == n.ID && !d.IsLeftBehind && d.Image == nil && d.Dump == nil && !d.Shared && !d.Missing
	}
	hasDataOfNode := func(b *state.Backup) bool { return slices.ContainsFunc(b.Data, isThere) }
	if b := w.cluster.History.NewestUsableBackup(hasDataOfNode); b != nil {
		ids = append(ids, lists.Map(lists.Filter(b.Data, isThere), state.BackupData.ID)...)
	}
	return slices.DeleteFunc(lists.SortedUnique(ids), w.cluster.Durability.IsDisposable)
}

// Successor returns the declared node that replaces a node which has left the swarm or is lost, or nil if there is
// none.
func (w *World) Successor(old *Node) *cluster.Node {
	c := w.cluster
	heir := c.Membership.Successor(old.Name, old.ID)
	if heir == nil {
		heir = lists.Find(c.Membership.Nodes, func(n *cluster.Node) bool {
			return slices.ContainsFunc(c.Membership.OldEntries(n), func(e *state.SwarmNode) bool { return e.ID == old.ID })
		})
	}
	if heir == nil {
		return nil
	}
	if old.wasLostBeforeChanges && (heir == old.Declared || heir.Host.Looked != state.Present) {
		return nil
	}
	return heir
}

// mountsLocation reports whether the service mounts the volume or directory.
func (s *service) mountsLocation(p dataLocation) bool {
	switch p.kind {
	case state.DataVolume:
		return s.MountsVolume(p.nameOrPath)
	case state.DataDirectory:
		return s.UsesPath(p.nameOrPath)
	}
	return false
}

// applicationName returns the name of the service's stack, or the service's own name if it is in no stack.
func (s *service) applicationName() string { return cmp.Or(s.Stack, s.Name) }

// missingBindPathOrImage returns what node n is known to be missing for the service's tasks to start: the path of a bind
// mount, or missingImageText for an image that no registry may have. It returns "" if nothing is known to be missing.
// Swarm still tries such a node before it moves on to the others.
func (s *service) missingBindPathOrImage(n *Node) string {
	storage := n.observedStorage()
	if storage == nil || s.world.isRecovery() || s.world.nodeNamesGettingImages[n.Name] {
		return ""
	}
	for _, m := range s.Mounts {
		isRestored := slices.ContainsFunc(s.world.restoreSteps, func(r restoreStep) bool { return r.nodeName == n.Name })
		path := storage.Path(m.Source)
		isMissing := path != nil && path.Kind == state.PathMissing
		if m.Type == state.MountBind && isMissing && !isRestored {
			return m.Source
		}
	}
	if isLocal, mayBeLocal := s.isImageLocalOnly(); (isLocal || mayBeLocal) && storage.Resolve(s.Image) == nil {
		return missingImageText
	}
	return ""
}

// missingImageText is the result of missingBindPathOrImage for a node that does not have the service's image.
const missingImageText = "its image"

// mayPullMissingImage reports whether the node is missing only the service's image, and may be able to pull it from a
// registry.
func (s *service) mayPullMissingImage(n *Node) bool {
	isLocal, _ := s.isImageLocalOnly()
	return !isLocal && s.missingBindPathOrImage(n) == missingImageText
}

// isImageLocalOnly reports whether the service's image exists only on nodes, and in no registry. isLocal is true if a node
// has the image without having pulled or pushed it. mayBeLocal is true if that can't be determined, because
// containerd's image store gives every image a digest.
func (s *service) isImageLocalOnly() (isLocal, mayBeLocal bool) {
	if s.Image == "" || state.IsImmutableImageReference(s.Image) ||
		s.world.cluster.Observed.Registries[s.Image].Has == state.Present {
		return false, false
	}
	isLocal = strings.HasPrefix(s.Image, "localhost/")
	for _, t := range s.allTasks() {
		if t.originalNode == nil || t.originalNode.observedStorage() == nil {
			continue
		}
		if image := t.originalNode.observedStorage().Resolve(s.Image); image != nil {
			isLocal = isLocal || len(image.Digests) == 0
			mayBeLocal = mayBeLocal || t.originalNode.Declared.Host.Engine.ContainerdImages
		}
	}
	return isLocal, mayBeLocal
}
