package data

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/forecast"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/selection"
)

// restoredOrEmptiedSource is a source that goes back in time: the plan restores it from a backup, or leaves it empty.
type restoredOrEmptiedSource struct {
	backup      *state.Backup // backup is the backup that lists the source.
	id          string
	nodeName    string
	startsEmpty bool // startsEmpty is set if the source is given up, so that its service starts without data.
}

// RecordRevertedDatabaseMembers records in the plan which members of replicated databases start with older or no data,
// and adds the hazards for the members that keep running. A move carries current data, so it only gets the checks of
// replication.
func (p *Planner) RecordRevertedDatabaseMembers() {
	if len(p.Plan.Steps) == 0 {
		return
	}
	all := p.restoredOrEmptiedSources()
	var seen []string
	for _, first := range all {
		for _, store := range p.replicatedDatabasesOf(first) {
			keys := lists.Map(store, func(d *state.BackupData) string { return d.ID() + " " + d.AsMember().Service })
			if !slices.ContainsFunc(keys, func(key string) bool { return slices.Contains(seen, key) }) {
				seen = append(seen, keys...)
				p.recordRevertedMembersOf(store,
					lists.Filter(all, func(r restoredOrEmptiedSource) bool { return store.Has(r.id) }))
			}
		}
	}
}

// recordRevertedMembersOf records the members of one replicated database that are in back, and adds their hazards.
func (p *Planner) recordRevertedMembersOf(store state.ReplicatedStore, back []restoredOrEmptiedSource) {
	s := p.classifyDatabaseMembers(store, back)
	s.ReloadsReplicas = p.canReloadReplicas(s, back)
	p.Plan.Stores = append(p.Plan.Stores, s)
	if len(s.Living) > 0 {
		p.warnOfOutdatedMembers(s, back)
		p.updateForecastOfDatabaseMembers(s, back[0].backup)
	}
	p.warnOfLostReplicationSettings(s, back)
	if !p.isMoveStage() {
		p.warnOfMixedPointsInTime(store, back)
	}
}

func (p *Planner) isMoveStage() bool { return p.Plan.Move != nil && p.Plan.Move.Stage != "" }

// sourcesRestoredBeforeInterruption returns the sources that an interrupted restore has already restored, and whose
// services have not started since. It covers only the restores that the plan continues.
func (p *Planner) sourcesRestoredBeforeInterruption() (list []restoredOrEmptiedSource) {
	for _, r := range cluster.PendingRestores(p.Cluster.Observed) {
		isContinued := slices.ContainsFunc(p.Plan.Steps, func(s document.Step) bool {
			return s.DataRestore != nil && s.DataRestore.ID == r.ID
		})
		for _, n := range lists.Filter(p.Cluster.Membership.Nodes, func(*cluster.Node) bool { return isContinued }) {
			for _, id := range r.Sources {
				b := p.backupByID(cmp.Or(r.Borrowed[id], r.Backup))
				h := n.Host.Restore(r.ID, id)
				if b != nil && h != nil && h.Phase == state.RestoreDone {
					list = append(list, restoredOrEmptiedSource{backup: b, id: id, nodeName: n.Declared.Name})
				}
			}
		}
	}
	return list
}

