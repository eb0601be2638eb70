package approval

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/operation/assessment"
	"github.com/requeen/requeen/internal/command/operation/observation"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// AcceptedProblem is one problem that a value of -approve accepts.
type AcceptedProblem struct {
	Code string
	// Clause describes the problem. Another problem with the same code has another clause.
	Clause string
}

// AcceptedProblems returns the observed problems that the approvals accept. now must be built from known.
func (g Given) AcceptedProblems(known observation.Knowledge, now assessment.VerdictInput) (list []AcceptedProblem) {
	st := known.InventoryOrLatestObservation()
	if st == nil {
		return nil
	}
	add := func(code string, clauses ...string) {
		for _, clause := range clauses {
			list = lists.AppendIfAbsent(list, AcceptedProblem{code, clause})
		}
	}
	for _, f := range g.AcceptedSuspectCopies(now) {
		add(f.Code, f.Reason()+describeBackupBeforeLastLoss(st, f.Sources[0]))
	}
	if slices.Contains(g.Codes, diag.BackupsVanished) {
		add(diag.BackupsVanished, describeVanishedBackups(st)...)
	}
	if st.Swarm == nil {
		return list
	}
	for _, home := range cluster.Join(now.Config, st).Homes.All() {
		if slices.Contains(g.AcceptedCurrentCopyDataIDs, home.ID) {
			add(diag.DataLeftBehind, describeDataHomeProblems(home)...)
		}
	}
	if record := st.Swarm.Record; g.MayOverwriteUnusableStateRecord() && record.IsUnusable() {
		source := "a manager's copy"
		if record.CopyFrom == "" {
			source = "a rebuilt one"
		}
		add(diag.RecordUnusable, fmt.Sprintf("%s replaces the %s state record", source, record.Status))
	}
	return list
}

// AcceptedSuspectCopies returns the flaws of the suspect copies that the approvals accept.
func (g Given) AcceptedSuspectCopies(now assessment.VerdictInput) []verdict.Flaw {
	if len(g.Codes) == 0 {
		return nil
	}
	given := apply.Approval{Codes: g.Codes}
	return lists.Filter(now.Verdict().Flaws, func(f verdict.Flaw) bool {
		return f.Kind == verdict.Suspect && given.Accepts(f.Sources[0]) || f.Kind == verdict.Forked && given.AcceptsFork(f.Node)
	})
}

// describeBackupBeforeLastLoss names the backup that precedes a source's newest loss, since two losses may have the
// same description.
func describeBackupBeforeLastLoss(st *state.State, source string) (text string) {
	for _, r := range st.Repositories {
		for _, b := range r.Backups {
			if d := b.Source(source); d != nil && d.LostSince != "" {
				text = max(text, " (after backup "+d.LostSince+")") // IDs begin with their time
			}
		}
	}
	return text
}

func describeVanishedBackups(st *state.State) (clauses []string) {
	for _, r := range st.Repositories {
		if ids := lists.SortedUnique(lists.Map(r.Lost, func(a state.Absence) string { return a.ID })); len(ids) > 0 {
			clauses = append(clauses, fmt.Sprintf("repository %q has lost %s", r.Name, words.List(ids)))
		}
	}
	return clauses
}

func describeDataHomeProblems(h cluster.Home) (clauses []string) {
	names := func(hosts []state.HomeHost) string {
		return words.List(lists.SortedUnique(lists.Map(hosts, func(on state.HomeHost) string { return on.Name })))
	}
	switch {
	case len(h.MisplacedHosts) > 0:
		clauses = append(clauses,
			fmt.Sprintf("%s runs on %s without its %s from %s", h.Service, names(h.MisplacedHosts), h.ID, names(h.Hosts)))
	case h.HasOnlyPossibleMirrorConflicts():
		clauses = append(clauses, h.Service+" "+cluster.DescribeUnexplainedWrites(h.ID, names(h.ConflictingHosts())))
	case len(h.ConflictingCopies) > 0:
		clauses = append(clauses, fmt.Sprintf("%s loses what it wrote to %s on %s", h.Service, h.ID, names(h.ConflictingHosts())))
	}
	for _, d := range h.FaultyDirectories {
		clauses = append(clauses, h.Service+" "+cluster.DescribeDirectoryFault(d.Fault, h.ID, d.Node))
	}
	return clauses
}

// DescribeSplitData returns a sentence, with a space before it, for each pair of services that stop sharing their data
// because another copy is accepted. st is an observation from before that is recorded, or nil.
func (g Given) DescribeSplitData(cfg *schema.Config, st *state.State) (text string) {
	if len(g.AcceptedCurrentCopyDataIDs) == 0 || st == nil || st.Swarm == nil {
		return ""
	}
	homes := cluster.Join(cfg, st).Homes.All()
	for _, id := range g.AcceptedCurrentCopyDataIDs {
		users := lists.Filter(homes, func(h cluster.Home) bool { return h.ID == id })
		misplaced := lists.Find(users, func(h cluster.Home) bool { return len(h.MisplacedHosts) > 0 })
		isFormerHome := func(on state.HomeHost) bool {
			return slices.ContainsFunc(misplaced.Hosts, func(o state.HomeHost) bool { return o.Name == on.Name })
		}
		staying := lists.Find(users, func(h cluster.Home) bool {
			return len(h.MisplacedHosts) == 0 && slices.ContainsFunc(h.Hosts, isFormerHome)
		})
		if staying.Service != "" {
			text += fmt.Sprintf(" %s and %s now use different copies of %s.", misplaced.Service, staying.Service, id)
		}
	}
	return text
}
