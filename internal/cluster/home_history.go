package cluster

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// BackupCopy is the copy of a volume or directory in a backup.
type BackupCopy struct {
	Backup *state.Backup
	Held   *state.BackupData
}

// NewestBackup returns the newest backup of the swarm's branch that has something, nil for none.
func (c *Cluster) NewestBackup(has func(*state.Backup) bool) *state.Backup {
	if found := c.backups().Likeliest(has); found != nil {
		return found.Backup
	}
	return nil
}

// NewestCopy returns the newest copy that counts of some data, or of a directory around them. It is nil for none.
func (c *Cluster) NewestCopy(id string, counts func(*state.BackupData) bool) *BackupCopy {
	place := PlaceNamed(id)
	find := func(b *state.Backup) *state.BackupData {
		return lists.Pointer(b.Data, func(d *state.BackupData) bool {
			isOmitted := slices.ContainsFunc(d.NestedPaths(), place.liesIn)
			return d.Kind == place.Kind && !d.Missing && place.liesIn(c.subjectOf(d)) && !isOmitted && counts(d)
		})
	}
	if b := c.NewestBackup(func(b *state.Backup) bool { return find(b) != nil }); b != nil {
		return &BackupCopy{b, find(b)}
	}
	return nil
}

// liesIn reports whether the place is a volume or a directory, or lies in that directory.
func (s *Source) liesIn(subject string) bool {
	return subject != "" && (s.Volume == subject || s.Path != "" && state.Within(s.Path, subject))
}

// subjectOf returns the volume's name or the path of a backup's source. Only its block has that of a declared one.
func (c *Cluster) subjectOf(d *state.BackupData) string {
	if d.Found {
		return state.SourceSubject(d.Name)
	}
	block := lists.Find(c.declaredData(), func(o schema.Data) bool { return o.ID() == d.ID() })
	return cmp.Or(block.Volume, block.Path)
}

func (c *Cluster) declaredData() (list []schema.Data) {
	for _, b := range c.Declared.Backups {
		list = append(list, lists.Filter(b.Data, func(d schema.Data) bool { return !d.Found })...)
	}
	return list
}

// firstRecord returns the home of data that have no record. A service that has taken the place of a removed one has that
// one's home. Otherwise the backups count before the tasks: if the two disagree, the service is away, and a person decides.
func (f *homeFinder) firstRecord(d serviceData) state.DataHome {
	h := state.DataHome{Service: d.service.Name, ID: d.id}
	if former := lists.Find(f.recorded, func(o Home) bool { return o.ID == d.id && f.Application(o.Service) == nil }); former.ID != "" {
		former.Service = h.Service
		return former.DataHome
	}
	isUnconfirmed := func(host state.HomeHost) bool {
		n := f.NodeAt(host)
		return n == nil || n.Host.Storage == nil || n.Content(PlaceNamed(d.id)) == ContentMissing
	}
	if len(d.running) > 0 && !slices.ContainsFunc(d.running, isUnconfirmed) {
		h.Hosts = lists.AppendNew(slices.Clone(d.assigned), lists.Map(d.lastNodeIDs, f.hostWithID)...)
	}
	switch held := f.backedUpHome(d); {
	case held != nil:
		h.Since = held.Backup.TakenAt.UTC().Format(state.IDTime)
		h.ReviewedAt = f.recoveredAsOf(d)
		h.Hosts = []state.HomeHost{{Name: held.Held.Node, NodeID: held.Held.NodeID, Machine: held.Held.Machine}}
		if node := lists.Find(held.Backup.Nodes, func(n state.BackupNode) bool { return n.NodeID == held.Held.NodeID }); node.NodeID != "" {
			h.Hosts[0].Hostname, h.Hosts[0].Address = node.Hostname, node.Setup.Address
		}
	case len(f.awaitedHosts(h.Service, h.ID)) > 0:
		h.Hosts, h.Since = f.awaitedHosts(h.Service, h.ID), f.newestRestore(d)
	case len(d.assigned) == 0:
		h.Hosts = f.idleHolders(d)
		fallthrough
	default:
		h.Since = f.newestRestore(d)
	}
	return h
}

