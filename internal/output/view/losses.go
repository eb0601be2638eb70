package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/plan/document"
)

// hostLossRowMergeThreshold is the number of rows in the table of simulated host losses above which nodes share a row
// even if their applications differ.
const hostLossRowMergeThreshold = 12

var hostLossTableHeader = []string{"IF LOST", "SWARM", "APPLICATIONS", "DATA LOSS", "RECOVERY"}

// HostLossRows returns the table of what would happen if hosts were lost, with one row for each group of equal results, and
// a note for each obstacle to the recovery.
func HostLossRows(list []document.Loss, now time.Time, isAll bool) (rows [][]string, notes []string) {
	cells := func(group ...document.Loss) []string {
		l := group[0]
		swarm := strings.ReplaceAll(string(l.Swarm), "_", " ")
		return []string{describeLostHosts(group), swarm, describeAffectedApplications(group), describeDataLoss(group, now),
			describeRecoveryMethod(l)}
	}
	groups := words.GroupBy(list, func(l document.Loss) string {
		names := lists.Map(l.Applications, func(f document.Forecast) string { return f.Name })
		return fmt.Sprint(l.Kind, l.Change, cells(l)[1:], l.Unsaved, names)
	})
	if len(groups) > hostLossRowMergeThreshold && !isAll {
		groups = words.GroupBy(list, func(l document.Loss) string {
			return fmt.Sprint(l.Kind, l.Change, l.Swarm, describeRecoveryMethod(l), l.DataAsOf.IsZero(), l.IntervalSeconds,
				len(l.Unsaved) > 0, len(l.Unchecked) > 0,
				lists.SortedUnique(lists.Map(l.Applications, func(f document.Forecast) document.Outcome { return f.Outcome })))
		})
	}
	for _, group := range groups {
		rows = append(rows, cells(group...))
		if u := group[0].Obstacle; u != nil {
			notes = append(notes, strings.TrimSpace(fmt.Sprintf("%s: %s %s", describeLostHosts(group[:1]), u.Reason, u.Remedy)))
		}
	}
	return rows, notes
}

func describeLostHosts(group []document.Loss) string {
	const most = 3
	l, names := group[0], lists.Map(group, func(l document.Loss) string { return l.Name })
	if len(names) > most {
		names = append(names[:most], fmt.Sprint(len(names)-most, " more"))
	}
	text := names[len(names)-1]
	if len(names) > 1 {
		text = strings.Join(names[:len(names)-1], ", ") + " or " + text
	}
	switch l.Kind {
	case document.LossOfAll:
		text = "all hosts"
	case document.LossOfZone:
		text = "zone " + text
	}
	if l.Change != "" {
		return l.Change + ": " + text
	}
	return text
}

// describeAffectedApplications describes what the loss of hosts would do to each application. If the services of an
// application fare differently, it names them instead.
func describeAffectedApplications(group []document.Loss) string {
	var all []document.Forecast
	for _, l := range group {
		all = append(all, l.Applications...)
	}
	slices.SortStableFunc(all, func(a, b document.Forecast) int {
		return slices.Index(document.Outcomes, a.Outcome) - slices.Index(document.Outcomes, b.Outcome)
	})
	var parts []string
	for _, alike := range words.GroupBy(all, func(f document.Forecast) string { return hostLossEffectPhrases(f)[0] }) {
		verbs := hostLossEffectPhrases(alike[0])
		names := lists.SortedUnique(lists.Map(alike, func(f document.Forecast) string {
			differs := func(o document.Forecast) bool {
				return o.Application == f.Application && hostLossEffectPhrases(o) != verbs
			}
			if slices.ContainsFunc(all, differs) {
				return f.Name
			}
			return f.Application
		}))
		text := words.Some(names) + " " + words.Plural(len(names), verbs[0], verbs[1])
		if len(alike) < len(names)*len(group) { // the nodes affect different applications
			text = "some of " + text
		} else if alike[0].Outcome == document.WithoutData && len(alike) == 1 && len(alike[0].After) == 1 {
			text += " on " + alike[0].After[0]
		}
		parts = append(parts, text)
	}
	return cmp.Or(strings.Join(parts, "; "), "keep running")
}

// hostLossEffectPhrases returns the phrase for what the loss of a host does to a service, in the singular and the plural.
func hostLossEffectPhrases(f document.Forecast) [2]string {
	switch {
	case f.Members != nil:
		count := fmt.Sprintf("%d of %d members", f.Members.Wanted-f.Members.Least, f.Members.Wanted)
		return [2]string{"loses " + count, "lose " + count}
	case len(f.OldCopies) > 0 && len(f.OldCopies) >= len(f.After):
		return [2]string{"starts on old data", "start on old data"}
	case len(f.OldCopies) > 0:
		return [2]string{"starts empty or on old data", "start empty or on old data"}
	case f.Outcome == document.Stops && f.Replicas != nil && f.Replicas.Least > 0:
		return [2]string{"keeps " + keptReplicas(f), "keep " + keptReplicas(f)}
	case f.Outcome == document.MayNotRun && f.Replicas != nil && f.Replicas.Least > 0:
		return [2]string{"may keep only " + keptReplicas(f), "may keep only " + keptReplicas(f)}
	}
	return map[document.Outcome][2]string{
		document.WithoutData: {"starts empty", "start empty"},
		document.NoNode:      {"stops", "stop"},
		document.Stops:       {"loses tasks", "lose tasks"},
		document.Waits:       {"stays down", "stay down"},
		document.MayNotRun:   {"may stop", "may stop"},
	}[f.Outcome]
}

