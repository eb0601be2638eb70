package state

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
)

const (
	// ReplicatedStoreLabel is the service label that names the replicated store of which the service's data are a member.
	ReplicatedStoreLabel = "io.requeen.store"
	// NoReplicatedStore is the value of ReplicatedStoreLabel for a service that is a member of no replicated store.
	NoReplicatedStore = "none"
)

// Membership describes a source's part in a replicated store: a database that has, or may have, several
// members.
type Membership struct {
	// Kind is the kind of database, such as redis or etcd. It is absent for a store that is only known from a label.
	Kind    string `json:"kind,omitempty"`
	Service string `json:"service"`         // the name of the service that runs the member
	Label   string `json:"label,omitempty"` // the value of the service's label io.requeen.store
	// Role is primary, secondary or peer. It is absent if the member could not be queried, or was not serving.
	Role string `json:"role,omitempty"`
	// Group is an identifier that all members of one store share. It is absent if the member has not reported one.
	Group string `json:"group,omitempty"`
	// Shard is an identifier shared by the members that hold the same part of the data. It is absent if every member
	// holds all data.
	Shard string `json:"shard,omitempty"`
	// Position is the member's replication position, which increases with each write to the store.
	Position int64 `json:"position,omitempty"`
	// IsAlone reports that the server is not configured to have peers.
	IsAlone bool `json:"is_alone,omitempty"`
	// Moment is an identifier shared by the members that the backup paused at the same time. It is absent for a member
	// that was not paused with others.
	Moment string `json:"moment,omitempty"`
}

// StoreKey returns a key for grouping candidates: all members of one replicated store have the same key, but members of
// unrelated stores may too. It returns "" if the source belongs to no store. m may be nil.
func (m *Membership) StoreKey(application string) string {
	switch {
	case m == nil || m.Label == NoReplicatedStore:
		return ""
	case m.Label != "":
		return "/" + m.Label
	case m.IsAlone:
		return ""
	case database.RestoreRebuildsSecondaries(m.Kind) && m.Group == "":
		return ""
	case database.RestoreRebuildsSecondaries(m.Kind): // a standby may be in another application
		return "//" + m.Group
	}
	return application + "/" + m.Kind
}

// IsAskedAtBackup reports whether a backup queries this kind of server for its replication role and peers. PostgreSQL
// needs no query, because its files show them.
func (d Database) IsAskedAtBackup() bool {
	return database.KindByName(d.Kind).SupportsReplication && d.Kind != PostgreSQL
}

// replicatedStoreMemberships returns a Membership for each of the source's servers that may belong to a replicated
// store. For a backup from an older release, which recorded only the databases, it derives the memberships from those.
func (d *BackupData) replicatedStoreMemberships() (list []*Membership) {
	if d.Missing || d.IsLeftBehind {
		return nil
	}
	label := ""
	if d.Member != nil {
		label = d.Member.Label
	}
	for _, db := range lists.Filter(d.Databases, func(db Database) bool { return db.Kind == PostgreSQL }) {
		// A standby has the same instance mark as its primary.
		instance := lists.Find(d.Instances, func(i Instance) bool {
			return i.Kind == db.Kind && i.Directory == db.Directory
		})
		list = append(list,
			&Membership{Kind: db.Kind, Service: db.Name, Label: label, Role: db.Role, Group: instance.Mark})
	}
	switch db := lists.Find(d.Databases, Database.IsAskedAtBackup); {
	case d.Member != nil && (d.Member.Kind != "" || len(list) == 0):
		return slices.Insert(list, 0, d.Member)
	case d.Member == nil && db.Kind != "" && len(d.Containers) == 0:
		return slices.Insert(list, 0, &Membership{Kind: db.Kind, Service: db.Name})
	}
	return list
}

// AsMember returns the source's membership in a replicated store, or nil if it has none. For an element of a
// ReplicatedStore, it returns the membership in that store.
func (d *BackupData) AsMember() *Membership {
	if d.Member != nil && d.Member.Kind != "" {
		return d.Member
	}
	return cmp.Or(d.replicatedStoreMemberships()...)
}

// ReplicatedStore lists the sources of a backup that are members of one replicated database, such as a primary and its
// standbys.
type ReplicatedStore []*BackupData

