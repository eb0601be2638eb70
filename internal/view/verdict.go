package view

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/verdict"
	"github.com/requeen/requeen/internal/words"
)

func stateWords(s verdict.State) string { return strings.ReplaceAll(string(s), "-", " ") }

// Verdict ends a run: how many applications stand how, and each flaw with its remedy.
func (s Screen) Verdict(applications []verdict.Application, flaws []verdict.Flaw) {
	var counts []string
	for _, state := range verdict.States {
		if n := len(lists.Filter(applications, func(a verdict.Application) bool { return a.State == state })); n > 0 {
			counts = append(counts, fmt.Sprintf("%d %s", n, stateWords(state)))
		}
	}
	if len(counts) > 0 {
		s.printf("\n%s\n", s.paint(bold, "Applications: "+strings.Join(counts, ", ")+"."))
	}
	for _, f := range flaws {
		s.hanging("  ", plain(f.Text()+"."))
		s.printf("    %s\n", plain(f.Remedy()))
	}
}

// statusVerdict writes a row for each application that is not protected, and a line for the others. all gives each a row.
func (s Screen) statusVerdict(now time.Time, list []verdict.Application, all bool) {
	if len(list) == 0 {
		return
	}
	isFlawed := func(a verdict.Application) bool {
		return !a.IsExpected && (a.State == verdict.AtRisk || a.State == verdict.NotProtected)
	}
	rows := [][]string{{"", "APPLICATION", "VERDICT", "AS OF", "WHY"}}
	list = slices.Clone(list)
	slices.SortStableFunc(list, func(a, b verdict.Application) int {
		return slices.Index(verdict.States, a.State) - slices.Index(verdict.States, b.State)
	})
	shown, rest := lists.Filter(list, func(a verdict.Application) bool { return all || isFlawed(a) }), ""
	if !all && len(shown) > mostRows+1 {
		shown, rest = shown[:mostRows], fmt.Sprintf("and %d more", len(shown)-mostRows)
	}
	for _, a := range shown {
		mark, age := "ok", "-"
		if isFlawed(a) {
			mark = "!"
		} else if a.IsExpected {
			mark = "-"
		}
		if !a.AsOf.IsZero() {
			age = words.ShortSpan(now.Sub(a.AsOf)) + " ago"
		}
		rows = append(rows, []string{mark, plain(a.Name), stateWords(a.State), age, plain(a.Reason)})
	}
	if len(shown) > 0 {
		s.fittedTable("", rows)
		s.more("", rest, "-all")
	}
	others := lists.Filter(list, func(a verdict.Application) bool { return !all && !isFlawed(a) })
	for _, group := range words.Alike(others, func(a verdict.Application) string { return fmt.Sprint(a.State, words.ShortSpan(now.Sub(a.AsOf))) }) {
		head := words.Capital(stateWords(group[0].State))
		if group[0].State == verdict.Protected {
			head = "Protected as of " + words.ShortSpan(now.Sub(group[0].AsOf)) + " ago"
		}
		s.hanging("", head+": "+words.Few(lists.Map(group, func(a verdict.Application) string { return plain(a.Name) }), 3*mostRows))
	}
	s.printf("\n")
}
