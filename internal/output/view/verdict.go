package view

import (
	"fmt"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/internal/rules/verdict"
)

func protectionStateLabel(s verdict.State) string { return strings.ReplaceAll(string(s), "-", " ") }

// describeProtectionCounts returns a text such as "1 at risk, 3 protected".
func describeProtectionCounts(applications []verdict.Application) string {
	var counts []string
	for _, state := range verdict.States {
		if n := lists.Count(applications, func(a verdict.Application) bool { return a.State == state }); n > 0 {
			counts = append(counts, fmt.Sprintf("%d %s", n, protectionStateLabel(state)))
		}
	}
	return strings.Join(counts, ", ")
}

// WriteProtectionSummary writes the summary at the end of a run: the number of applications in each state of
// protection, and each flaw with its remedy.
func (s Screen) WriteProtectionSummary(applications []verdict.Application, flaws []verdict.Flaw) {
	if len(applications) > 0 {
		s.printf("\n%s\n", s.paint(bold, "Applications: "+describeProtectionCounts(applications)+"."))
	}
	for _, f := range flaws {
		s.paragraph("  ", plain(f.Text()+"."))
		s.paragraph("    ", f.Remedy())
	}
}

// WriteResultLine writes the last line of an apply. It is never wrapped, since scripts and logs show that line alone.
func (s Screen) WriteResultLine(text string, tone layout.Tone) {
	color := map[layout.Tone]style{layout.Good: green, layout.Warning: yellow, layout.Danger: red}[tone]
	if tone != layout.Danger { // an error ends with an empty line
		s.printf("\n")
	}
	s.printf("%s\n", s.paint(color, clip(plain(text), layout.MaxWidth)))
}
