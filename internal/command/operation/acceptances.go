package operation

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
)

// Acceptance is one problem that a value of -approve accepts. Another problem with the same code has another clause.
type Acceptance struct{ Code, Clause string }

// Acceptances returns the problems of the last observation that the command's approvals accept.
func (s *Session) Acceptances() (list []Acceptance) {
	st, promised := cmp.Or(s.inventoried, s.seen), s.promised()
	if st == nil {
		return nil
	}
	add := func(code string, clauses ...string) {
		for _, clause := range clauses {
			list = lists.AppendNew(list, Acceptance{code, clause})
		}
	}
	for _, f := range s.acceptedFlaws(promised.approvals) {
		add(diag.DataShrunk, f.Reason()+lastLoss(st, f.Sources[0]))
	}
	if slices.Contains(promised.approvals, diag.BackupsVanished) {
		add(diag.BackupsVanished, vanishedBackups(st)...)
	}
	if st.Swarm == nil {
		return list
	}
	for _, home := range cluster.Join(s.cfg, st).Homes.All() {
		if slices.Contains(promised.accepted, home.ID) {
			add(diag.DataLeftBehind, homeProblems(home)...)
		}
	}
	if record := st.Swarm.Record; promised.mayReplaceRecord && record.IsUnusable() {
		source := "a manager's copy"
		if record.CopyFrom == "" {
			source = "a rebuilt one"
		}
		add(diag.RecordUnusable, fmt.Sprintf("%s replaces the %s state record", source, record.Status))
	}
	return list
}

// lastLoss names the backup that precedes the newest loss of a source, since two losses may have the same description.
func lastLoss(st *state.State, source string) (text string) {
	for _, r := range st.Repositories {
		for _, b := range r.Backups {
			if d := b.Source(source); d != nil && d.LostSince != "" {
				text = max(text, " (after backup "+d.LostSince+")") // IDs begin with their time
			}
		}
	}
	return text
}

func vanishedBackups(st *state.State) (clauses []string) {
	for _, r := range st.Repositories {
		if ids := lists.Set(lists.Map(r.Lost, func(a state.Absence) string { return a.ID })); len(ids) > 0 {
			clauses = append(clauses, fmt.Sprintf("repository %q has lost %s", r.Name, words.List(ids)))
		}
	}
	return clauses
}

func homeProblems(h cluster.Home) (clauses []string) {
	names := func(hosts []state.HomeHost) string {
		return words.List(lists.Set(lists.Map(hosts, func(host state.HomeHost) string { return host.Name })))
	}
	if len(h.Away) > 0 {
		clauses = append(clauses, fmt.Sprintf("%s runs on %s without its %s from %s", h.Service, names(h.Away), h.ID, names(h.Hosts)))
	} else if h.MayBeMirrored() {
		clauses = append(clauses, h.Service+" "+cluster.MirrorText(h.ID, names(h.LeftHosts())))
	} else if len(h.Left) > 0 {
		clauses = append(clauses, fmt.Sprintf("%s loses what it wrote to %s on %s", h.Service, h.ID, names(h.LeftHosts())))
	}
	for _, d := range h.Faulty {
		clauses = append(clauses, h.Service+" "+cluster.FaultText(d.Fault, h.ID, d.Node))
	}
	return clauses
}

// dividedData names the services that no longer share their data once the command has accepted another copy.
func (s *Session) dividedData() (text string) {
	st, accepted := cmp.Or(s.inventoried, s.seen), s.promised().accepted
	if len(accepted) == 0 || st == nil || st.Swarm == nil {
		return ""
	}
	homes := cluster.Join(s.cfg, st).Homes.All()
	for _, id := range accepted {
		users := lists.Filter(homes, func(h cluster.Home) bool { return h.ID == id })
		away := lists.Find(users, func(h cluster.Home) bool { return len(h.Away) > 0 })
		staying := lists.Find(users, func(h cluster.Home) bool {
			isFormerHome := func(host state.HomeHost) bool {
				return slices.ContainsFunc(away.Hosts, func(o state.HomeHost) bool { return o.Name == host.Name })
			}
			return len(h.Away) == 0 && slices.ContainsFunc(h.Hosts, isFormerHome)
		})
		if staying.Service != "" {
			text += fmt.Sprintf(" %s and %s now use different copies of %s.", away.Service, staying.Service, id)
		}
	}
	return text
}
