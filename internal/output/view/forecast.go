package view

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/plan/document"
)

// outcomePhrases holds the phrase that follows a count of services for each outcome, in the singular and the plural.
var outcomePhrases = map[document.Outcome][2]string{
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

// describeOutcomeCounts returns the number of services and containers with each outcome as a phrase, or "" if the plan has no
// forecast.
func describeOutcomeCounts(p *document.Plan) string {
	var parts []string
	isShort := func(f document.Forecast) bool {
		return f.Outcome == document.NoNode && f.Replicas != nil && f.Replicas.Most > 0
	}
	for _, outcome := range document.Outcomes {
		all := lists.Filter(p.Applications, func(f document.Forecast) bool { return f.Outcome == outcome && !f.Refused })
		short := lists.Count(all, isShort)
		if n := len(all) - short; n > 0 {
			parts = append(parts, words.Count(n, outcomePhrases[outcome][0], outcomePhrases[outcome][1]))
		}
		if short > 0 {
			parts = append(parts, words.Count(short, "lacks replicas", "lack replicas"))
		}
	}
	if n := lists.Count(p.Applications, func(f document.Forecast) bool { return f.Refused }); n > 0 {
		parts = slices.Insert(parts, 0, words.Count(n, "would be without its data", "would be without their data"))
	}
	if p.Untouched > 0 {
		parts = append(parts, words.Count(p.Untouched, "is untouched", "are untouched"))
	}
	return strings.Join(parts, ", ")
}

func hasForecastProblem(p *document.Plan) bool {
	return slices.ContainsFunc(p.Applications, func(f document.Forecast) bool { return f.Outcome.IsTrouble() })
}

// impactSection returns the section on how the plan affects the applications, the quorum, and the consequences of
// losing a host.
func (v planView) impactSection() layout.Block {
	return titled("Impact", slices.Concat(v.forecastDiff(), v.quorumDiff(), v.unfenced(), hostLossDiff(v.IfLost, v.PlannedAt)),
		layout.Paragraph{Label: "Traffic", Text: v.traffic})
}

// forecastDiff returns a diff with every service that will have a problem after the plan, and the first few services
// with other outcomes.
func (v planView) forecastDiff() (diff layout.Diff) {
	remainingRows, omitted := defaultMaxTableRows, 0
	if v.isCompact {
		remainingRows = 0
	}
	news := lists.Filter(v.Applications, func(f document.Forecast) bool {
		return f.Refused || !v.isListedAsCurrentProblem(f.Name+" "+f.Text, f.Remedy)
	})
	key := func(f document.Forecast) string { return fmt.Sprint(f.Text, f.Remedy, f.Unjudged, f.Refused) }
	for _, group := range words.GroupBy(news, key) {
		f, action, most := group[0], layout.Update, defaultMaxTableRows
		switch {
		case f.Outcome.IsTrouble() || f.IsDownMeanwhile:
			action, most = layout.Alert, len(group)
		case v.isVerbose || v.isReview:
			most = len(group)
		case remainingRows == 0:
			omitted += len(group)
			continue
		default:
			remainingRows--
		}
		if f.Outcome == document.Starts {
			action = layout.Add
		}
		text := f.Text
		if len(group) > 1 {
			text = "each one " + text
		}
		if len(f.Unjudged) > 0 {
			text += " requeen can't evaluate " + words.List(f.Unjudged) + "."
		}
		if f.Refused {
			text += " The change is therefore refused."
		}
		if !slices.ContainsFunc(v.Unmet, func(u cluster.Unmet) bool { return u.Remedy == f.Remedy }) {
			text += "\n" + f.Remedy
		}
		subjects := lists.Map(group, func(f document.Forecast) string { return f.Name })
		diff = append(diff, changeOf(action, words.Few(subjects, most), text))
	}
	if omitted > 0 {
		diff = append(diff,
			changeOf(layout.Update, "", words.Count(omitted, "more service", "more services")+" (to see all: -verbose)"))
	}
	return diff
}

// quorumDiff returns a diff with how many managers may fail at the plan's weakest point and at its end. It returns nil
// if no step changes nodes, or if there is only one manager.
func (v planView) quorumDiff() layout.Diff {
	changesNodes := slices.ContainsFunc(v.Steps, func(s document.Step) bool { return !s.Kind.Unseen() })
	hasSeveral := slices.ContainsFunc(v.Steps, func(s document.Step) bool { return s.Margin.Managers > 1 })
	if !changesNodes || !hasSeveral && len(v.Fingerprint.Managers) <= 1 {
		return nil
	}
	lowest := slices.MinFunc(v.Steps, func(a, b document.Step) int { return a.Margin.Spare - b.Margin.Spare })
	last := v.Steps[len(v.Steps)-1].Margin
	text := describeQuorumMarginBriefly(last) + " at the end."
	if lowest.Margin.Spare < last.Spare && lowest.Margin.Managers > 0 {
		text = fmt.Sprintf("%s after step %d; %s", describeQuorumMarginBriefly(lowest.Margin), lowest.ID, text)
	}
	return layout.Diff{changeOf(layout.Update, "managers", text)}
}
