package view

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/plan"
)

// foundBy returns the found sources that a step reads. Hazards name those that it leaves out.
func foundBy(step plan.Step) (list []plan.UnprotectedSource) {
	if step.Kind != plan.ArchiveData || step.Data == nil {
		return nil
	}
	for _, d := range step.Data.Sources {
		if d.Found && d.LeftOut == "" {
			list = append(list, plan.UnprotectedSource{Source: d.ID(), Node: d.Node, Bytes: d.Bytes, Services: d.Services, Containers: d.Containers})
		}
	}
	return list
}

// compactRows is mostRows where a short plan is asked for.
const compactRows = 3

// foundSources writes what a step reads of the applications.
func (s Screen) foundSources(step plan.Step) {
	most := mostRows
	switch {
	case s.Compact:
		most = compactRows
	case s.Verbose && step.Data != nil:
		most = len(step.Data.Sources)
	}
	switch list := foundBy(step); {
	case len(list) > mostApplications+1 && !s.Verbose:
		s.readApplications(step)
	case len(list) > 0:
		s.sourceTable("      ", list, most, s.wholePlan())
	}
}

// wholePlan is what to type to see all that a plan lists.
func (s Screen) wholePlan() string { return cmp.Or(s.Reasons, "requeen plan -json") }

func (m *markdown) foundSources(r Review) {
	for _, step := range r.Plan.Steps {
		list := foundBy(step)
		shown, rest := largest(list, mostRows)
		m.shortTable(fmt.Sprintf("Step %d reads what the applications use (%s):\n\n", step.ID, sourcesWords(list)), sourceHead, sourceRows(shown), rest, r, "found sources")
	}
}

// roomShortTable is how many bytes of markdown a table of mostRows may take.
const roomShortTable = 4000

// shortTable writes rows of which the first cell is a name, and rest below them.
func (m *markdown) shortTable(title string, head []string, rows [][]string, rest string, r Review, what string) {
	var entries []entry
	for _, row := range rows {
		line := "| " + code(row[0])
		for _, cell := range row[1:] {
			line += " | " + prose(cell, 200)
		}
		entries = append(entries, entry{line + " |\n", 0})
	}
	m.table(title+"| "+strings.ToLower(strings.Join(head, " | "))+" |\n"+strings.Repeat("|---", len(head))+"|\n", entries, roomShortTable, what)
	if rest != "" {
		m.add(fmt.Sprintf("\n… %s. To see all: %s\n", rest, code(r.Reasons())))
	}
}

// table writes all rows; a long table is opened by a click.
func (m *markup) table(caption string, head []string, rows [][]string) {
	if len(rows) == 0 {
		return
	}
	if len(rows) > mostRows {
		m.put("\n<details><summary>%s</summary>", caption)
		defer m.put("\n</details>")
	}
	m.put("\n<table class=\"stack\">\n<caption>%s</caption>\n<thead><tr>", caption)
	titles := make([]string, len(head))
	for i := range head {
		titles[i] = words.Capital(strings.ToLower(head[i]))
		m.put("<th scope=\"col\">%s</th>", titles[i])
	}
	m.put("</tr></thead>\n<tbody>")
	for _, row := range rows {
		m.put("\n<tr><th scope=\"row\">%s</th>", row[0])
		for i := 1; i < len(row); i++ {
			m.put("<td data-head=\"%s\">%s</td>", titles[i], row[i])
		}
		m.put("</tr>")
	}
	m.put("\n</tbody>\n</table>")
}