// ReplicatedStores groups the backup's sources into replicated databases. Servers that report different groups belong
// to different stores, unless ReplicatedStoreLabel joins them.
func (b *Backup) ReplicatedStores() (list []ReplicatedStore) {
	var members []*BackupData
	key := func(d *BackupData) string { return d.AsMember().StoreKey(d.Application) }
	for i := range b.Data {
		for _, m := range b.Data[i].replicatedStoreMemberships() {
			d := b.Data[i]
			d.Member = m
			if key(&d) != "" {
				members = append(members, &d)
			}
		}
	}
	for _, candidates := range words.GroupBy(members, key) {
		mayJoinAnyGroup := func(d *BackupData) bool { return d.AsMember().Group == "" || d.AsMember().Label != "" }
		groups := [][]*BackupData{candidates}
		if !slices.ContainsFunc(candidates, mayJoinAnyGroup) {
			groups = words.GroupBy(candidates, func(d *BackupData) string { return d.AsMember().Group })
		}
		for _, store := range groups {
			split := ReplicatedStore(store).splitClonedApplications()
			list = append(list, lists.Filter(split, ReplicatedStore.mayReplicate)...)
		}
	}
	return list
}

// splitClonedApplications splits servers with the same store key by application, because a cloned application has the
// same key as its original. An application with both a primary and a secondary forms a store that includes no other
// application's primary. Secondaries of applications without a primary are added to each such store.
func (s ReplicatedStore) splitClonedApplications() (stores []ReplicatedStore) {
	hasRole := func(application, role string) bool {
		return slices.ContainsFunc(s, func(d *BackupData) bool {
			return d.Application == application && d.AsMember().Role == role && d.AsMember().Label == ""
		})
	}
	for _, application := range lists.SortedUnique(lists.Map(s, func(d *BackupData) string { return d.Application })) {
		if hasRole(application, database.Primary) && hasRole(application, database.Secondary) {
			stores = append(stores, lists.Filter(s, func(d *BackupData) bool {
				return d.Application == application || !hasRole(d.Application, database.Primary)
			}))
		}
	}
	if stores == nil {
		return []ReplicatedStore{s}
	}
	return stores
}

// mayReplicate reports whether the servers may replicate to each other. Servers that are all unlabelled primaries are
// independent clones, unless they are shards.
func (s ReplicatedStore) mayReplicate() bool {
	isUnlabelledPrimary := func(d *BackupData) bool {
		return d.AsMember().Role == database.Primary && d.AsMember().Label == ""
	}
	areClones := lists.Count(s, isUnlabelledPrimary) == len(s)
	if areClones && !s.IsSharded() {
		return false
	}
	if len(s.Nodes()) > 1 {
		return true
	}
	return s.Size() > 1 && (s.reportsSameGroup() || s.IsShown())
}

// reportsSameGroup reports whether all members have reported the same Membership.Group.
func (s ReplicatedStore) reportsSameGroup() bool {
	groups := lists.SortedUnique(lists.Map(s, func(d *BackupData) string { return d.AsMember().Group }))
	return len(groups) == 1 && groups[0] != ""
}

// ReplicatedStoreOf returns the first replicated database of which the source with the given ID is a member, or nil.
func (b *Backup) ReplicatedStoreOf(id string) ReplicatedStore {
	return lists.Find(b.ReplicatedStores(), func(s ReplicatedStore) bool { return s.Has(id) })
}

// ReplicatedStoresOf returns every replicated database with a member in the source with the given ID. There may be
// several, because one directory may hold the data of several servers.
func (b *Backup) ReplicatedStoresOf(id string) []ReplicatedStore {
	return lists.Filter(b.ReplicatedStores(), func(s ReplicatedStore) bool { return s.Has(id) })
}

// WithPeers returns the IDs of some sources, together with those of the members that replicate the same data. A loss of
// rows has reached all of them, so only their joint restore undoes it. Primaries come first.
func (b *Backup) WithPeers(ids ...string) []string {
	var primaries, others []string
	for _, store := range lists.Filter(b.ReplicatedStores(), ReplicatedStore.IsShown) {
		for _, d := range store {
			isNamedOrPeer := slices.ContainsFunc(store, func(named *BackupData) bool {
				return slices.Contains(ids, named.ID()) && (named == d || store.HaveSameData(named, d))
			})
			if isNamedOrPeer && d.AsMember().Role == database.Primary {
				primaries = append(primaries, d.ID())
			} else if isNamedOrPeer {
				others = append(others, d.ID())
			}
		}
	}
	return lists.AppendIfAbsent(nil, slices.Concat(primaries, others, ids)...)
}