// recoveredAsOf returns the time of the last backup of some data before a recovery that is still to check their
// service, or the zero time. The service may have written to another copy between that backup and the loss of the swarm.
func (f *homeFinder) recoveredAsOf(d serviceData) time.Time {
	swarm := f.Observed.Swarm
	isOfService := func(check state.Debt) bool { return check.Name == d.service.Name }
	if swarm.Owed == nil || !slices.ContainsFunc(swarm.Owed.Debts, isOfService) {
		return time.Time{}
	}
	before := f.NewestBackup(func(b *state.Backup) bool { return b.Epoch != swarm.Epoch && b.Holds(d.id) })
	return cmp.Or(before, &state.Backup{}).TakenAt.UTC()
}

// backedUpHome returns the newest good copy of the data of a service that has one copy, nil for none.
func (f *homeFinder) backedUpHome(d serviceData) *BackupCopy {
	application := cmp.Or(d.service.Stack, d.service.Name)
	held := f.NewestCopy(d.id, func(o *state.BackupData) bool { return o.NodeID != "" && !o.IsSuspect() && !o.IsLeftBehind })
	if held == nil || len(d.assigned)+min(len(d.assigned), len(d.lastNodeIDs)) > 1 || d.service.Mode == state.ModeGlobal {
		return nil
	}
	if plain := held.Backup.Source(held.Held.Kind + "." + strings.Split(held.Held.Name, "@")[0]); plain != held.Held {
		if plain == nil || plain.Missing || !plain.IsSuspect() { // else the service ran away from the good copy
			return nil
		}
		held = f.NewestCopy(d.id, func(o *state.BackupData) bool { return o.ID() == plain.ID() && o.NodeID != "" && !o.IsSuspect() })
	}
	if held == nil {
		return nil
	}
	isOfOthers := held.Held.Application != "" && held.Held.Application != application && !slices.Contains(held.Held.OtherApplications, application)
	isUsedThere := slices.ContainsFunc(f.Observed.Swarm.Applications, func(o state.Application) bool {
		isThere := slices.ContainsFunc(o.Tasks, func(t state.PlannedTask) bool { return t.NodeID == held.Held.NodeID && t.Running })
		return o.Name != d.service.Name && isThere && len(d.running) > 0 && (o.MountsVolume(PlaceNamed(d.id).Volume) || o.UsesPath(PlaceNamed(d.id).Path))
	})
	wasCarried := len(d.running) == 1 && f.Observed.Swarm.Move.HasCarried(held.Held.ID(), held.Held.Node, d.running[0].Name)
	if held.Held.Shared || held.Held.Empty() && len(d.running) > 0 || isOfOthers || isUsedThere || wasCarried {
		return nil
	}
	return held
}

// idleHolders returns the hosts with the data of a service that has no task: those that ran it last, or the only one with the volume.
func (f *homeFinder) idleHolders(d serviceData) []state.HomeHost {
	place := PlaceNamed(d.id)
	holders := lists.Filter(f.Nodes, func(n *Node) bool {
		return n.Host.Storage != nil && n.Content(place) == ContentData && !n.HasNoCopy(d.id)
	})
	if last := lists.Filter(holders, func(n *Node) bool { return slices.Contains(d.lastNodeIDs, n.NodeID()) }); len(d.lastNodeIDs) > 0 {
		if len(last) < len(d.lastNodeIDs) {
			return nil
		}
		return lists.Map(last, hostOf)
	}
	isUnchecked := func(n *Node) bool { return n.Host.Storage == nil }
	if len(holders) != 1 || place.Path != "" || d.service.IsToRun() || slices.ContainsFunc(f.Nodes, isUnchecked) {
		return nil
	}
	return lists.Map(holders, hostOf)
}

// hostRestore is a finished restore on a node.
type hostRestore struct {
	state.HostRestore
	node *Node
	id   string // without its source
	key  string // of its source
}

// restoresOf returns the finished restores that have filled the place of some data, the oldest first.
func (f *homeFinder) restoresOf(d serviceData) (list []hostRestore) {
	place := PlaceNamed(d.id)
	for _, n := range f.Nodes {
		for _, r := range n.Host.DataRestores {
			id, key, _ := strings.Cut(r.ID, ".")
			isOfFiles := key == state.SourceKey(d.id) || strings.HasPrefix(key, place.Kind) && fills(n, r, place)
			if r.Phase == state.RestoreDone && !r.IsPartial && (isOfFiles || f.isDumpOf(d, n, key)) {
				list = append(list, hostRestore{r, n, id, key})
			}
		}
	}
	slices.SortStableFunc(list, func(a, b hostRestore) int { return cmp.Compare(a.id, b.id) })
	return list
}