// restoredOrEmptiedSources returns the sources that will hold a backup's data after the plan, and the members of replicated
// databases that will be empty.
func (p *Planner) restoredOrEmptiedSources() (list []restoredOrEmptiedSource) {
	list = p.sourcesRestoredBeforeInterruption()
	restoresFiles := func(s document.Step) bool { return s.Kind == document.RestoreVolume && s.DataRestore.Dump == nil }
	for _, s := range lists.Filter(p.Plan.Steps, restoresFiles) {
		r := s.DataRestore
		isKept := !r.Replace && !r.Gone &&
			p.Cluster.Membership.Node(s.Node).ContentAt(&cluster.Source{Kind: r.Kind, Volume: r.Volume,
				Path: r.Path}) == cluster.ContentData
		isListed := slices.ContainsFunc(list, func(o restoredOrEmptiedSource) bool { return o.id == r.Kind+"."+r.Name })
		if b := p.backupByID(r.Backup); b != nil && !isKept && !isListed {
			list = append(list, restoredOrEmptiedSource{backup: b, id: r.Kind + "." + r.Name, nodeName: s.Node})
		}
	}
	given := p.Plan.GivenUp
	if len(given) == 0 {
		return list
	}
	staysEmpty := func(d state.BackupData) bool {
		if d.AsMember() == nil || d.Missing || d.IsLeftBehind {
			return false
		}
		return state.AnyPatternMatchesID(given, d.ID()) && !p.memberStillHasData(&d)
	}
	hasEmptyMember := func(b *state.Backup) bool { return slices.ContainsFunc(b.Data, staysEmpty) }
	if b := p.Cluster.History.NewestUsableBackup(hasEmptyMember); b != nil {
		for _, d := range lists.Filter(b.Data, staysEmpty) {
			list = append(list, restoredOrEmptiedSource{backup: b, id: d.ID(), nodeName: d.Node, startsEmpty: true})
		}
	}
	return list
}

func (p *Planner) backupByID(id string) *state.Backup {
	for _, r := range p.Cluster.Observed.Repositories {
		if b := lists.FindPointer(r.Backups, func(b *state.Backup) bool { return b.ID == id }); b != nil {
			return b
		}
	}
	return nil
}

// replicatedDatabasesOf returns the replicated databases to which the source r belongs, including members that only a
// newer backup lists.
func (p *Planner) replicatedDatabasesOf(r restoredOrEmptiedSource) []state.ReplicatedStore {
	own := r.backup.Source(r.id)
	if own == nil || own.AsMember() == nil {
		return nil
	}
	stores := r.backup.ReplicatedStoresOf(r.id)
	// A replica must replicate again even if its primary is elsewhere. That of a copy must not reach the original's.
	if len(stores) == 0 && own.LacksReplicationSettings() && own.AsMember().Label == "" && !p.In.Config.IsCopy() {
		stores = []state.ReplicatedStore{{own}}
	}
	newer := p.Cluster.History.NewestUsableBackup(func(b *state.Backup) bool {
		return b.ID > r.backup.ID && b.ReplicatedStoreOf(r.id) != nil
	})
	if newer == nil {
		return stores
	}
	for _, later := range newer.ReplicatedStoresOf(r.id) {
		at := slices.IndexFunc(stores, func(s state.ReplicatedStore) bool { return s.Kind() == later.Kind() })
		if at < 0 && own.AsMember().Kind != later.Kind() {
			continue
		} else if at < 0 {
			at, stores = len(stores), append(stores, state.ReplicatedStore{own})
		}
		stores[at] = append(stores[at], lists.Filter(later, func(d *state.BackupData) bool {
			return !p.replicatedDatabaseHasMember(stores[at], d)
		})...)
	}
	return stores
}

// replicatedDatabaseHasMember reports whether store includes the member d. d comes from another backup, and its node
// may have been replaced since.
func (p *Planner) replicatedDatabaseHasMember(store state.ReplicatedStore, d *state.BackupData) bool {
	return slices.ContainsFunc(store, func(o *state.BackupData) bool {
		isOnSameNode := p.Cluster.Membership.Successor(o.Node, o.NodeID) == p.Cluster.Membership.Successor(d.Node, d.NodeID)
		return o.ID() == d.ID() || o.AsMember().Service == d.AsMember().Service && isOnSameNode
	})
}

// memberStillHasData reports whether the node of the database member d still has that member's data, whether or not the
// member is running.
func (p *Planner) memberStillHasData(d *state.BackupData) bool {
	n := p.Cluster.Membership.Successor(d.Node, d.NodeID)
	if n == nil {
		return false
	}
	if n.Host.Storage == nil {
		return n.Entry != nil && n.Entry.ID == d.NodeID && !n.Entry.Down()
	}
	return p.isMemberRunning(d) || n.ContentAt(cluster.SourceFromID(d.ID())) == cluster.ContentData
}

