package view

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/plan"
)

// warned is a hazard as it is shown: once for all nodes and steps for which the same is true.
type warned struct {
	plan.Hazard
	steps []int
	also  []string // further nodes
	more  []string // what else it tells, in its code
	asked bool     // it needs approval
}

// warnings are a plan's hazards, those that need approval first.
func warnings(p *plan.Plan, asked func(plan.Hazard) bool) []warned {
	var list []warned
	for _, group := range words.Alike(p.Hazards, func(h plan.Hazard) string {
		return fmt.Sprint(asked(h), "\n", h.Code, "\n", words.AnyNode(h.Text, h.Node), "\n", words.AnyNode(h.Remedy, h.Node))
	}) {
		w := warned{Hazard: group[0], asked: asked(group[0]), also: words.Others(group, func(h plan.Hazard) string { return h.Node })}
		for _, h := range group {
			if h.Step > 0 && !slices.Contains(w.steps, h.Step) {
				w.steps = append(w.steps, h.Step)
			}
		}
		if i := slices.IndexFunc(list, w.likewise); i >= 0 {
			list[i].add(w)
			continue
		}
		list = append(list, w)
	}
	slices.SortStableFunc(list, func(a, b warned) int { return boolInt(b.asked) - boolInt(a.asked) })
	return list
}

// likewise tells whether two hazards differ in their texts alone, and nobody has to approve either.
func (w warned) likewise(o warned) bool {
	return !w.asked && !o.asked && w.Code == o.Code && w.Remedy != "" && w.Remedy == o.Remedy
}

// add tells another hazard with this one.
func (w *warned) add(o warned) {
	w.more = append(w.more, o.text())
	w.steps = lists.AppendNew(w.steps, o.steps...)
}

// text is the hazard's, with the other nodes for which it is true, and those of the others that it tells.
func (w warned) text() string {
	return strings.Join(append([]string{words.AlsoTrue(w.Text, w.also)}, w.more...), " ")
}

// numbers are the steps that it is about, "" for none.
func (w warned) numbers() string {
	list := lists.Map(w.steps, strconv.Itoa)
	return strings.Join(list, ", ")
}
