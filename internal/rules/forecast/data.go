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

// place is a volume or a path on a node's own disk, in which a task has data.
type place struct {
	kind, subject string
	// isVolatile reports that the files go with the task's container: they are in an anonymous volume, or in none.
	isVolatile bool
}

// id returns the name by which flags call the place.
func (p place) id() string { return p.kind + "." + state.SourceName(p.subject, "") }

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

// liesIn reports whether the place is a volume or a directory, or lies in that directory.
func (p place) liesIn(kind, subject string) bool {
	return p.kind == kind && (p.subject == subject || kind == state.DataDirectory && subject != "" && state.Within(p.subject, subject))
}

// taskData are the data of a task.
type taskData struct {
	home   *Node // has them; nil where there are none
	places []place
}

// restored is a volume or a directory that a step restores.
type restored struct {
	node string // its name in the configuration
	step document.Step
}

// holds reports whether the step brings the data that a place had on a node. The copy of another node is not those.
func (r restored) holds(p place, home *Node) bool {
	_, from, isOneOfSeveral := strings.Cut(r.step.DataRestore.Name, "@")
	isOfHome := !isOneOfSeveral || from == home.Name || home.Declared != nil && slices.Contains(home.Declared.Declared.Replaces, from)
	return isOfHome && p.liesIn(r.step.DataRestore.Kind, cmp.Or(r.step.DataRestore.Volume, r.step.DataRestore.Path))
}

// isVolumeInUse reports whether it is the volume that a backup names without a node: the only one, or the one in use.
func (r restored) isVolumeInUse() bool {
	return r.step.DataRestore.Kind == state.DataVolume && !strings.Contains(r.step.DataRestore.Name, "@")
}

