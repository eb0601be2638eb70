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

// place is a volume or a directory on a node's own disk in which a task keeps data.
type place struct {
	// kind is the kind of source, such as state.DataVolume.
	kind string
	// subject is the volume's name or the directory's path. For a database in no volume, it is the service's name.
	subject string
	// isVolatile is set if the files are lost with the task's container, because they are in an anonymous volume or
	// in no volume.
	isVolatile bool
}

// id returns the source ID that flags such as -only use for the location, for example "volume.pg".
func (p place) id() string { return p.kind + "." + state.SourceName(p.subject, "") }

// placeNamed returns the location that a source ID such as "volume.pg" refers to.
func placeNamed(id string) place {
	kind, name, _ := strings.Cut(id, ".")
	return place{kind: kind, subject: state.SourceSubject(name)}
}

func (p place) source() *cluster.Source {
	if p.kind == state.DataVolume {
		return &cluster.Source{Kind: p.kind, Volume: p.subject}
	}
	return &cluster.Source{Kind: p.kind, Path: p.subject}
}

// liesIn reports whether the location is the given volume or directory, or is inside the given directory.
func (p place) liesIn(kind, subject string) bool {
	if p.kind != kind {
		return false
	}
	if p.subject == subject {
		return true
	}
	return kind == state.DataDirectory && subject != "" && state.Within(p.subject, subject)
}

// taskData records which volumes and directories hold a task's data, and on which node they are.
type taskData struct {
	// home is the node that holds the data, or nil if the task has no data.
	home   *Node
	places []place
}

// restored is a plan step that restores a volume, a directory or a database dump on a node.
type restored struct {
	// node is the target node's name in the configuration.
	node string
	step document.Step
}

// holds reports whether the step restores the data that the home node had in p. A volume or directory of the same name
// that was backed up on another node does not count.
func (r restored) holds(p place, home *Node) bool {
	_, from, isOneOfSeveral := strings.Cut(r.step.DataRestore.Name, "@")
	isOfReplacedNode := home.Declared != nil && slices.Contains(home.Declared.Declared.Replaces, from)
	isOfHome := !isOneOfSeveral || from == home.Name || isOfReplacedNode
	return isOfHome && p.liesIn(r.step.DataRestore.Kind, cmp.Or(r.step.DataRestore.Volume, r.step.DataRestore.Path))
}

// isVolumeInUse reports whether the step restores a volume whose name in the backup has no "@node" suffix. That is the
// only copy of the volume, or the copy that was in use.
func (r restored) isVolumeInUse() bool {
	return r.step.DataRestore.Kind == state.DataVolume && !strings.Contains(r.step.DataRestore.Name, "@")
}

// dataOf returns the data of a task and the node that holds it, and caches the result in the task. That node is the one
// that runs the task, or else the one to which requeen has constrained the service, or else the recorded home of the
// data. If no home is recorded, it is the node that last ran the task, or else the node on which the newest backup read
// the data.
func (s *service) dataOf(t *task) *taskData {
	if t.data != nil {
		return t.data
	}
	t.data = &taskData{}
	if s.IsJob() {
		return t.data
	}
	home := cmp.Or(s.homeBeforeRestore(), t.was, s.tiedNode())
	isRecorded := false
	if home == nil {
		home, isRecorded = s.recordedHome(t)
	}
	if !isRecorded {
		home = cmp.Or(home, t.last)
	}
	for _, p := range s.places(t.slot, &Node{}) {
		if home != nil || isRecorded {
			break
		}
		if c := s.world.newestCopy(p, ""); c != nil {
			home = s.world.former(state.BackupNode{Name: c.Held.Node, NodeID: c.Held.NodeID})
		}
	}
	if home == nil {
		return t.data
	}
	s.world.nameAsBackedUp(home)
	if places := append(s.places(t.slot, home), s.volatilePlaces(home)...); len(places) > 0 {
		t.data = &taskData{home, places}
	}
	return t.data
}

// tiedNode returns the node to which requeen's placement constraint kept the service before the simulated changes, or
// nil if there is no such node.
func (s *service) tiedNode() *Node {
	tie := state.HomeIn(s.Constraints)
	if tie.Block() != "" {
		return lists.Find(s.world.nodes, func(n *Node) bool { return !n.isNew && n.Declared != nil && n.Name == tie.Block() })
	}
	if tie != "" && !tie.Comes() {
		return s.world.former(state.BackupNode{NodeID: string(tie), Hostname: state.HostnameIn(s.Constraints)})
	}
	// A host that has joined with the hostname of a lost host may not have that host's data.
	named := lists.Filter(s.world.nodes, func(n *Node) bool { return tie != "" && !n.isNew && tie.Is(&n.SwarmNode) })
	return cmp.Or(lists.Find(named, (*Node).IsLost), lists.Find(named, (*Node).TakesTasks))
}

