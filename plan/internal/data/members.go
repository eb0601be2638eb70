package data

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/database"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/forecast"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/document"
)

// returning is a source that the plan restores or gives up, with the backup that has it.
type returning struct {
	backup  *state.Backup
	id      string
	node    string
	isEmpty bool
}

// PlanMembers writes into the plan which members of stores return, and what that means for those that live. A move brings
// current data, so it has none.
func (p *Planner) PlanMembers() {
	if isStage := p.Plan.Move != nil && p.Plan.Move.Stage != ""; isStage || len(p.Plan.Steps) == 0 {
		return
	}
	all := p.returningSources()
	var seen []string
	for _, first := range all {
		store := p.storeOf(first)
		if store == nil || slices.Contains(seen, first.id) {
			continue
		}
		back := lists.Filter(all, func(r returning) bool { return store.Has(r.id) })
		seen = append(seen, lists.Map(back, func(r returning) string { return r.id })...)
		s := p.storeReturn(store, back)
		p.Plan.Stores = append(p.Plan.Stores, s)
		if len(s.Living) > 0 {
			p.oldMemberHazard(s, back)
			p.forecastMembers(s)
		}
		p.momentHazard(store, back)
	}
}

// returningSources returns the sources whose places get the data of a backup, or stay empty.
func (p *Planner) returningSources() (list []returning) {
	for _, s := range lists.Filter(p.Plan.Steps, func(s document.Step) bool { return s.Kind == document.RestoreVolume && s.DataRestore.Dump == nil }) {
		r := s.DataRestore
		isKept := !r.Replace && !r.Gone && p.Cluster.Node(s.Node).Content(&cluster.Source{Kind: r.Kind, Volume: r.Volume, Path: r.Path}) == cluster.ContentData
		if b := p.listedBackup(r.Backup); b != nil && !isKept {
			list = append(list, returning{backup: b, id: r.Kind + "." + r.Name, node: s.Node})
		}
	}
	given := p.Plan.GivenUp
	if p.Plan.Recovery != nil {
		given = slices.Concat(given, p.In.Exclude)
	}
	if len(given) == 0 {
		return list
	}
	staysEmpty := func(d state.BackupData) bool {
		return d.AsMember() != nil && !d.Missing && !d.IsLeftBehind && state.NamedBy(given, d.ID()) && !p.keepsData(&d)
	}
	if b := p.Cluster.NewestBackup(func(b *state.Backup) bool { return slices.ContainsFunc(b.Data, staysEmpty) }); b != nil {
		for _, d := range lists.Filter(b.Data, staysEmpty) {
			list = append(list, returning{backup: b, id: d.ID(), node: d.Node, isEmpty: true})
		}
	}
	return list
}

func (p *Planner) listedBackup(id string) *state.Backup {
	for _, r := range p.Cluster.Observed.Repositories {
		if b := lists.Pointer(r.Backups, func(b *state.Backup) bool { return b.ID == id }); b != nil {
			return b
		}
	}
	return nil
}

// storeOf returns the store of a source, with the members that only a newer backup shows. It is nil for none.
func (p *Planner) storeOf(r returning) state.ReplicatedStore {
	store := r.backup.ReplicatedStoreOf(r.id)
	newer := p.Cluster.NewestBackup(func(b *state.Backup) bool { return b.ID > r.backup.ID && b.ReplicatedStoreOf(r.id) != nil })
	if own := r.backup.Source(r.id); newer == nil || own == nil || own.AsMember() == nil {
		return store
	} else if store == nil {
		store = state.ReplicatedStore{own}
	}
	for _, d := range newer.ReplicatedStoreOf(r.id) {
		isKnown := slices.ContainsFunc(store, func(o *state.BackupData) bool {
			return o.ID() == d.ID() || o.AsMember().Service == d.AsMember().Service && p.Cluster.Successor(o.Node, o.NodeID) == p.Cluster.Successor(d.Node, d.NodeID)
		})
		if !isKnown {
			store = append(store, d)
		}
	}
	return store
}

// keepsData reports whether the node of a member still has data of it, whether or not the member runs now.
func (p *Planner) keepsData(d *state.BackupData) bool {
	n := p.Cluster.Successor(d.Node, d.NodeID)
	if n == nil || n.Host.Storage == nil {
		return n != nil && n.Entry != nil && n.Entry.ID == d.NodeID && !n.Entry.Down()
	}
	runs := slices.ContainsFunc(n.Host.Storage.Containers, func(c state.LocalContainer) bool { return c.Running && c.Service == d.AsMember().Service })
	return runs || n.Content(cluster.PlaceNamed(d.ID())) == cluster.ContentData
}

