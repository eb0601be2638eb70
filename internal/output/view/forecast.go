package view

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// outcomeWords go with a count: for one, and for several.
var outcomeWords = map[document.Outcome][2]string{
	document.WithoutData: {"lacks its data", "lack their data"},
	document.NoNode:      {"has no node", "have no node"},
	document.Waits:       {"is down", "are down"},
	document.MayNotRun:   {"may not run", "may not run"},
	document.Unmanaged:   {"stays outside the swarm", "stay outside the swarm"},
	document.Restored:    {"is restored", "are restored"},
	document.Affected:    {"is affected", "are affected"},
	document.Moves:       {"moves", "move"},
	document.Stops:       {"loses tasks", "lose tasks"},
	document.Restarts:    {"restarts", "restart"},
	document.Starts:      {"starts", "start"},
}

// effect is one outcome, as every format shows it, for all services and containers that have it.
type effect struct {
	applications, names, text, remedy string
	isTrouble                         bool
}

// forecastsOf returns the plan's forecast. That of a recovery which an older release has planned is in Services.
func forecastsOf(p *plan.Plan) []plan.Forecast {
	if len(p.Applications) > 0 {
		return p.Applications
	}
	var troubles, others []plan.Forecast
	for _, s := range p.Services {
		if len(s.Problems) > 0 {
			troubles = append(troubles, plan.Forecast{Name: s.Name, Application: s.Name, Outcome: document.MayNotRun, Text: "may not run: " + strings.Join(s.Problems, "; ") + "."})
		} else if s.Ran {
			others = append(others, plan.Forecast{Name: s.Name, Application: s.Name, Outcome: document.Starts, Text: "runs afterwards."})
		}
	}
	return append(troubles, others...)
}

// effectsOf returns the plan's forecast, the worst first.
func effectsOf(p *plan.Plan) (list []effect) {
	for _, group := range words.Alike(forecastsOf(p), func(f plan.Forecast) string { return fmt.Sprint(f.Text, f.Remedy, f.Unjudged, f.Refused) }) {
		f := group[0]
		most := mostRows
		if f.Outcome.IsTrouble() {
			most = len(group)
		}
		e := effect{text: f.Text, remedy: f.Remedy, isTrouble: f.Outcome.IsTrouble(),
			applications: words.Few(lists.Set(lists.Map(group, func(f plan.Forecast) string { return f.Application })), mostRows),
			names:        words.Few(lists.Map(group, func(f plan.Forecast) string { return f.Name }), most)}
		if len(group) > 1 {
			e.text = "each " + e.text
		}
		if len(f.Unjudged) > 0 {
			e.text += " requeen can't judge " + words.List(f.Unjudged) + "."
		}
		if f.Refused {
			e.text += " So the change is refused."
		}
		list = append(list, e)
	}
	return list
}

// forecastCounts counts the services and containers by outcome, "" where the plan has no forecast.
func forecastCounts(p *plan.Plan) string {
	var parts []string
	isShort := func(f plan.Forecast) bool {
		return f.Outcome == document.NoNode && f.Replicas != nil && f.Replicas.Most > 0
	}
	for _, outcome := range document.Outcomes {
		all := lists.Filter(forecastsOf(p), func(f plan.Forecast) bool { return f.Outcome == outcome && !f.Refused })
		short := lists.Count(all, isShort)
		if n := len(all) - short; n > 0 {
			parts = append(parts, words.Count(n, outcomeWords[outcome][0], outcomeWords[outcome][1]))
		}
		if short > 0 {
			parts = append(parts, words.Count(short, "lacks replicas", "lack replicas"))
		}
	}
	if n := lists.Count(forecastsOf(p), func(f plan.Forecast) bool { return f.Refused }); n > 0 {
		parts = slices.Insert(parts, 0, words.Count(n, "would be without its data", "would be without their data"))
	}
	if p.Untouched > 0 {
		parts = append(parts, words.Count(p.Untouched, "is untouched", "are untouched"))
	}
	return strings.Join(parts, ", ")
}

func hasTrouble(p *plan.Plan) bool {
	return slices.ContainsFunc(forecastsOf(p), func(f plan.Forecast) bool { return f.Outcome.IsTrouble() })
}

// forecast writes every trouble, and the first of the other outcomes. A plan that is shown by its outcome has said those.
func (s Screen) forecast(p *plan.Plan) {
	counts, effects := forecastCounts(p), effectsOf(p)
	troubles := lists.Count(effects, func(e effect) bool { return e.isTrouble })
	if counts == "" || s.showsOutcome(p) && p.Rollback != nil && troubles == 0 {
		return
	}
	shown := len(effects)
	if s.showsOutcome(p) || s.Compact {
		shown = troubles
	} else if !s.Verbose && shown > troubles+mostRows+1 {
		shown = troubles + mostRows
	}
	s.labelled("", "Services:", counts+".")
	for _, e := range effects[:shown] {
		mark := "- "
		if e.isTrouble {
			mark = "! "
		}
		s.hanging("  ", strings.TrimSpace(mark+e.names+": "+e.text+" "+e.remedy))
	}
	if shown < len(effects) && shown > troubles {
		s.more("  ", fmt.Sprintf("and %d more", len(effects)-shown), s.wholePlan())
	}
	s.gap(p)
}

// roomEffects is how many bytes of markdown the forecast may take.
const roomEffects = 20000

func (m *markdown) forecast(p *plan.Plan) {
	var rows []entry
	for _, e := range effectsOf(p) {
		names := prose(e.names, roomEffects/2)
		if e.isTrouble {
			names = "**" + names + "**"
		}
		rows = append(rows, entry{fmt.Sprintf("| %s | %s | %s |\n", prose(e.applications, 1000), names, prose(e.text+" "+e.remedy, 1500)), 1 - boolInt(e.isTrouble)})
	}
	m.table("### Applications\n\n| application | service or container | what happens |\n|---|---|---|\n", rows, roomEffects, "outcomes for applications")
}

func (m *markup) forecast(counts string, effects []effect) {
	if counts == "" {
		return
	}
	m.section("services", "Applications")
	m.put("\n<p>Services: %s.</p>", counts)
	line := func(e effect) string { return plain(strings.TrimSpace(e.names + ": " + e.text + " " + e.remedy)) }
	m.warn("These won't run as they should:", lists.Map(lists.Filter(effects, func(e effect) bool { return e.isTrouble }), line))
	if others := lists.Filter(effects, func(e effect) bool { return !e.isTrouble }); len(others) > 0 {
		m.list(lists.Map(others, line))
	}
	m.put("\n</section>")
}