func keptReplicas(f document.Forecast) string {
	return fmt.Sprintf("%d of %d", f.Replicas.Least, f.Replicas.Wanted)
}

func describeDataLoss(group []document.Loss, now time.Time) string {
	var parts, unsaved []string
	for _, l := range group {
		unsaved = append(unsaved, l.Unsaved...)
	}
	l := slices.MinFunc(group, func(a, b document.Loss) int { return a.DataAsOf.Compare(b.DataAsOf) })
	switch age, interval := now.Sub(l.DataAsOf), time.Duration(l.IntervalSeconds)*time.Second; {
	case l.DataAsOf.IsZero():
	case interval == 0:
		parts = append(parts, "the last "+words.Span(age), "grows without a schedule")
	case age <= interval && interval%time.Hour == 0:
		parts = append(parts, "up to "+words.RoundSpan(interval))
	default:
		parts = append(parts, "up to "+words.Span(max(age, interval)))
	}
	if len(unsaved) > 0 {
		parts = append(parts, "no backup of "+words.Few(lists.SortedUnique(unsaved), 2))
	}
	if len(l.Unchecked) > 0 {
		parts = append(parts, "not checked")
	}
	return cmp.Or(strings.Join(parts, "; "), "-")
}

func describeRecoveryMethod(l document.Loss) string {
	text := words.Plural(len(l.Nodes), "a new host", "new hosts")
	lacksData := func(f document.Forecast) bool { return f.Outcome == document.WithoutData }
	switch {
	case l.Refused && l.Obstacle.Code == diag.NotAllowed:
		return "refused by recovery.allow"
	case l.Refused:
		return strings.TrimSpace("refused " + l.Obstacle.Code)
	case l.Swarm == document.SwarmGone:
		text += ", restore"
	case l.Swarm == document.SwarmNoQuorum:
		text += ", force_new_cluster"
	case slices.ContainsFunc(l.Applications, lacksData) && !l.DataAsOf.IsZero():
		text += ", then -restore"
	}
	if l.Obstacle != nil {
		text += "; fails with " + l.Obstacle.Code
	}
	return text
}

// WriteHostLosses writes the table of what would happen if hosts were lost, with each clause of a cell on its own line. It
// writes nothing for an empty list.
func (s Screen) WriteHostLosses(list []document.Loss, now time.Time) {
	rows, notes := HostLossRows(list, now, s.All)
	if len(rows) == 0 {
		return
	}
	table := layout.Table{Header: hostLossTableHeader}
	for _, rest := range rows {
		for strings.Join(rest, "") != "" {
			cells := make([]string, len(rest))
			for i := range rest {
				cells[i], rest[i], _ = strings.Cut(rest[i], "; ")
			}
			table.Rows = append(table.Rows, layout.Row{Cells: cells})
		}
	}
	s.writeDocument(layout.UntitledSection(table, alertDiff(notes)))
	s.printf("\n")
}

func alertDiff(texts []string) layout.Diff {
	return lists.Map(texts, func(text string) layout.Change { return changeOf(layout.Alert, "", text) })
}

// hostLossDiff returns a diff with the host losses whose consequences a plan makes worse, and the names of those whose
// consequences it reduces.
func hostLossDiff(list []document.Loss, now time.Time) (diff layout.Diff) {
	byChange := map[string][]document.Loss{}
	for _, l := range list {
		change := l.Change
		l.Change = ""
		byChange[change] = append(byChange[change], l)
	}
	rows, notes := HostLossRows(byChange["worse"], now, false)
	for _, row := range rows {
		change := changeOf(layout.Alert, "Losing "+row[0]+" would then be worse:", "")
		for i := 1; i < len(row); i++ {
			if row[i] != "-" {
				change.Attributes = append(change.Attributes, attribute(strings.ToLower(hostLossTableHeader[i]), row[i]))
			}
		}
		diff = append(diff, change)
	}
	diff = append(diff, alertDiff(notes)...)
	for _, group := range words.GroupBy(byChange["better"], func(l document.Loss) string { return string(l.Kind) }) {
		diff = append(diff, changeOf(layout.Add, "", "Losing "+describeLostHosts(group)+
			" would then do less additional harm."))
	}
	return diff
}