// isMemberRunning reports whether the service or container of the database member d is seen to run on its node.
func (p *Planner) isMemberRunning(d *state.BackupData) bool {
	n := p.Cluster.Membership.Successor(d.Node, d.NodeID)
	return n != nil && n.Host.Storage != nil && slices.ContainsFunc(n.Host.Storage.Containers, func(c state.LocalContainer) bool {
		return c.Running && cmp.Or(c.Service, c.Name) == d.AsMember().Service
	})
}

// classifyDatabaseMembers sorts the members of store into those that are restored or emptied (back), and those that keep
// their data.
func (p *Planner) classifyDatabaseMembers(store state.ReplicatedStore, back []restoredOrEmptiedSource) document.StoreReturn {
	b := back[0].backup
	s := document.StoreReturn{Store: store.Words(), Kind: store.Kind(), Backup: b.ID}
	isBack := func(d *state.BackupData) bool {
		return slices.ContainsFunc(back, func(r restoredOrEmptiedSource) bool { return r.id == d.ID() })
	}
	s.Application = lists.Find(store, isBack).Application
	// Unless the servers confirmed that they replicate, a server of another application is more likely a clone.
	mayAffect := func(living *state.BackupData) bool {
		return slices.ContainsFunc(store, func(d *state.BackupData) bool {
			isReloaded := d.LacksReplicationSettings() && living.AsMember().Role == database.Primary
			return isBack(d) && !d.AsMember().IsRefilled() && !isReloaded && (store.IsShown() || d.Application == living.Application)
		})
	}
	for _, d := range store {
		m := document.StoreMember{Member: *d.AsMember(), Source: d.ID(), Node: d.Node, Application: d.Application}
		if r := lists.Find(back, func(r restoredOrEmptiedSource) bool { return r.id == d.ID() }); r.id != "" {
			m.Node = r.nodeName
			s.Returning = append(s.Returning, m)
			continue
		}
		if p.isMoveStage() || !p.memberStillHasData(d) {
			continue
		}
		m.Node = p.Cluster.Membership.Successor(d.Node, d.NodeID).Declared.Name
		if mayAffect(d) {
			s.Living = append(s.Living, m)
		} else {
			s.Unaffected = append(s.Unaffected, m)
		}
	}
	block := p.Cluster.Declared.Backup(b.Backup)
	if len(s.Living) == 0 || block == nil {
		return s
	}
	if p.Cluster.Quorum.IsSwarmUsable() && !p.In.SkipBackup {
		s.BackupBlock = block.Name
	}
	return s
}