func (p *Planner) storeReturn(store state.ReplicatedStore, back []returning) document.StoreReturn {
	b := back[0].backup
	s := document.StoreReturn{Store: store.Words(), Kind: store.Kind(), Application: store[0].Application, Backup: b.ID}
	for _, d := range store {
		m := document.StoreMember{Member: *d.AsMember(), Source: d.ID(), Node: d.Node, Application: d.Application}
		if r := lists.Find(back, func(r returning) bool { return r.id == d.ID() }); r.id != "" {
			m.Node = r.node
			s.Returning = append(s.Returning, m)
		} else if p.keepsData(d) {
			m.Node = p.Cluster.Successor(d.Node, d.NodeID).Declared.Name
			s.Living = append(s.Living, m)
		}
	}
	if block := p.Cluster.Declared.Backup(b.Backup); len(s.Living) > 0 && block != nil && p.Cluster.Usable() && !p.In.SkipBackup {
		s.BackupBlock = block.Name
	}
	return s
}

// oldMemberHazard asks for the approval of members that start beside living ones.
func (p *Planner) oldMemberHazard(s document.StoreReturn, back []returning) {
	who, living := document.MemberServices(s.Returning), document.MemberServices(s.Living)
	with := "with data of " + words.Time(back[0].backup.FirstRead())
	if back[0].isEmpty {
		with = "empty"
	}
	text := fmt.Sprintf("%s %s %s beside the living members of %s (%s). %s may catch up, refuse to start, or take those back.",
		words.List(who), words.Plural(len(who), "returns", "return"), with, s.Store, words.List(living), words.Plural(len(who), "It", "They"))
	if s.BackupBlock != "" {
		text += " So those are backed up first, and that backup is pinned."
	} else {
		text += " No backup of those is made first."
	}
	empty := "requeen plan -exclude=" + words.Argument(strings.Join(lists.Map(back, func(r returning) string { return r.id }), ","))
	remedy := "To leave it empty instead: " + empty
	switch {
	case database.FollowsAnyPrimary(s.Kind):
		remedy = "Replicas drop their keys for those of their master. So the run refuses to begin unless a living member is the master by then (" + diag.ReplicaErased + ")."
	case back[0].isEmpty:
		remedy = diag.Remedy(diag.OldMemberReturns)
	case database.JoinsEmpty(s.Kind):
		remedy = "The store's own way is to remove the member, and to add it again empty. For that: " + empty
	}
	p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.OldMemberReturns, Text: text, Remedy: remedy})
}

// forecastMembers names the living members as affected. The writes that a returning one lacks are not lost.
func (p *Planner) forecastMembers(s document.StoreReturn) {
	who := words.List(document.MemberServices(s.Returning))
	for i := range p.Plan.Applications {
		if f := &p.Plan.Applications[i]; slices.Contains(document.MemberServices(s.Returning), f.Name) {
			f.Text = strings.Replace(f.Text, forecast.LaterWritesAreLost, " Only the living members of its store have the later writes.", 1)
		}
	}
	for _, m := range s.Living {
		if slices.ContainsFunc(p.Plan.Applications, func(f document.Forecast) bool { return f.Name == m.Member.Service }) {
			continue
		}
		p.Plan.Untouched = max(p.Plan.Untouched-1, 0)
		p.Plan.Applications = append(p.Plan.Applications, document.Forecast{Name: m.Member.Service, Application: cmp.Or(m.Application, m.Member.Service),
			Outcome: document.Affected, Before: []string{m.Node}, After: []string{m.Node}, Data: []string{m.Source},
			Text: fmt.Sprintf("runs on, and is in one store with %s, whose data are older.", who)})
	}
	p.Plan.Applications = forecast.Sorted(p.Plan.Applications)
}

// momentHazard warns of members that return together, with copies of different moments.
func (p *Planner) momentHazard(store state.ReplicatedStore, back []returning) {
	restored := lists.Filter(back, func(r returning) bool { return !r.isEmpty })
	backups := lists.Set(lists.Map(restored, func(r returning) string { return r.backup.ID }))
	switch {
	case len(backups) > 1:
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.OldMemberReturns,
			Text:   fmt.Sprintf("The members of %s come from different backups (%s). One may then stay out of the store.", store.Words(), words.List(backups)),
			Remedy: "To take all from one backup, name that in -restore."})
	case len(restored) > 1 && store.IsApart():
		p.Hazard(diag.ServiceWontRun, 0, "", "The copies of the members of %s are not of one moment. One may then stay out of the store", store.Words())
	}
}
