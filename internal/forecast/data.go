package forecast

import (
	"cmp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/applications"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/lists"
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

func (r restored) holds(p place) bool {
	return p.liesIn(r.step.DataRestore.Kind, cmp.Or(r.step.DataRestore.Volume, r.step.DataRestore.Path))
}

// isVolumeInUse reports whether it is the volume that a backup names without a node: the only one, or the one in use.
func (r restored) isVolumeInUse() bool {
	return r.step.DataRestore.Kind == state.DataVolume && !strings.Contains(r.step.DataRestore.Name, "@")
}

// dataOf returns where the data of a task are: on the node that runs it, else on that to which it is tied, else on
// that which ran it last, else on that from which the newest backup has them.
func (s *service) dataOf(t *task) *taskData {
	if t.data != nil {
		return t.data
	}
	t.data = &taskData{}
	home := cmp.Or(t.was, s.tiedNode(), t.last)
	for _, p := range s.places(t.slot, &Node{}) {
		if home != nil {
			break
		}
		if c := s.world.newestCopy(p, ""); c != nil {
			home = s.world.former(state.BackupNode{Name: c.held.Node, NodeID: c.held.NodeID})
		}
	}
	if home == nil {
		home = s.soleHolder(t)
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

// soleHolder returns the only node that has one of the task's volumes, or nil.
func (s *service) soleHolder(t *task) *Node {
	holders := lists.Filter(s.world.nodes, func(n *Node) bool {
		return n.storage() != nil && slices.ContainsFunc(s.places(t.slot, n), func(p place) bool { return p.kind == state.DataVolume && n.storage().Volume(p.subject) != nil })
	})
	if len(holders) != 1 {
		return nil
	}
	return holders[0]
}

// places returns the mounts in which a task on a node has something to lose. A path that is only read is none:
// the swarm starts no task on a node that lacks it.
func (s *service) places(slot int, n *Node) (list []place) {
	for _, m := range s.Mounts {
		p := place{kind: state.DataVolume, subject: state.FillTask(m.Source, state.PlannedTask{Slot: slot, NodeID: n.ID}, n.Hostname)}
		if m.Type == state.MountBind {
			p.kind = state.DataDirectory
		}
		isOfHost := m.Directory() != "" && !applications.IsData(m.Directory(), "")
		isOnlyRead := m.Type == state.MountBind && m.ReadOnly
		isSpared := s.world.isSpared != nil && s.world.isSpared(m)
		if m.Shared || isOfHost || isOnlyRead || isSpared || state.IsTemplate(p.subject) {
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
	for _, source := range c.Inventory().Sources {
		target, isOwn := strings.CutPrefix(source.Owner, s.Name+":")
		if !isOwn || source.Node != n.Name {
			continue
		}
		p := place{state.DataVolume, state.ServiceVolume{Service: s.Name, Target: target}.String(), true}
		held, db := s.world.newestCopy(p, n.ID), c.AnonymousDatabaseOf(s.Name)
		hasFiles := held != nil && held.held.Lasting != nil && held.held.Lasting.Files > 0
		if (hasFiles || db != nil && db.Volume == source.Subject) && !source.Labelled && !s.excludes(p, n) {
			list = append(list, p)
		}
	}
	if slices.ContainsFunc(c.Inventory().Homeless, func(db state.Database) bool { return db.Name == s.Name }) && len(list) == 0 {
		list = append(list, place{state.DatabasePart, s.Name, true})
	}
	return list
}

// holdsData reports whether a place may have files of one node alone.
func (w *World) holdsData(p place, n *Node) bool {
	storage := n.storage()
	if storage == nil {
		c := w.newestCopy(p, "")
		return c == nil || !c.held.Shared
	}
	path := storage.Path(p.subject)
	if v := storage.Volume(p.subject); p.kind == state.DataVolume && v != nil {
		if v.Shared || v.Type == "tmpfs" || v.Device != "" && !applications.IsData(v.Device, "") {
			return false
		}
		path = storage.Path(v.Device)
	}
	return path == nil || path.Server == "" && path.Kind != state.PathSpecial
}

// excludes reports whether the configuration or a label leaves a place out of the backups on purpose. The files of a
// database that is dumped in their place are still its data.
func (s *service) excludes(p place, n *Node) bool {
	c := s.world.cluster
	source := applications.Source{Kind: p.kind, Name: state.SourceName(p.subject, ""), Subject: p.subject, Node: n.Name, Labelled: s.Excluded}
	if storage := n.storage(); storage != nil && storage.Volume(p.subject) != nil {
		source.Labelled = source.Labelled || storage.Volume(p.subject).Excluded
	}
	isExcluded := source.Labelled
	for _, b := range c.Declared.Backups {
		isLeftOut := b.Applications != nil && c.Inventory().IsLeftOut(source, b.Applications)
		if source.DeclaredIn(b) != nil || b.TakesAllApplications() && !isLeftOut {
			return false
		}
		isExcluded = isExcluded || isLeftOut
	}
	return isExcluded && !slices.ContainsFunc(c.Sources, func(d *cluster.Source) bool { return d.Dump != nil && d.Dump.Service == s.Name })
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
	case slices.ContainsFunc(w.restored, func(r restored) bool { return r.node == d.Declared.Name && r.holds(p) }):
		return true
	case !home.isLost, d.Content(p.source()).IsVacant():
		return false
	case w.cluster.RejoinedAs(home.ID) == d:
		return true
	}
	if c := w.newestCopy(p, home.ID); c != nil {
		return c.isOn(d)
	}
	return w.Successor(home) == d && (!d.Fresh() || d.Content(p.source()) == cluster.ContentData) // no backup has anything better
}

// Predecessors returns the living nodes without a block, by the declared nodes that take their places.
func (w *World) Predecessors() map[*cluster.Node][]*Node {
	predecessors := map[*cluster.Node][]*Node{}
	for _, old := range w.nodes {
		if old.Declared == nil && !old.isLost {
			w.nameAsBackedUp(old)
			n := w.cluster.Successor(old.Name, old.ID)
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
	isThere := func(d state.BackupData) bool {
		return d.NodeID == n.ID && d.Image == nil && d.Dump == nil && !d.Shared && !d.Missing
	}
	if b := w.newestBackup(func(b *state.Backup) bool { return slices.ContainsFunc(b.Data, isThere) }); b != nil {
		ids = append(ids, lists.Map(lists.Filter(b.Data, isThere), state.BackupData.ID)...)
	}
	return lists.Set(ids)
}

// Successor returns the declared node that stands for one which has left or is lost, nil for none.
func (w *World) Successor(old *Node) *cluster.Node {
	c := w.cluster
	heir := c.Successor(old.Name, old.ID)
	if heir == nil {
		heir = lists.Find(c.Nodes, func(n *cluster.Node) bool {
			return slices.ContainsFunc(c.OldEntries(n), func(e *state.SwarmNode) bool { return e.ID == old.ID })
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
	if storage.Resolve(s.Image) == nil && s.hasLocalImage() {
		return "its image"
	}
	return ""
}

// hasLocalImage reports whether no registry can have the service's image: a node has it, and has neither pulled nor pushed it.
func (s *service) hasLocalImage() bool {
	if s.Image == "" || state.IsPinned(s.Image) {
		return false
	}
	return strings.HasPrefix(s.Image, "localhost/") || slices.ContainsFunc(s.nodesBefore(), func(n *Node) bool {
		return n.storage() != nil && n.storage().Resolve(s.Image) != nil && len(n.storage().Resolve(s.Image).Digests) == 0
	})
}

// Untied is a service with data on one node, which other nodes could run too.
type Untied struct {
	Service string
	Node    *Node
}

// UntiedDatabases returns the services of databases that the swarm may start on a node without their files.
func (w *World) UntiedDatabases() (list []Untied) {
	for _, s := range w.services {
		before := s.nodesBefore()
		hasDatabase := func(source applications.Source) bool {
			isOwn := func(db state.Database) bool { return db.Name == s.Name || db.Kind == state.SQLite }
			return source.Node == before[0].Name && slices.Contains(source.Services, s.Name) && slices.ContainsFunc(source.Databases, isOwn)
		}
		if len(s.tasks) == 0 || len(before) != 1 || !slices.ContainsFunc(w.cluster.Inventory().Sources, hasDatabase) {
			continue
		}
		fitsElsewhere := slices.ContainsFunc(w.nodes, func(n *Node) bool { return n != before[0] && !n.isLost && s.fits(n) })
		if fitsElsewhere && len(s.places(s.tasks[0].slot, before[0])) > 0 && !slices.ContainsFunc(s.own, state.IsUnjudged) {
			list = append(list, Untied{s.Name, before[0]})
		}
	}
	return list
}
