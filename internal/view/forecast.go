package view

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// forecast is what a plan says of the services after a restore, as every format shows it.
type forecast struct {
	title    string // counts them; empty where the plan has no forecast
	troubles []trouble
	rows     [][]string // under forecastHead, of the services without problems
}

// trouble is what keeps some services from running as they did.
type trouble struct{ services, problems string }

var forecastHead = []string{"SERVICE", "NODES", "IMAGE FROM", "RESTORED DATA"}

var imagePlaces = map[string]string{document.ImageFromBackup: "the backup", document.ImageOnNodes: "its nodes", document.ImageFromRegistry: "its registry"}

func forecastOf(p *plan.Plan) (f forecast) {
	var troubled []plan.ServiceForecast
	var idle [][]string
	for _, s := range p.Services {
		row := []string{plain(s.Name), plain(dash(someOf(s.Nodes))), dash(imagePlaces[s.Image]), plain(dash(someOf(s.Data)))}
		switch {
		case len(s.Problems) > 0:
			troubled = append(troubled, s)
		case s.Ran:
			f.rows = append(f.rows, row)
		case s.Finished:
			row[0] += " (had finished)"
			idle = append(idle, row)
		default:
			row[0] += " (did not run)"
			idle = append(idle, row)
		}
	}
	counts := slices.Concat(countIfAny(len(troubled), "has problems", "have problems"), countIfAny(len(f.rows), "will run", "will run"),
		countIfAny(len(idle), "did not run before", "did not run before"))
	f.title, f.rows = strings.Join(counts, ", "), append(f.rows, idle...)
	for _, group := range words.Alike(troubled, func(s plan.ServiceForecast) string { return strings.Join(s.Problems, "\n") }) {
		names := lists.Map(group, func(s plan.ServiceForecast) string { return s.Name })
		f.troubles = append(f.troubles, trouble{plain(strings.Join(names, ", ")), plain(strings.Join(group[0].Problems, "; "))})
	}
	return f
}

// afterSteps says what the same apply does after the steps, "" for nothing.
func afterSteps(p *plan.Plan) string {
	text := firstBackups(p)
	if p.AsOf != "" {
		text = plain("The steps read the backups as of "+p.AsOf+".") + " " + text
	}
	for _, l := range p.LaterSchedules {
		text += " " + plain(l.Text)
	}
	if p.Move != nil {
		text += " " + plain(p.Move.Ahead)
	}
	return strings.TrimSpace(text)
}

// firstBackups says which backups follow the steps, "" for none.
func firstBackups(p *plan.Plan) string {
	if len(p.FirstBackups) == 0 {
		return ""
	}
	if p.Recovery == nil {
		return plain("Once the data are back, the same apply backs up " + words.List(words.Quoted(p.FirstBackups)) + ".")
	}
	return plain(fmt.Sprintf("Once the services run, the same apply makes the first %s of the new cluster: %s.",
		words.Plural(len(p.FirstBackups), "backup", "backups"), words.List(words.Quoted(p.FirstBackups))))
}

// forecast writes every service with a problem, and the first of the others.
func (s Screen) forecast(p *plan.Plan) {
	f := forecastOf(p)
	if f.title == "" {
		return
	}
	s.printf("%s %s\n", s.paint(bold, "Services:"), f.title)
	for _, t := range f.troubles {
		s.hanging("  ", "! "+t.services+": "+t.problems)
	}
	if len(f.rows) > 0 && s.Verbose && !s.Compact {
		shown, rest := firstRows(f.rows)
		s.fittedTable("  ", slices.Concat([][]string{slices.Clone(forecastHead)}, shown))
		s.more("  ", rest, s.wholePlan())
	}
	if s.Verbose || len(f.troubles) > 0 {
		s.printf("\n")
	}
}

// firstRows returns the rows that a table has room for, and a clause about the others.
func firstRows(rows [][]string) (shown [][]string, rest string) {
	if len(rows) <= mostRows+1 {
		return rows, ""
	}
	return rows[:mostRows], fmt.Sprintf("and %d more", len(rows)-mostRows)
}

// roomTroubles is how many bytes of markdown the services with problems may take.
const roomTroubles = 30000

func (m *markdown) forecast(r Review) {
	f := forecastOf(r.Plan)
	if f.title == "" {
		return
	}
	if !m.add("\n### Services\n\n" + f.title + ".\n") {
		m.cut = append(m.cut, "the services")
		return
	}
	var rows []entry
	for _, t := range f.troubles {
		rows = append(rows, entry{fmt.Sprintf("| **%s** | %s |\n", prose(t.services, roomTroubles/2), prose(t.problems, 1500)), 0})
	}
	m.table("| service | problems |\n|---|---|\n", rows, roomTroubles, "problems of services")
	shown, rest := firstRows(f.rows)
	m.shortTable("", forecastHead, shown, rest, r, "services without problems")
}

func (m *markup) forecast(f forecast) {
	if f.title == "" {
		return
	}
	m.section("services", "Services")
	m.put("\n<p>%s.</p>", f.title)
	troubles := lists.Map(f.troubles, func(t trouble) string { return t.services + ": " + t.problems })
	m.warn("These won't run as they did:", troubles)
	m.table("Services without problems ("+strconv.Itoa(len(f.rows))+")", forecastHead, f.rows)
	m.put("\n</section>")
}