// warnOfOutdatedMembers adds the hazard that asks for an approval before database members start with older or no data
// next to members that kept running.
func (p *Planner) warnOfOutdatedMembers(s document.StoreReturn, back []restoredOrEmptiedSource) {
	who, living := document.MemberServices(s.Returning), document.MemberServices(s.Living)
	with := "with data from " + words.Time(back[0].backup.FirstRead())
	if back[0].startsEmpty {
		with = "empty"
	}
	text := fmt.Sprintf("%s %s %s next to the running members of %s (%s). "+
		"%s may catch up, refuse to start, or roll the running members back.",
		words.List(who), words.Plural(len(who), "returns", "return"), with, s.Store, words.List(living),
		words.Plural(len(who), "It", "They"))
	if s.BackupBlock != "" {
		text += " So the running members are backed up first, and that backup is pinned."
	} else {
		text += " The running members are not backed up first."
	}
	silent := document.MemberServices(lists.Filter(s.Members(), func(m document.StoreMember) bool {
		return m.Member.Role == ""
	}))
	if len(silent) > 0 {
		text += " requeen can't tell how " + words.List(silent) + words.Plural(len(silent), " replicates", " replicate") +
			", so check the members yourself afterwards."
	}
	arePeers := slices.ContainsFunc(s.Members(), func(m document.StoreMember) bool {
		return m.Member.Role == database.Peer
	})
	sourceID := func(r restoredOrEmptiedSource) string { return r.id }
	empty := selection.GiveUpCommand(lists.Map(back, sourceID))
	remedy := "To leave it empty instead: " + empty
	isAskedFor := p.In.Restore != "" && p.Plan.Recovery == nil
	switch {
	case database.SecondariesResyncFromOlderPrimary(s.Kind):
		remedy = "Replicas replace their keys with those of their master. " +
			"So the run refuses to begin unless a running member is the master by then (" + diag.ReplicaErased + ")."
	case back[0].startsEmpty:
		remedy = diag.Remedy(diag.OldMemberReturns)
	case database.LacksAutomaticFailover(s.Kind) && !arePeers:
		remedy = "Replicas can't follow an older primary, and the run fails if it can log in to them. " +
			"To keep their newer rows, promote one of them instead."
	case isAskedFor:
		remedy = ""
	case database.ReplacementMemberStartsEmpty(s.Kind):
		remedy = "The database's own procedure is to remove the member, and to add it again empty. To leave it empty: " + empty
	}
	if isAskedFor {
		remedy = strings.TrimSpace(fmt.Sprintf("%s To roll back all members instead: %s",
			remedy, p.Offer(cmdline.PlanRestore(s.Backup, selection.ApplicationPrefix+s.Application))))
	}
	p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.OldMemberReturns, Text: text, Remedy: remedy})
}

// updateForecastOfDatabaseMembers marks the running members of a replicated database as affected in the plan's forecast. For the
// restored members, it explains that the writes since the backup are not lost.
func (p *Planner) updateForecastOfDatabaseMembers(s document.StoreReturn, from *state.Backup) {
	who := words.List(document.MemberServices(s.Returning))
	for i, f := range p.Plan.Applications {
		if f.Outcome == document.Restored && slices.Contains(document.MemberServices(s.Returning), f.Name) {
			p.Plan.Applications[i].Text = fmt.Sprintf("runs on %s with %s as of %s. "+
				"Only the members of its database that kept running have the later writes.",
				words.Some(f.After), words.Some(f.Data), words.Time(from.FirstRead()))
		}
	}
	for _, m := range s.Living {
		if slices.ContainsFunc(p.Plan.Applications, func(f document.Forecast) bool { return f.Name == m.Member.Service }) {
			continue
		}
		if p.Cluster.Workloads.ServiceByName(m.Member.Service) != nil {
			p.Plan.Untouched = max(p.Plan.Untouched-1, 0)
		}
		p.Plan.Applications = append(p.Plan.Applications, document.Forecast{
			Name:        m.Member.Service,
			Application: cmp.Or(m.Application, m.Member.Service),
			Outcome:     document.Affected,
			Before:      []string{m.Node},
			After:       []string{m.Node},
			Data:        []string{m.Source},
			Text:        fmt.Sprintf("keeps running, and replicates with %s, whose data is older.", who),
		})
	}
	p.Plan.Applications = forecast.SortWorstOutcomeFirst(p.Plan.Applications)
}