// dataOf returns where the data of a task are: on the node that runs it, else on that to which it is tied, else at
// their home. Data without a record are on the node that ran it last, else on that from which the newest backup has them.
func (s *service) dataOf(t *task) *taskData {
	if t.data != nil {
		return t.data
	}
	if t.data = (&taskData{}); s.IsJob() {
		return t.data
	}
	home, isRecorded := cmp.Or(s.homeBeforeRestore(), t.was, s.tiedNode()), false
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

// tiedNode returns the node to which the service was tied before the changes, nil for none.
func (s *service) tiedNode() *Node {
	tie := state.HomeIn(s.Constraints)
	if tie.Block() != "" {
		return lists.Find(s.world.nodes, func(n *Node) bool { return !n.isNew && n.Declared != nil && n.Name == tie.Block() })
	}
	if tie != "" && !tie.Comes() {
		return s.world.former(state.BackupNode{NodeID: string(tie), Hostname: state.HostnameIn(s.Constraints)})
	}
	// A host that has joined with the hostname of a lost one may not have got its data.
	named := lists.Filter(s.world.nodes, func(n *Node) bool { return tie != "" && !n.isNew && tie.Is(&n.SwarmNode) })
	return cmp.Or(lists.Find(named, (*Node).IsLost), lists.Find(named, (*Node).TakesTasks))
}

// places returns the mounts in which a task on a node has something to lose.
func (s *service) places(slot int, n *Node) (list []place) {
	for _, m := range s.Mounts {
		p := place{kind: m.Kind(), subject: state.FillTask(m.Source, state.PlannedTask{Slot: slot, NodeID: n.ID}, n.Hostname)}
		isSpared := s.world.isSpared != nil && s.world.isSpared(m)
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

// volatilePlaces returns the databases in no named volume, and the anonymous volumes of which a backup has lasting files.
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
		held, db := s.world.newestCopy(p, n.ID), c.Workloads.AnonymousDatabaseOf(s.Name)
		hasFiles := held != nil && held.Held.Lasting != nil && held.Held.Lasting.Files > 0
		if (hasFiles || db != nil && db.Volume == source.Subject) && !source.Labelled && !s.excludes(p, n) {
			list = append(list, p)
		}
	}
	if slices.ContainsFunc(c.Sources.DatabasesInNoSource(), func(db state.Database) bool { return db.Name == s.Name }) && len(list) == 0 {
		list = append(list, place{state.DatabasePart, s.Name, true})
	}
	return list
}

// holdsData reports whether a place may have files of one node alone.
func (w *World) holdsData(p place, n *Node) bool {
	storage := n.storage()
	if storage == nil {
		c := w.newestCopy(p, "")
		return c == nil || !c.Held.Shared
	}
	return cluster.IsOnOwnDisk(storage, p.source())
}

// excludes reports whether a place of a node is left out of the backups on purpose.
func (s *service) excludes(p place, n *Node) bool {
	source := p.source()
	source.Node = n.Name
	return cluster.IsExcludedFromBackups(s.world.cluster.Declared, s.Application, source, n.storage())
}

// lacking returns the places of a task whose data a node does not have.
func (s *service) lacking(t *task, n *Node) []place {
	d := s.dataOf(t)
	if s.isFed {
		return nil
	}
	return lists.Filter(d.places, func(p place) bool { return p.isVolatile || !s.world.has(n, p, d.home) })
}

// has reports whether a node has the data that a place had on another one, or gets them from a step.
func (w *World) has(n *Node, p place, home *Node) bool {
	d := n.Declared
	switch {
	case n == home:
		return true
	case d == nil:
		return false
	case d == home.Declared && !home.isLost: // it has left and joined again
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
	return w.Successor(home) == d && (!d.Fresh() || d.Content(p.source()) == cluster.ContentData) // no backup has anything better
}

// Predecessors returns the living nodes without a block, by the declared nodes that take their places.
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

// Holdings returns the IDs of the data that a node had before the changes.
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
	if b := w.cluster.History.NewestBackup(func(b *state.Backup) bool { return slices.ContainsFunc(b.Data, isThere) }); b != nil {
		ids = append(ids, lists.Map(lists.Filter(b.Data, isThere), state.BackupData.ID)...)
	}
	return slices.DeleteFunc(lists.Set(ids), w.cluster.Durability.IsDisposable)
}

// Successor returns the declared node that stands for one which has left or is lost, nil for none.
func (w *World) Successor(old *Node) *cluster.Node {
	c := w.cluster
	heir := c.Membership.Successor(old.Name, old.ID)
	if heir == nil {
		heir = lists.Find(c.Membership.Nodes, func(n *cluster.Node) bool {
			return slices.ContainsFunc(c.Membership.OldEntries(n), func(e *state.SwarmNode) bool { return e.ID == old.ID })
		})
	}
	if heir == nil || heir == old.Declared && old.isLost || old.isLost && heir.Host.Looked != state.Present {
		return nil
	}
	return heir
}

func (s *service) uses(p place) bool {
	return p.kind == state.DataVolume && s.MountsVolume(p.subject) || p.kind == state.DataDirectory && s.UsesPath(p.subject)
}

func (s *service) application() string { return cmp.Or(s.Stack, s.Name) }

// lack returns what a node is seen to lack for any task of the service, "" for nothing: an image that no registry
// has, or a path. The swarm tries such a node, and then the others.
func (s *service) lack(n *Node) string {
	storage := n.storage()
	if storage == nil || s.world.isSpared != nil || s.world.loadsImages[n.Name] {
		return ""
	}
	for _, m := range s.Mounts {
		isRestored := slices.ContainsFunc(s.world.restored, func(r restored) bool { return r.node == n.Name })
		if path := storage.Path(m.Source); m.Type == state.MountBind && path != nil && path.Kind == state.PathMissing && !isRestored {
			return m.Source
		}
	}
	if isLocal, mayBeLocal := s.imageOrigin(); (isLocal || mayBeLocal) && storage.Resolve(s.Image) == nil {
		return lacksImage
	}
	return ""
}

const lacksImage = "its image"

// mayPull reports whether a node lacks only the service's image, and a registry may have that.
func (s *service) mayPull(n *Node) bool {
	isLocal, _ := s.imageOrigin()
	return !isLocal && s.lack(n) == lacksImage
}

// imageOrigin reports whether no registry can have the service's image: a node has it, and has neither pulled nor pushed it.
// containerd's store does not show that, because each of its images has a digest.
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
			isLocal, mayBeLocal = isLocal || len(image.Digests) == 0, mayBeLocal || t.was.Declared.Host.Engine.ContainerdImages
		}
	}
	return isLocal, mayBeLocal
}
