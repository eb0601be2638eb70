package document

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// Migrate converts a decoded plan to today's form. The journal of an interrupted run may hold the plan of any earlier
// release. The plan's digest remains that of its file.
func (p *Plan) Migrate() {
	for _, step := range p.Steps {
		if step.Await != nil && len(step.Await.Faults) == 0 && len(step.Await.Lacks) > 0 {
			step.Await.Faults = lists.Map(step.Await.Lacks, func(text string) state.Fault { return faultOfText(p, text) })
		}
	}
}

// faultOfText converts a fault that a plan has only as a sentence.
func faultOfText(p *Plan, text string) state.Fault {
	isItsForecast := func(f Forecast) bool { return strings.HasPrefix(text, f.Name+" "+f.Text) }
	if slices.ContainsFunc(p.Applications, isItsForecast) {
		return state.Fault{Kind: state.FaultLostNode, Text: text}
	}
	return state.ParseLegacyFault(text, true)
}
