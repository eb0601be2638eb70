package state

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
)

// StoreLabel on services names the store of which their data are members. With the value NoStore they are members of none.
const (
	StoreLabel = "io.requeen.store"
	NoStore    = "none"
)

// Membership says how a source's data belong to a store that has members on several nodes, or may have.
type Membership struct {
	// Kind is such as redis or etcd. It is absent for a store that only its label names.
	Kind    string `json:"kind,omitempty"`
	Service string `json:"service"`         // that runs it
	Label   string `json:"label,omitempty"` // the value of that service's label io.requeen.store
	// Role is primary, secondary or peer. It is absent where the member could not be asked, or did not serve.
	Role string `json:"role,omitempty"`
	// Group is the same for the members of one store. It is absent where the member has not shown it.
	Group string `json:"group,omitempty"`
	// Shard is the same for the members that hold the same part of the data. It is absent where each member holds all.
	Shard string `json:"shard,omitempty"`
	// Position grows with each write of the store.
	Position int64 `json:"position,omitempty"`
	// IsAlone reports that the server is not set up to have peers.
	IsAlone bool `json:"is_alone,omitempty"`
	// Moment is the same for the members that were paused together. It is absent for one that was not.
	Moment string `json:"moment,omitempty"`
}

// StoreKey returns a text that all members of a store share, and the members of unrelated stores may. It is "" for no store.
func (m *Membership) StoreKey(application string) string {
	switch {
	case m == nil || m.Label == NoStore || m.Label == "" && m.IsAlone:
		return ""
	case m.Label != "":
		return "/" + m.Label
	case database.IsRefilled(m.Kind) && m.Group == "":
		return ""
	case database.IsRefilled(m.Kind): // a standby may be in another application
		return "//" + m.Group
	}
	return application + "/" + m.Kind
}

// IsAskedAtBackup reports whether a backup asks a server for its peers. The files of PostgreSQL show those.
func (d Database) IsAskedAtBackup() bool {
	return database.Named(d.Kind).HasMembers && d.Kind != PostgreSQL
}

// memberships returns how the servers of a source belong to stores. An older release has noted only its databases.
func (d *BackupData) memberships() (list []*Membership) {
	if d.Missing || d.IsLeftBehind {
		return nil
	}
	noted := cmp.Or(d.Member, &Membership{})
	for _, db := range lists.Filter(d.Databases, func(db Database) bool { return db.Kind == PostgreSQL }) {
		own := lists.Find(d.Instances, func(i Instance) bool { return i.Kind == db.Kind && i.Directory == db.Directory }) // a standby has its primary's
		list = append(list, &Membership{Kind: db.Kind, Service: db.Name, Label: noted.Label, Role: db.Role, Group: own.Mark})
	}
	switch db := lists.Find(d.Databases, Database.IsAskedAtBackup); {
	case d.Member != nil && (d.Member.Kind != "" || len(list) == 0):
		return slices.Insert(list, 0, d.Member)
	case d.Member == nil && db.Kind != "" && len(d.Containers) == 0:
		return slices.Insert(list, 0, &Membership{Kind: db.Kind, Service: db.Name})
	}
	return list
}

// AsMember returns how a source belongs to a store, nil for not at all. A source in a ReplicatedStore has that store's membership.
func (d *BackupData) AsMember() *Membership {
	if d.Member != nil && d.Member.Kind != "" {
		return d.Member
	}
	return cmp.Or(d.memberships()...)
}

// ReplicatedStore is the sources of a backup that are members of one store.
type ReplicatedStore []*BackupData

// ReplicatedStores returns the stores of a backup. Servers that name different groups are in different stores, unless a label joins them.
func (b *Backup) ReplicatedStores() (list []ReplicatedStore) {
	var members []*BackupData
	key := func(d *BackupData) string { return d.AsMember().StoreKey(d.Application) }
	for i := range b.Data {
		for _, m := range b.Data[i].memberships() {
			d := b.Data[i]
			if d.Member = m; key(&d) != "" {
				members = append(members, &d)
			}
		}
	}
	for _, alike := range words.Alike(members, key) {
		isOpen := func(d *BackupData) bool { return d.AsMember().Group == "" || d.AsMember().Label != "" }
		groups := [][]*BackupData{alike}
		if !slices.ContainsFunc(alike, isOpen) {
			groups = words.Alike(alike, func(d *BackupData) string { return d.AsMember().Group })
		}
		for _, store := range groups {
			list = append(list, lists.Filter(ReplicatedStore(store).apartFromClones(), ReplicatedStore.hasPeers)...)
		}
	}
	return list
}

// apartFromClones divides servers that are alike. An application with a primary and a secondary is a store, which shares
// no other application's primary. The secondaries of applications without a primary count to each such store.
func (s ReplicatedStore) apartFromClones() (stores []ReplicatedStore) {
	has := func(application, role string) bool {
		return slices.ContainsFunc(s, func(d *BackupData) bool {
			return d.Application == application && d.AsMember().Role == role && d.AsMember().Label == ""
		})
	}
	for _, application := range lists.Set(lists.Map(s, func(d *BackupData) string { return d.Application })) {
		if has(application, database.Primary) && has(application, database.Secondary) {
			stores = append(stores, lists.Filter(s, func(d *BackupData) bool { return d.Application == application || !has(d.Application, database.Primary) }))
		}
	}
	if stores == nil {
		return []ReplicatedStore{s}
	}
	return stores
}

