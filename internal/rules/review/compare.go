package review

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/plan/document"
)

// DescribeUnapprovedEffects returns a sentence for each effect of the new plan that the approval of the reviewed plan
// does not cover. An empty result means that the approval is still valid.
func DescribeUnapprovedEffects(reviewed, now Effects) (differences []string) {
	for _, impact := range now.Impacts {
		if !slices.ContainsFunc(reviewed.Impacts, impact.isNoWorseThan) && impact.Outcome != document.Starts {
			differences = append(differences, impact.String()+", which the reviewed plan did not show.")
		}
	}
	newLosses := without(now.Losses, reviewed.Losses)
	for _, clause := range append(newLosses, without(now.Interruptions, reviewed.Interruptions)...) {
		differences = append(differences, "The plan now "+clause+".")
	}
	for _, code := range without(now.Approvals, reviewed.Approvals) {
		row, _ := diag.Lookup(code)
		differences = append(differences, "The plan now needs the approval "+code+" ("+row.Title+").")
	}
	added, dropped := without(now.Changes, reviewed.Changes), without(reviewed.Changes, now.Changes)
	for _, change := range added {
		if at := slices.IndexFunc(dropped, func(o Change) bool { return o.Text == change.Text }); at >= 0 {
			dropped = slices.Delete(dropped, at, at+1)
			differences = append(differences, "Planned with other values: "+change.Text+".")
		} else {
			differences = append(differences, "Newly planned: "+change.Text+".")
		}
	}
	// A declared change that is missing is assumed to have been made, unless a new unmet goal may explain its absence.
	obstacles := without(now.Unmet, reviewed.Unmet)
	dropped = lists.Filter(dropped, func(c Change) bool { return !c.IsDeclared || len(obstacles) > 0 })
	if texts := lists.Map(dropped, func(c Change) string { return c.Text }); len(texts) > 0 {
		differences = append(differences, "No longer planned: "+words.Some(texts)+".")
	}
	if len(dropped) > 0 && len(obstacles) > 0 {
		differences = append(differences, "The plan has "+words.Count(len(obstacles), "new problem", "new problems")+".")
	}
	return differences
}

// DescribeNewUnmetGoals returns the reason, code and remedy of each unmet goal of the new plan that the reviewed plan
// did not have.
func DescribeNewUnmetGoals(reviewed Effects, now *document.Plan) (texts []string) {
	for _, u := range now.Unmet {
		if !slices.Contains(reviewed.Unmet, goalWithCode(u)) {
			reason := strings.TrimSuffix(u.Reason, ".") + " (" + u.Code + ")."
			texts = lists.AppendIfAbsent(texts, strings.TrimSpace(reason+" "+words.Sentence(u.Remedy)))
		}
	}
	return texts
}

func goalWithCode(u cluster.Unmet) string { return u.Goal + " (" + u.Code + ")" }

// without returns the items of list that are not in others.
func without[T comparable](list, others []T) []T {
	return lists.Filter(list, func(item T) bool { return !slices.Contains(others, item) })
}

// isNoWorseThan reports whether the reviewed impact concerns the same service, and is at least as severe as i.
func (i Impact) isNoWorseThan(reviewed Impact) bool {
	lacksMore := !reviewed.IsDown && (i.IsDown || i.Missing > reviewed.Missing)
	switch {
	case i.Name != reviewed.Name || lacksMore:
		return false
	case i.Outcome == document.Restarts:
		return reviewed.Outcome != document.Starts && reviewed.Outcome != document.Affected
	}
	return i.Outcome == reviewed.Outcome && len(without(i.Data, reviewed.Data)) == 0
}

// phraseByOutcome maps each outcome to the phrase that follows the service's name in a message.
var phraseByOutcome = map[document.Outcome]string{
	document.WithoutData: "would run without its data",
	document.NoNode:      "would have no node",
	document.Waits:       "would wait for its node",
	document.MayNotRun:   "might not run",
	document.Unmanaged:   "would stay on a host that leaves the swarm",
	document.Restored:    "would be restored",
	document.Affected:    "would have a database member with older data rejoin it",
	document.Moves:       "would move",
	document.Stops:       "would lose tasks",
	document.Restarts:    "would restart",
}

// String returns the impact as a clause, such as "db would restart".
func (i Impact) String() string {
	text := i.Name + " " + phraseByOutcome[i.Outcome]
	if len(i.Data) > 0 {
		text += " (" + words.Some(i.Data) + ")"
	}
	if i.Missing > 0 {
		text += fmt.Sprintf(" and lack up to %s", words.Count(i.Missing, "replica", "replicas"))
	}
	return text
}

// IncludesChangesOf reports whether e contains every change of the reviewed plan.
func (e Effects) IncludesChangesOf(reviewed Effects) bool {
	return len(without(reviewed.Changes, e.Changes)) == 0
}

// EffectsOfResumedPlan returns the effects to compare with the reviewed ones when a partly applied plan is resumed. The completed
// steps have changed what a new plan contains, so only problems, impacts on other services, and further losses of data
// or services can count as new.
func EffectsOfResumedPlan(reviewed, now Effects) Effects {
	isNew := func(i Impact) bool {
		return i.Outcome.IsTrouble() || !slices.ContainsFunc(reviewed.Impacts, func(o Impact) bool { return o.Name == i.Name })
	}
	now.Changes = reviewed.Changes
	now.Approvals = nil
	now.Impacts = lists.Filter(now.Impacts, isNew)
	return now
}
