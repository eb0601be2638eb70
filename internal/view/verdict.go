package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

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

// statusVerdict writes a row for each application that is not protected, and the others side by side. all gives each a row.
func (s Screen) statusVerdict(now time.Time, list []verdict.Application, all bool) {
	if len(list) == 0 {
		return
	}
	isFlawed := func(a verdict.Application) bool {
		return !a.IsExpected && (a.State == verdict.AtRisk || a.State == verdict.NotProtected)
	}
	rows := [][]string{{"", "APPLICATION", "VERDICT", "AS OF", "SIZE", "WHY"}}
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
		rows = append(rows, []string{mark, plain(a.Name), stateWords(a.State), age, dash(applicationSize(a)), plain(a.Reason)})
	}
	if len(shown) > 0 {
		s.fittedTable("", rows)
		s.more("", rest, "-all")
	}
	others := lists.Filter(list, func(a verdict.Application) bool { return !all && !isFlawed(a) })
	heading := func(a verdict.Application) string {
		if a.State == verdict.Protected {
			return "Protected as of " + words.ShortSpan(now.Sub(a.AsOf)) + " ago:"
		}
		return words.Capital(stateWords(a.State)) + ":"
	}
	for _, group := range words.Alike(others, heading) {
		s.printf("%s\n", s.paint(bold, heading(group[0])))
		s.applicationColumns(group)
	}
	s.printf("\n")
	s.statusDrills(now, list, all)
}

// applicationColumns writes names and sizes side by side, in as many columns as fit.
func (s Screen) applicationColumns(list []verdict.Application) {
	const indent, gap = "  ", "    "
	list, rest := largestBy(list, 3*mostRows, func(a verdict.Application) int64 { return a.Bytes })
	nameWidth, sizeWidth := 0, 0
	for _, a := range list {
		nameWidth, sizeWidth = max(nameWidth, utf8.RuneCountInString(plain(a.Name))), max(sizeWidth, len(applicationSize(a)))
	}
	cells := lists.Map(list, func(a verdict.Application) string {
		return fmt.Sprintf("%-*s  %*s", nameWidth, plain(a.Name), sizeWidth, applicationSize(a))
	})
	columns := (cmp.Or(s.Width, 80) - len(indent) + len(gap)) / (utf8.RuneCountInString(cells[0]) + len(gap))
	for row := range slices.Chunk(cells, max(columns, 1)) {
		s.printf("%s%s\n", indent, strings.TrimRight(strings.Join(row, gap), " "))
	}
	s.more(indent, rest, "-all")
}

// applicationSize is empty for an application of which no backup holds data.
func applicationSize(a verdict.Application) string {
	if a.Bytes == 0 {
		return ""
	}
	return words.Size(a.Bytes)
}
