package view

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/plan/document"
)

// RemedyText returns the remedies for a problem of a service or container as one text, including how to accept the problem on
// purpose.
func RemedyText(t document.Trouble) (text string) {
	for _, way := range remediesOf(t) {
		if text != "" {
			text = strings.TrimSuffix(text, ".") + ". "
		}
		text += way
	}
	return text
}

func remediesOf(t document.Trouble) []string {
	remedies := []string{t.Remedy, t.IfDisposable, health.AcceptProblemAdvice(health.State(t.State), t.GiveUp)}
	return lists.Filter(remedies, func(way string) bool { return way != "" })
}

// problemDiff returns a diff of the problems of services and containers. Problems that differ only in their names share
// an entry. If isShort is true, it lists only the first few of those that fail no apply.
func problemDiff(troubles []document.Trouble, isShort bool) (diff layout.Diff) {
	groups := words.GroupBy(troubles, func(t document.Trouble) string { return fmt.Sprint(t.Text, t.Fails, remediesOf(t)) })
	for i, group := range groups {
		action, text := layout.Update, plain(group[0].Text)
		if group[0].Fails {
			action = layout.Alert
		} else if isShort && i >= defaultMaxTableRows && !slices.ContainsFunc(groups[i:], document.AnyFails) {
			return append(diff, changeOf(action, "", fmt.Sprintf("and %d more. To see all: requeen status", len(groups)-i)))
		}
		if len(group) > 1 {
			text = "each one " + text
		}
		subjects := lists.Map(group, func(t document.Trouble) string {
			return health.Finding{Name: t.Name, Node: t.Node}.Subject()
		})
		remedy := diag.Hide(strings.Join(remediesOf(group[0]), "\n"))
		diff = append(diff, changeOf(action, words.Few(subjects, defaultMaxTableRows), text+"\n"+remedy))
	}
	return diff
}

// WriteFailingProblems writes the problems of services and containers that make an apply fail.
func (s Screen) WriteFailingProblems(troubles []document.Trouble) {
	if len(troubles) > 0 {
		s.printf("\n")
		s.writeDocument(layout.Section{
			Title: "Not as planned", Tone: layout.Danger, Blocks: []layout.Block{problemDiff(troubles, false)},
		})
		s.printf("\n")
	}
}

// isListedAsCurrentProblem reports whether the plan's list of current problems already shows a sentence with its remedy.
func (v planView) isListedAsCurrentProblem(sentence, remedy string) bool {
	return slices.ContainsFunc(v.Troubles, func(t document.Trouble) bool {
		return t.Fails && sentence == t.Name+" "+t.Text && strings.Contains(RemedyText(t), words.Clause(remedy))
	})
}

// RemediesNotInMessage returns the remedies of some troubles, one on each line. It omits those whose commands a message
// already contains.
func RemediesNotInMessage(message string, troubles []document.Trouble) string {
	var remedies []string
	for _, t := range troubles {
		for _, remedy := range remediesOf(t) {
			commands := layout.RecommendedCommands(remedy)
			isNew := func(command string) bool { return !strings.Contains(message, command) }
			if len(commands) == 0 || slices.ContainsFunc(commands, isNew) {
				remedies = lists.AppendIfAbsent(remedies, remedy)
			}
		}
	}
	return strings.Join(remedies, "\n")
}