// warnOfMixedPointsInTime adds hazards if the members of a replicated database are restored to different points in
// time. Copies from different backups need an approval, and copies from different moments of one backup get a warning.
func (p *Planner) warnOfMixedPointsInTime(store state.ReplicatedStore, back []restoredOrEmptiedSource) {
	restored := lists.Filter(back, func(r restoredOrEmptiedSource) bool { return !r.startsEmpty })
	if len(restored) == 0 {
		return
	}
	newest := slices.Max(lists.Map(restored, func(r restoredOrEmptiedSource) string { return r.backup.ID }))
	older := lists.Filter(restored, func(r restoredOrEmptiedSource) bool {
		return r.backup.ID < newest && !membershipIn(store, r).IsRefilled()
	})
	isOldPrimary := func(r restoredOrEmptiedSource) bool {
		return (r.startsEmpty || r.backup.ID < newest) && membershipIn(store, r).Role != database.Secondary
	}
	if database.SecondariesResyncFromOlderPrimary(store.Kind()) && slices.ContainsFunc(back, isOldPrimary) {
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{
			Code: diag.ReplicaErased,
			Text: fmt.Sprintf("A master of %s starts empty, or with older data than its replicas. "+
				"The replicas would replace their keys from backup %s with the master's.", store.Words(), newest),
			Remedy: "Backup " + newest +
				" keeps those keys. To get them, make a replica the master afterwards, and restore that.",
		})
	}
	if ids := lists.Map(older, func(r restoredOrEmptiedSource) string { return r.id }); len(older) > 0 {
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{
			Code: diag.OldMemberReturns,
			Text: fmt.Sprintf("The members of %s would come from different backups: %s from %s, "+
				"and the others from %s. A member may then fail to rejoin the others.",
				store.Words(), words.List(ids), older[0].backup.ID, newest),
			Remedy: fmt.Sprintf("To take all from one backup, add %s. To leave the older ones empty, add: %s",
				cmdline.Flag("restore", older[0].backup.ID), selection.GiveUpFlags(ids)),
		})
	} else if len(restored) > 1 && store.IsApart() {
		p.AddHazard(diag.ServiceWontRun, 0, "",
			"The members of %s were not backed up at the same moment. A member may then fail to rejoin the others",
			store.Words())
	}
}

// canReloadReplicas reports whether a restored MariaDB replica lacks its settings, and has one primary with data to be
// loaded from. The replicas of a copy are left alone, because their settings may name the original's primary.
func (p *Planner) canReloadReplicas(s document.StoreReturn, back []restoredOrEmptiedSource) bool {
	primaries := lists.Filter(s.Members(), func(m document.StoreMember) bool { return m.Member.Role == database.Primary })
	startsEmpty := func(r restoredOrEmptiedSource) bool { return r.startsEmpty }
	if p.In.Config.IsCopy() || s.Kind != database.MariaDB || slices.ContainsFunc(back, startsEmpty) {
		return false
	}
	return len(document.MemberServices(primaries)) == 1 &&
		slices.ContainsFunc(back, restoredOrEmptiedSource.lacksReplicationSettings)
}

func (r restoredOrEmptiedSource) lacksReplicationSettings() bool {
	held := r.backup.Source(r.id)
	return !r.startsEmpty && held != nil && held.LacksReplicationSettings()
}

// warnOfLostReplicationSettings adds a hazard for each restored MariaDB replica whose copy lacks its replication
// settings.
func (p *Planner) warnOfLostReplicationSettings(s document.StoreReturn, back []restoredOrEmptiedSource) {
	for _, r := range lists.Filter(back, restoredOrEmptiedSource.lacksReplicationSettings) {
		h := document.Hazard{Code: diag.DatabaseLacks, Text: r.backup.Source(r.id).AsMember().Service}
		if s.ReloadsReplicas {
			h.Text += " can't replicate from its own copy. Once it runs, requeen replaces its databases with a dump of its " +
				"primary, and starts its replication. Its tables are incomplete meanwhile."
			h.Remedy = "If that is not possible, the run fails and prints the commands."
		} else {
			h.Text += " is restored without its replication settings. The run fails unless the service sets them when it starts."
			h.Remedy = "The run then prints the commands that reload it from its primary."
		}
		p.Plan.Hazards = append(p.Plan.Hazards, h)
	}
}

// membershipIn returns the role and service that the source r has in the replicated database store.
func membershipIn(store state.ReplicatedStore, r restoredOrEmptiedSource) *state.Membership {
	return lists.Find(store, func(d *state.BackupData) bool { return d.ID() == r.id }).AsMember()
}
