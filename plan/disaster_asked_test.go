package plan_test

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/plan"
)

// asked asks for the latest backup, and cuts what is planned after every step. It
// gives how many cuts there were.
func (w *walk) asked(e emergency) (cuts int) {
	w.from, w.had = e, len(w.seen)
	d := e.world()
	d.ask = "latest"
	var p *plan.Plan
	if failed := caught(func(t fataler) { p = d.plan(t) }); failed != "" {
		w.fail("no plan: "+kindOf(failed), "%s", failed)
		return 0
	}
	if len(p.Steps) == 0 && len(p.Unmet) == 0 {
		w.fail("nothing is planned and nothing is said", "")
	}
	facts := d.facts()
	for _, s := range p.Steps {
		facts = d.do(p, s, facts)
		w.broke(d, p)
		for _, again := range []string{"", "latest"} {
			w.askedCut(d.copy(), s, again)
			cuts++
		}
	}
	return cuts
}

func (w *walk) broke(d *disaster, p *plan.Plan) {
	for _, b := range d.broken {
		w.fail(kindOf(b), "%s (%s)", b, p.Summary)
	}
	d.broken = nil
}

func (w *walk) askedCut(d *disaster, s plan.Step, again string) {
	where := fmt.Sprintf("cut after %s, asked again: %v: ", s.Kind, again != "")
	d.now = d.now.Add(3 * time.Minute)
	if again != "" {
		d.ask = again
		var next *plan.Plan
		if failed := caught(func(t fataler) { next = d.plan(t) }); failed != "" {
			w.fail(where+"no plan: "+kindOf(failed), "%s", failed)
			return
		}
		if len(next.Steps) == 0 && len(next.Unmet) == 0 {
			w.fail(where+"nothing is planned and nothing is said", "%s", s.Node)
		}
		d.run(next, -1)
		w.broke(d, next)
	}
	d.ask = ""
	o := w.settle(d, time.Minute)
	if again == "" && slices.ContainsFunc(o.last, func(u plan.Unmet) bool { return u.Code == diag.LeftoverStuck }) ||
		slices.Contains(w.from.managers, "unreachable") && !w.from.dead && len(o.last) > 0 {
		return // what is left to do is said
	}
	switch {
	case !o.live:
		w.fail(where+"no swarm answers at the end", "after %s, unmet %s", s.Node, unmetWords(o.last))
	case strings.Contains(o.end, "is held"):
		w.fail(where+"a host is left held", "after %s: %s, unmet %s", s.Node, o.end, unmetWords(o.last))
	}
}

// told is what came of an emergency with the states of managers for their names.
func (e emergency) told(o *outcome) string {
	end := o.end
	for i, what := range e.managers {
		name := fmt.Sprintf("m%d", i+1)
		end = strings.ReplaceAll(end, name+" as "+idOf(name), what+" with its own ID")
		end = strings.ReplaceAll(end, name+" ", what+" ")
	}
	words, rest, _ := strings.Cut(end, ";")
	list := strings.Split(words, ", ")
	slices.Sort(list)
	var codes []string
	for _, u := range o.unmet {
		codes = append(codes, u.Code)
	}
	slices.Sort(codes)
	return fmt.Sprintf("%s %q by %d steps, unmet %v; at the end %v%s", o.cond, o.rung, o.steps, codes, list, rest)
}