// places returns the volumes and directories in which the task in a slot has data that it could lose on node n.
func (s *service) places(slot int, n *Node) (list []place) {
	for _, m := range s.Mounts {
		p := place{kind: m.Kind(), subject: state.FillTask(m.Source, state.PlannedTask{Slot: slot, NodeID: n.ID}, n.Hostname)}
		isSpared := s.world.isRecovery() && s.world.isSpared(m)
		if !cluster.MayHoldData(m) || isSpared || state.IsTemplate(p.subject) {
			continue
		}
		// No task starts without a mounted directory, so a service that is down needs even a disposable one restored.
		isNeededToStart := m.Directory() != "" && !s.Ran() && (s.IsRefused() || s.IsUnplaced())
		if s.world.cluster.Durability.IsDisposable(p.id()) && !isNeededToStart {
			continue
		}
		if s.world.holdsData(p, n) && !s.excludes(p, n) {
			list = append(list, p)
		}
	}
	return list
}

// volatilePlaces returns the service's data on node n that is lost with its container: databases that are in no named
// volume, and anonymous volumes in which a backup has found lasting files.
func (s *service) volatilePlaces(n *Node) (list []place) {
	if n.storage() == nil || s.Excluded {
		return nil
	}
	c := s.world.cluster
	for _, source := range c.Sources.Inventory().Sources {
		target, isOwn := strings.CutPrefix(source.Owner, s.Name+":")
		if !isOwn || source.Node != n.Name || c.Durability.IsDisposable(source.ID()) {
			continue
		}
		p := place{state.DataVolume, state.ServiceVolume{Service: s.Name, Target: target}.String(), true}
		held := s.world.newestCopy(p, n.ID)
		db := c.Workloads.AnonymousDatabaseOf(s.Name)
		hasFiles := held != nil && held.Held.Lasting != nil && held.Held.Lasting.Files > 0
		holdsDatabase := db != nil && db.Volume == source.Subject
		if (hasFiles || holdsDatabase) && !source.Labelled && !s.excludes(p, n) {
			list = append(list, p)
		}
	}
	isOwnDatabase := func(db state.Database) bool { return db.Name == s.Name }
	if slices.ContainsFunc(c.Sources.DatabasesInNoSource(), isOwnDatabase) && len(list) == 0 {
		list = append(list, place{state.DatabasePart, s.Name, true})
	}
	return list
}

// holdsData reports whether a volume or directory may be on the node's own disk, as opposed to shared storage.
func (w *World) holdsData(p place, n *Node) bool {
	storage := n.storage()
	if storage == nil {
		c := w.newestCopy(p, "")
		return c == nil || !c.Held.Shared
	}
	return cluster.IsOnOwnDisk(storage, p.source())
}

// excludes reports whether a volume or directory on a node is deliberately excluded from backups.
func (s *service) excludes(p place, n *Node) bool {
	source := p.source()
	source.Node = n.Name
	return cluster.IsExcludedFromBackups(s.world.cluster.Declared, s.Application, source, n.storage())
}

// lacking returns the volumes and directories whose data the task would not have if it started on node n.
func (s *service) lacking(t *task, n *Node) []place {
	d := s.dataOf(t)
	if s.isFed {
		return nil
	}
	return lists.Filter(d.places, func(p place) bool { return p.isVolatile || !s.world.has(n, p, d.home) })
}

// has reports whether node n has the data that the home node had in p, or gets that data from a restore step.
func (w *World) has(n *Node, p place, home *Node) bool {
	d := n.Declared
	switch {
	case n == home:
		return true
	case d == nil:
		return false
	case d == home.Declared && !home.isLost: // The host has left the swarm and joined it again.
		return true
	case slices.ContainsFunc(w.restored, func(r restored) bool { return r.node == d.Declared.Name && r.holds(p, home) }):
		return true
	case !home.isLost, d.Content(p.source()).IsVacant():
		return false
	case w.cluster.Membership.RejoinedAs(home.ID) == d:
		return true
	}
	if c := w.newestCopy(p, home.ID); c != nil {
		return isOn(c, d)
	}
	// No backup has this data, so whatever the successor holds is the best copy.
	return w.Successor(home) == d && (!d.Fresh() || d.Content(p.source()) == cluster.ContentData)
}