// isDumpOf reports whether a source that a node has restored is the dump of the database in some data. They are
// the service's only data, or its server is seen to run on them.
func (f *homeFinder) isDumpOf(d serviceData, n *Node, key string) bool {
	isDump := func(o schema.Data) bool {
		return o.Dump != nil && o.Dump.Service == d.service.Name && state.SourceKey(o.ID()) == key
	}
	if !strings.HasPrefix(key, state.DataDatabase) || !slices.ContainsFunc(f.declaredData(), isDump) {
		return false
	}
	place, storage := PlaceNamed(d.id), cmp.Or(n.Host.Storage, &state.Storage{})
	v := cmp.Or(storage.Volume(place.Volume), &state.LocalVolume{})
	directory := cmp.Or(v.Device, v.Mountpoint, cmp.Or(storage.Path(place.Path), &state.LocalPath{}).Real, place.Path)
	servers := lists.Filter(storage.Databases, func(db state.LocalDatabase) bool {
		return slices.ContainsFunc(storage.Containers, func(c state.LocalContainer) bool { return c.ID == db.Container && c.Service == d.service.Name })
	})
	return len(servers) == 0 && len(f.dataOf(d.service)) == 1 || directory != "" && slices.ContainsFunc(servers, func(db state.LocalDatabase) bool { return db.In(directory) != "" })
}

// fills reports whether the directory of a restore is a place, or lies around it.
func fills(n *Node, r state.HostRestore, place *Source) bool {
	storage := cmp.Or(n.Host.Storage, &state.Storage{})
	if place.Volume != "" {
		v := cmp.Or(storage.Volume(place.Volume), &state.LocalVolume{})
		return strings.HasSuffix(r.Place, "/"+place.Volume+"/_data") || v.Device != "" && v.Device == r.Place
	}
	return state.Within(place.Path, r.Place) || state.Within(cmp.Or(storage.Path(place.Path), &state.LocalPath{}).Real, r.Place)
}

func (f *homeFinder) newestRestore(d serviceData) (id string) {
	for _, r := range f.restoresOf(d) {
		id = r.id
	}
	return id
}

// followRestores moves a home to the hosts that have got its data from a backup. Those of a move that returns don't count.
// It returns the nodes of the restores that the record did not know.
func (f *homeFinder) followRestores(h *Home, d serviceData) (restored []*Node) {
	since, move := h.Since, f.Observed.Swarm.Move
	isReturning := move != nil && move.Phase == state.MoveReturning
	for _, r := range f.restoresOf(d) {
		if r.id <= since {
			continue
		}
		restored = append(restored, r.node)
		if !slices.ContainsFunc(f.Observed.Swarm.Restores, func(o state.RestoreRecord) bool { return o.ID <= r.id }) { // else it may still reach other hosts
			h.Since = r.id
		}
		host := cmp.Or(lists.Find(h.Hosts, func(o state.HomeHost) bool { return f.NodeAt(o) == r.node }), hostOf(r.node))
		losers := lists.Filter(h.Hosts, func(o state.HomeHost) bool {
			isSuccessor := o.Name == host.Name || slices.Contains(r.node.Declared.Replaces, o.Name)
			isItsCopy := r.key == state.SourceKey(d.id+"@"+o.Name)
			return isSuccessor || isItsCopy || len(h.Hosts) == 1 && (r.key == state.SourceKey(d.id) || slices.Contains(d.assigned, host))
		})
		if !isReturning && !slices.Contains(h.Hosts, host) && (len(losers) > 0 || len(h.Hosts) == 0) {
			h.replace(losers, host)
			h.IsAccepted, h.IsUndecided = false, false
		}
	}
	if isReturning { // a new node that is switched off has records, too
		h.Since = max(h.Since, f.Observed.ObservedAt.UTC().Format(state.IDTime))
	}
	return restored
}
