package view

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/plan/document"
)

// maxStepsWithDiagrams is the largest number of steps that get diagrams. A page with more would be too large to read.
const maxStepsWithDiagrams = 150

// diagramsByStepNumber returns the "Before" and "After" diagrams of each step, by the step's number. A step that changes nothing
// in the diagram has none.
func diagramsByStepNumber(p *document.Plan) map[int][]layout.Block {
	figures := map[int][]layout.Block{}
	few := len(p.Steps) <= maxStepsWithDiagrams
	changes := 0
	last := drawing{}
	for _, f := range frames(p, func(_ int, news bool) bool {
		if news {
			changes++
		}
		return few || news && changes <= maxStepsWithDiagrams
	}) {
		now := draw(f)
		if f.after > 0 {
			if acted := nodesActedOn(p.Steps[f.after-1]); len(f.changed) > 0 || !now.same(last) {
				figures[f.after] = []layout.Block{layout.Figure{Caption: "Before", SVG: last.svg(marks{acted: acted})},
					layout.Figure{Caption: "After", SVG: now.svg(marks{acted, f.changed})}}
			}
		}
		last = now
	}
	return figures
}

// nodesActedOn returns the set of nodes that a step acts on, by their names in the diagram.
func nodesActedOn(s document.Step) map[string]bool {
	acted := map[string]bool{s.Node: true}
	if s.Node == "" && s.Entry != "" { // an entry that no node block declares
		acted[fmt.Sprintf("%s (node %s)", s.Host, s.Entry[:min(8, len(s.Entry))])] = true
	}
	for _, name := range s.With {
		acted[name] = true
	}
	return acted
}

// overviewDiagrams returns diagrams of the cluster before the plan, at the step where the fewest managers may fail, and
// at the end. It returns nil if the steps change nothing in the diagram.
func overviewDiagrams(p *document.Plan) []layout.Figure {
	thin := thinnest(p)
	var list []layout.Figure
	for _, f := range frames(p, func(place int, _ bool) bool { return place == thin || place == len(p.Steps) }) {
		caption := f.moment(p)
		if f.after == thin && thin > 0 {
			caption += " (fewest managers to spare)"
		}
		list = append(list, layout.Figure{Caption: caption, SVG: draw(f).svg(marks{})})
	}
	if len(p.Steps) > 0 && !slices.ContainsFunc(list, func(f layout.Figure) bool { return f.SVG != list[0].SVG }) {
		return nil // nothing that is drawn changes
	}
	return list
}