// Predecessors maps declared nodes to the undeclared nodes that they replace and that are still running. Undeclared
// nodes without a successor are listed under the nil key.
func (w *World) Predecessors() map[*cluster.Node][]*Node {
	predecessors := map[*cluster.Node][]*Node{}
	for _, old := range w.nodes {
		if old.Declared == nil && !old.isLost {
			w.nameAsBackedUp(old)
			n := w.cluster.Membership.Successor(old.Name, old.ID)
			predecessors[n] = append(predecessors[n], old)
		}
	}
	return predecessors
}

// Holdings returns the source IDs of the data that a node held before the simulated changes, except for disposable
// data.
func (w *World) Holdings(n *Node) (ids []string) {
	for _, s := range w.services {
		for _, t := range s.tasks {
			if d := s.dataOf(t); d.home == n {
				ids = append(ids, lists.Map(d.places, place.id)...)
			}
		}
	}
	for _, h := range w.cluster.Homes.All() {
		if slices.Contains(w.nodesAt(h.Hosts), n) {
			ids = append(ids, h.ID)
		}
	}
	isThere := func(d state.BackupData) bool {
		return d.NodeID == n.ID && !d.IsLeftBehind && d.Image == nil && d.Dump == nil && !d.Shared && !d.Missing
	}
	hasDataOfNode := func(b *state.Backup) bool { return slices.ContainsFunc(b.Data, isThere) }
	if b := w.cluster.History.NewestBackup(hasDataOfNode); b != nil {
		ids = append(ids, lists.Map(lists.Filter(b.Data, isThere), state.BackupData.ID)...)
	}
	return slices.DeleteFunc(lists.Set(ids), w.cluster.Durability.IsDisposable)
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
	if old.isLost && (heir == old.Declared || heir.Host.Looked != state.Present) {
		return nil
	}
	return heir
}

// uses reports whether the service mounts the volume or directory.
func (s *service) uses(p place) bool {
	switch p.kind {
	case state.DataVolume:
		return s.MountsVolume(p.subject)
	case state.DataDirectory:
		return s.UsesPath(p.subject)
	}
	return false
}

// application returns the name of the service's stack, or the service's own name if it is in no stack.
func (s *service) application() string { return cmp.Or(s.Stack, s.Name) }

// lack returns what node n is known to be missing for the service's tasks to start: the path of a bind mount, or
// lacksImage for an image that no registry may have. It returns "" if nothing is known to be missing. Swarm still tries
// such a node before it moves on to the others.
func (s *service) lack(n *Node) string {
	storage := n.storage()
	if storage == nil || s.world.isRecovery() || s.world.loadsImages[n.Name] {
		return ""
	}
	for _, m := range s.Mounts {
		isRestored := slices.ContainsFunc(s.world.restored, func(r restored) bool { return r.node == n.Name })
		path := storage.Path(m.Source)
		isMissing := path != nil && path.Kind == state.PathMissing
		if m.Type == state.MountBind && isMissing && !isRestored {
			return m.Source
		}
	}
	if isLocal, mayBeLocal := s.imageOrigin(); (isLocal || mayBeLocal) && storage.Resolve(s.Image) == nil {
		return lacksImage
	}
	return ""
}

// lacksImage is the result of lack for a node that does not have the service's image.
const lacksImage = "its image"

// mayPull reports whether the node is missing only the service's image, and may be able to pull it from a registry.
func (s *service) mayPull(n *Node) bool {
	isLocal, _ := s.imageOrigin()
	return !isLocal && s.lack(n) == lacksImage
}

// imageOrigin reports whether the service's image exists only on nodes, and in no registry. isLocal is true if a node
// has the image without having pulled or pushed it. mayBeLocal is true if that can't be determined, because
// containerd's image store gives every image a digest.
func (s *service) imageOrigin() (isLocal, mayBeLocal bool) {
	if s.Image == "" || state.IsPinned(s.Image) || s.world.cluster.Observed.Registries[s.Image].Has == state.Present {
		return false, false
	}
	isLocal = strings.HasPrefix(s.Image, "localhost/")
	for _, t := range s.all() {
		if t.was == nil || t.was.storage() == nil {
			continue
		}
		if image := t.was.storage().Resolve(s.Image); image != nil {
			isLocal = isLocal || len(image.Digests) == 0
			mayBeLocal = mayBeLocal || t.was.Declared.Host.Engine.ContainerdImages
		}
	}
	return isLocal, mayBeLocal
}
