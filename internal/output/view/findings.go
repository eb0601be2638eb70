package view

import (
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/report/status"
)

// findings writes the problems, which the heading counts, and then the notes.
func (s Screen) findings(r *status.Report, all bool) {
	problems, notes := r.Items(all)
	switch text, isClear := r.Headline(problems); {
	case isClear:
		s.printf("%s\n", s.paint(green, text+"."))
	case r.Verdict == status.Attention:
		s.printf("%s\n", s.paint(red, text+":"))
	default:
		s.printf("%s\n", s.paint(yellow, text+":"))
	}
	for _, f := range problems {
		mark := s.paint(red, "!")
		if f.Severity == status.CannotTell {
			mark = s.paint(yellow, "?")
		}
		s.finding(mark, f)
	}
	if len(problems) > 0 && len(notes) > 0 {
		s.printf("%s\n", s.paint(bold, words.Count(len(notes), "note", "notes")+":"))
	}
	for _, f := range notes {
		s.finding(s.paint(dim, "-"), f)
	}
}

func (s Screen) finding(mark string, f status.Finding) {
	if f.Code != "" {
		f.Text += " [" + f.Code + "]"
	}
	for _, line := range wrap(f.Text, s.Width-2) {
		s.printf("%s %s\n", mark, line)
		mark = " "
	}
	if f.Remedy != "" {
		s.paragraph("  ", f.Remedy)
	}
}
