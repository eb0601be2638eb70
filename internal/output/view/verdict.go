package view

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
)

func stateWords(s verdict.State) string { return strings.ReplaceAll(string(s), "-", " ") }

// Verdict ends a run: how many applications stand how, and each flaw with its remedy. dir is the value of -chdir.
func (s Screen) Verdict(applications []verdict.Application, flaws []verdict.Flaw, dir string) {
	var counts []string
	for _, state := range verdict.States {
		if n := len(lists.Filter(applications, func(a verdict.Application) bool { return a.State == state })); n > 0 {
			counts = append(counts, fmt.Sprintf("%d %s", n, stateWords(state)))
		}
	}
	if len(counts) > 0 {
		s.printf("\n%s\n", s.paint(bold, "Applications: "+strings.Join(counts, ", ")+"."))
	}
	wide := s
	wide.Width = cmp.Or(s.Width, math.MaxInt) // commands stand alone in a journal too
	for _, f := range flaws {
		s.hanging("  ", plain(f.Text()+"."))
		wide.paragraph("    ", plain(strings.ReplaceAll(f.Remedy(), ": requeen ", ": "+Typed(dir, ""))))
	}
}

// statusVerdict names the applications by their verdicts, the gravest first. The findings have the reasons.
func (s Screen) statusVerdict(r *status.Report, all bool) {
	list := slices.Clone(r.Protection)
	slices.SortStableFunc(list, func(a, b verdict.Application) int {
		return slices.Index(verdict.States, a.State) - slices.Index(verdict.States, b.State)
	})
	if all && len(list) > 0 {
		s.verdictTable(r.ObservedAt, list)
		return
	}
	for _, group := range words.Alike(list, func(a verdict.Application) string { // an hourly block's stand apart from a nightly one's
		isNewer := func(b status.Backup) bool { return state.Backup{ID: b.NewestID}.Taken().After(a.AsOf) }
		return fmt.Sprint(a.State, len(r.Backups) > 1 && a.State == verdict.Protected && slices.ContainsFunc(r.Backups, isNewer))
	}) {
		oldest := slices.MinFunc(group, func(a, b verdict.Application) int { return a.AsOf.Compare(b.AsOf) })
		heading := words.Capital(stateWords(oldest.State))
		if oldest.State == verdict.Protected {
			heading += " as of " + words.ShortSpan(r.ObservedAt.Sub(oldest.AsOf)) + " ago"
		}
		s.hanging("", fittedNames(heading+": ", group, 3))
	}
}

// fittedNames returns a heading with as many names as fit so many lines of 80 columns, and counts the rest.
func fittedNames(heading string, list []verdict.Application, lines int) string {
	names := lists.Map(list, func(a verdict.Application) string { return plain(a.Name) })
	most := len(names)
	for most > 1 && len(wrap(heading+words.Few(names, most), 76)) > lines {
		most--
	}
	return heading + words.Few(names, most)
}

func (s Screen) verdictTable(now time.Time, list []verdict.Application) {
	rows := [][]string{{"", "APPLICATION", "VERDICT", "AS OF", "SIZE", "WHY"}}
	for _, a := range list {
		mark, age := "ok", "-"
		if a.IsExpected {
			mark = "-"
		} else if a.State == verdict.AtRisk || a.State == verdict.NotProtected {
			mark = "!"
		}
		if !a.AsOf.IsZero() {
			age = words.ShortSpan(now.Sub(a.AsOf)) + " ago"
		}
		rows = append(rows, []string{mark, plain(a.Name), stateWords(a.State), age, dash(applicationSize(a)), plain(a.Reason)})
	}
	s.fittedTable("", rows)
	s.printf("\n")
}

// applicationSize is empty for an application of which no backup holds data.
func applicationSize(a verdict.Application) string {
	if a.Bytes == 0 {
		return ""
	}
	return words.Size(a.Bytes)
}
