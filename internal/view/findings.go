package view

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/status"
	"github.com/requeen/requeen/internal/words"
)

// found is a finding as it is shown: once for all nodes of which the same is true.
type found struct {
	status.Finding
	also []string // further nodes
}

// eachOnce are the findings of a report without what another one says, too: of the state of a
// node the condition of the cluster, of the next node the first.
func eachOnce(r *status.Report) []found {
	told := slices.DeleteFunc(slices.Clone(r.Findings), func(f status.Finding) bool { return f.InCondition })
	var list []found
	for _, group := range words.Alike(told, func(f status.Finding) string {
		return fmt.Sprint(f.Severity, "\n", f.Code, "\n", words.AnyNode(f.Text, f.Node), "\n", words.AnyNode(f.Remedy, f.Node))
	}) {
		list = append(list, found{group[0], words.Others(group, func(f status.Finding) string { return f.Node })})
	}
	return list
}

func (s Screen) findings(r *status.Report, all bool) {
	// The advice to run three managers holds for ever, so it is not given every day.
	list := slices.DeleteFunc(eachOnce(r), func(f found) bool { return !all && f.Severity == status.Note && f.Code == diag.SingleManager })
	count := map[status.Severity]int{}
	for _, f := range list {
		count[f.Severity]++
	}
	hands, open := count[status.NeedsHand], count[status.CannotTell]
	problems, unknown := words.Count(hands, "problem", "problems"), words.Count(open, "thing", "things")+" could not be checked"
	switch {
	case hands > 0 && open > 0:
		s.printf("%s\n", s.paint(red, problems+", and "+unknown+":"))
	case hands > 0:
		s.printf("%s\n", s.paint(red, problems+":"))
	case open > 0:
		s.printf("%s\n", s.paint(yellow, "No problems found, but "+unknown+":"))
	case slices.ContainsFunc(list, func(f found) bool { return f.Code == diag.SourcesDamaged }):
		s.printf("%s\n", s.paint(yellow, "The newest backup is good, but earlier backups are damaged:"))
	case reservation(r.Applications) != "":
		s.printf("%s\n", s.paint(yellow, "No problems found, but "+reservation(r.Applications)+":"))
	default:
		s.printf("%s\n", s.paint(green, "No problems found."))
	}
	for i, f := range list {
		word, st := "!", red
		switch f.Severity {
		case status.CannotTell:
			word, st = "?", yellow
		case status.Note:
			word, st = "-", dim
		}
		text := words.AlsoTrue(f.Text, f.also)
		if f.Code != "" {
			text += " [" + f.Code + "]"
		}
		label := fmt.Sprintf("%s %2d.", word, i+1)
		for k, part := range wrap(text, s.Width-6) {
			if k == 0 {
				s.printf("%s %s\n", s.paint(st, label), part)
				continue
			}
			s.printf("      %s\n", part)
		}
		if f.Remedy != "" {
			s.arrow(f.Remedy)
		}
	}
}

// reservation returns what must be said of the applications' data beside "no problems", "" for nothing.
func reservation(a *status.Applications) string {
	switch {
	case a == nil:
	case len(a.Unprotected) > 0:
		return "some application data are in no backup"
	case len(a.Pending) > 0:
		return "some application data are in no backup yet"
	case len(a.NotChecked) > 0:
		return "the application data of some nodes were not checked"
	case len(a.Unused) > 0:
		return "some data of the last backup are no longer in use"
	}
	return ""
}

// arrow writes what to type about the finding above it.
func (s Screen) arrow(remedy string) {
	for k, part := range wrap(remedy, s.Width-9) {
		if k == 0 {
			s.printf("      %s %s\n", s.paint(bold, "->"), part)
			continue
		}
		s.printf("         %s\n", part)
	}
}