// hasPeers reports whether servers that are alike may share their data. Those that all take writes of their own are clones.
func (s ReplicatedStore) hasPeers() bool {
	areClones := !slices.ContainsFunc(s, func(d *BackupData) bool { return d.AsMember().Role != database.Primary || d.AsMember().Label != "" })
	return (!areClones || s.IsSharded()) && (len(s.Nodes()) > 1 || s.Size() > 1 && s.hasOneGroup())
}

func (s ReplicatedStore) hasOneGroup() bool {
	groups := lists.Set(lists.Map(s, func(d *BackupData) string { return d.AsMember().Group }))
	return len(groups) == 1 && groups[0] != ""
}

// ReplicatedStoreOf returns the store of which a source is a member, nil for none.
func (b *Backup) ReplicatedStoreOf(id string) ReplicatedStore {
	return lists.Find(b.ReplicatedStores(), func(s ReplicatedStore) bool { return s.Has(id) })
}

// ReplicatedStoresOf returns all stores of which a source has members. A directory may hold several servers.
func (b *Backup) ReplicatedStoresOf(id string) []ReplicatedStore {
	return lists.Filter(b.ReplicatedStores(), func(s ReplicatedStore) bool { return s.Has(id) })
}

// Has reports whether a source is a member.
func (s ReplicatedStore) Has(id string) bool {
	return slices.ContainsFunc(s, func(d *BackupData) bool { return d.ID() == id })
}

// IsShown reports whether a label or the members' answers have shown that they are one store. Otherwise they only may be.
func (s ReplicatedStore) IsShown() bool {
	return slices.ContainsFunc(s, func(d *BackupData) bool {
		m := d.AsMember()
		return m.Label != "" || m.Role == database.Secondary || m.Role != "" && s.hasOneGroup()
	})
}

// IsSharded reports whether each member holds only a part of the data. Earlier releases have recorded the nodes of
// a Redis Cluster as peers, without their shards.
func (s ReplicatedStore) IsSharded() bool {
	return slices.ContainsFunc(s, func(d *BackupData) bool {
		m := d.AsMember()
		return m.Shard != "" || m.Role == database.Peer && database.FollowsAnyPrimary(m.Kind)
	})
}

// SurvivesWith reports whether some members are known to stand in for all others. A sharded store needs a member of
// each shard, and most of its primaries to elect new ones.
func (s ReplicatedStore) SurvivesWith(staying ReplicatedStore) bool {
	isIrreplaceable := func(d *BackupData) bool {
		m := d.AsMember()
		switch {
		case staying.Has(d.ID()):
			return false
		case s.IsSharded():
			return m.Shard == "" || !slices.ContainsFunc(staying, func(o *BackupData) bool {
				return o.AsMember().Shard == m.Shard && o.AsMember().Role != ""
			})
		}
		mayBePrimary := m.Role == database.Primary || m.Role == ""
		return mayBePrimary && database.NeedsItsPrimary(s.Kind())
	}
	isPrimary := func(d *BackupData) bool { return d.AsMember().Role == database.Primary }
	canElect := !s.IsSharded() || lists.Count(staying, isPrimary)*2 > lists.Count(s, isPrimary)
	return len(staying) > 0 && canElect && !slices.ContainsFunc(s, isIrreplaceable)
}

// IsApart reports whether the members that were copied as files were not all paused together.
func (s ReplicatedStore) IsApart() bool {
	asFiles := lists.Filter(s, func(d *BackupData) bool {
		return !slices.ContainsFunc(d.Databases, func(db Database) bool { return db.IsByTool() || db.Method == BySnapshot || db.Method == ByNothing })
	})
	moments := lists.Set(lists.Map(asFiles, func(d *BackupData) string { return d.AsMember().Moment }))
	return len(asFiles) > 1 && !database.IsRefilled(s.Kind()) && (len(moments) > 1 || moments[0] == "")
}

// Nodes returns the names of the members' nodes.
func (s ReplicatedStore) Nodes() []string {
	return lists.Set(lists.Map(s, func(d *BackupData) string { return d.Node }))
}

// Size returns how many members there are. One may have several sources.
func (s ReplicatedStore) Size() int {
	return len(lists.Set(lists.Map(s, func(d *BackupData) string { return d.AsMember().Service + "@" + d.Node })))
}

// Kind returns the kind of the store, "" for one that only its label names.
func (s ReplicatedStore) Kind() string {
	return cmp.Or(lists.Map(s, func(d *BackupData) string { return d.AsMember().Kind })...)
}

// Words returns the store as a message names it: Redis of shop.
func (s ReplicatedStore) Words() string {
	if label := s[0].AsMember().Label; label != "" {
		return "the store " + label
	}
	title := cmp.Or(database.Named(s.Kind()).Title, s.Kind())
	if s[0].Application == "" {
		return title
	}
	return title + " of " + s[0].Application
}

// IsRefilled reports whether a restore fills the member from its primary, whatever its own copy holds.
func (m *Membership) IsRefilled() bool {
	return database.IsRefilled(m.Kind) && m.Role == database.Secondary
}
