package plantest

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/plan/document"
)

// Asked asks for the latest backup, and cuts what is planned after every step. It
// gives how many cuts there were.
func (w *Walk) Asked(e Emergency) (cuts int) {
	w.From, w.Had = e, len(w.Seen)
	d := e.World()
	d.Ask = "latest"
	var p *document.Plan
	if failed := Caught(func(t Fataler) { p = d.Plan(t) }); failed != "" {
		w.Fail("no plan: "+KindOf(failed), "%s", failed)
		return 0
	}
	if len(p.Steps) == 0 && len(p.Unmet) == 0 {
		w.Fail("nothing is planned and nothing is said", "")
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

func (w *Walk) broke(d *Disaster, p *document.Plan) {
	for _, b := range d.Broken {
		w.Fail(KindOf(b), "%s (%s)", b, p.Summary)
	}
	d.Broken = nil
}

func (w *Walk) askedCut(d *Disaster, s document.Step, again string) {
	where := fmt.Sprintf("cut after %s, asked again: %v: ", s.Kind, again != "")
	d.Now = d.Now.Add(3 * time.Minute)
	if again != "" {
		d.Ask = again
		var next *document.Plan
		if failed := Caught(func(t Fataler) { next = d.Plan(t) }); failed != "" {
			w.Fail(where+"no plan: "+KindOf(failed), "%s", failed)
			return
		}
		if len(next.Steps) == 0 && len(next.Unmet) == 0 {
			w.Fail(where+"nothing is planned and nothing is said", "%s", s.Node)
		}
		d.Run(next, -1)
		w.broke(d, next)
	}
	d.Ask = ""
	o := w.Settle(d, time.Minute)
	if again == "" && slices.ContainsFunc(o.last, func(u cluster.Unmet) bool { return u.Code == diag.LeftoverStuck }) ||
		slices.Contains(w.From.Managers, "unreachable") && !w.From.Dead && len(o.last) > 0 {
		return // what is left to do is said
	}
	switch {
	case !o.Live:
		w.Fail(where+"no swarm answers at the end", "after %s, unmet %s", s.Node, unmetWords(o.last))
	case strings.Contains(o.End, "is held"):
		w.Fail(where+"a host is left held", "after %s: %s, unmet %s", s.Node, o.End, unmetWords(o.last))
	}
}

// Told is what came of an emergency with the states of managers for their names.
func (e Emergency) Told(o *Outcome) string {
	end := o.End
	for i, what := range e.Managers {
		name := fmt.Sprintf("m%d", i+1)
		end = strings.ReplaceAll(end, name+" as "+IDOf(name), what+" with its own ID")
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