// HaveSameData reports whether two members hold the same data. Those of different shards do not, and neither do the
// primaries of an application and of its clone.
func (s ReplicatedStore) HaveSameData(a, b *BackupData) bool {
	first, second := a.AsMember(), b.AsMember()
	if s.IsSharded() {
		return first.Shard != "" && first.Shard == second.Shard
	}
	return first.Role != database.Primary || second.Role != database.Primary || a.Application == b.Application
}

// Has reports whether the source with the given ID is a member of the store.
func (s ReplicatedStore) Has(id string) bool {
	return slices.ContainsFunc(s, func(d *BackupData) bool { return d.ID() == id })
}

// IsShown reports whether a label or the members' own answers confirm that they form one store. Otherwise that is only
// a guess.
func (s ReplicatedStore) IsShown() bool {
	return slices.ContainsFunc(s, func(d *BackupData) bool {
		m := d.AsMember()
		if m.Label != "" || m.Role == database.Secondary {
			return true
		}
		return m.Role != "" && s.reportsSameGroup()
	})
}

// IsSharded reports whether each member holds only a part of the data. It also recognises a Redis Cluster that an
// earlier release recorded as peers without shards.
func (s ReplicatedStore) IsSharded() bool {
	return slices.ContainsFunc(s, func(d *BackupData) bool {
		m := d.AsMember()
		isLegacyRedisCluster := m.Role == database.Peer && database.SecondariesResyncFromOlderPrimary(m.Kind)
		return m.Shard != "" || isLegacyRedisCluster
	})
}

// SurvivesWith reports whether the store is known to keep all its data and keep working if only the members in staying
// remain. A sharded store needs a member of each shard, and a majority of its primaries to elect new ones.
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
		return mayBePrimary && database.LacksAutomaticFailover(s.Kind())
	}
	isPrimary := func(d *BackupData) bool { return d.AsMember().Role == database.Primary }
	canElect := !s.IsSharded() || lists.Count(staying, isPrimary)*2 > lists.Count(s, isPrimary)
	return len(staying) > 0 && canElect && !slices.ContainsFunc(s, isIrreplaceable)
}

// IsApart reports whether the members' copies may be inconsistent with each other, because several members were copied
// as plain files on several nodes without all being paused at the same time.
func (s ReplicatedStore) IsApart() bool {
	isCopiedByServer := func(db Database) bool {
		return db.IsByTool() || db.Method == BySnapshot || db.Method == ByNothing
	}
	asFiles := lists.Filter(s, func(d *BackupData) bool { return !slices.ContainsFunc(d.Databases, isCopiedByServer) })
	if len(ReplicatedStore(asFiles).Nodes()) <= 1 || database.RestoreRebuildsSecondaries(s.Kind()) {
		return false
	}
	moments := lists.SortedUnique(lists.Map(asFiles, func(d *BackupData) string { return d.AsMember().Moment }))
	return len(moments) > 1 || moments[0] == ""
}

// Nodes returns the sorted, distinct names of the members' nodes.
func (s ReplicatedStore) Nodes() []string {
	return lists.SortedUnique(lists.Map(s, func(d *BackupData) string { return d.Node }))
}

// Size returns the number of members. It may be less than len(s), because one member may have several sources.
func (s ReplicatedStore) Size() int {
	return len(lists.SortedUnique(lists.Map(s, func(d *BackupData) string { return d.AsMember().Service + "@" + d.Node })))
}

// Kind returns the kind of database, such as redis, or "" for a store that is only known from a label.
func (s ReplicatedStore) Kind() string {
	return cmp.Or(lists.Map(s, func(d *BackupData) string { return d.AsMember().Kind })...)
}

// Words returns the store's name for messages, such as "Redis of shop".
func (s ReplicatedStore) Words() string {
	if label := s[0].AsMember().Label; label != "" {
		return "the store " + label
	}
	title := cmp.Or(database.KindByName(s.Kind()).DisplayName, s.Kind())
	if s[0].Application == "" {
		return title
	}
	return title + " of " + s[0].Application
}

// IsRefilled reports whether the member is a secondary that a restore fills from its primary's copy, regardless of its
// own copy.
func (m *Membership) IsRefilled() bool {
	return database.RestoreRebuildsSecondaries(m.Kind) && m.Role == database.Secondary
}

// LacksReplicationSettings reports whether the source is a MariaDB replica whose copy starts without replicating.
func (d *BackupData) LacksReplicationSettings() bool {
	m := d.AsMember()
	return m != nil && m.Role == database.Secondary && slices.ContainsFunc(d.Databases, func(db Database) bool {
		return db.Kind == database.MariaDB && db.Name == m.Service && db.IsByTool()
	})
}
