package plantest

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// Walk goes to every world to which plans lead, cut or whole: of each it plans, runs
// the plan to its end, cuts it after every step, and goes on from there. Worlds that
// are alike (disaster.key) come to the same, so one of them is enough; so whatever is
// proved of one cut is proved of any number of cuts, one after the other.
type Walk struct {
	From Emergency // for what is told of a failure
	F    *Failures
	Seen map[string]*Outcome
	buf  []byte
	Cuts int
	deep int // how many plans and cuts, one after the other, have led here
	Had  int // worlds that were seen before this emergency
	lost bool
	// noLock is -lock=false of every plan.
	NoLock bool
}

// No plan leads on for so long, by cuts and plans one after the other, and none from
// one emergency to so many worlds: 18 and some hundred were the most.
const (
	longWay    = 40
	manyWorlds = 3000
)

// Outcome is what comes of a world.
type Outcome struct {
	open bool   // it is being found out
	End  string // of all plans, run one after the other
	Live bool   // a swarm answers then
	last []cluster.Unmet
	// climbs tells that a plan on the way, cut or whole, takes a rung above the
	// first: only that asks whether the configuration allows it.
	Climbs bool

	// Of the first plan.
	rung    document.Rung
	cond    cluster.ConditionName
	steps   int
	shapes  bool // none but on the cluster's shape
	summary string
	unmet   []cluster.Unmet
	hazards []document.Hazard
}

func (w *Walk) Fail(kind, format string, args ...any) {
	w.F.Add(kind, w.From, fmt.Sprintf(format, args...))
}

// Settle finds out what comes of a world, after a while. The world is left as it is.
func (w *Walk) Settle(d *Disaster, while time.Duration) *Outcome {
	w.buf = d.key(w.buf[:0])
	if o, seen := w.Seen[string(w.buf)]; seen {
		return o
	}
	if w.lost {
		return &Outcome{End: "none"}
	}
	o := &Outcome{open: true}
	w.Seen[string(w.buf)] = o
	w.deep++
	defer func() { w.deep-- }()
	if w.deep > longWay || len(w.Seen) > w.Had+manyWorlds {
		if !w.lost {
			w.Fail("plans and cuts lead on for ever", "%s", d.End())
		}
		w.lost, o.open, o.End = true, false, "none"
		return o
	}
	d = d.copy()
	d.Now = d.Now.Add(while)
	var p *document.Plan
	if failed := Caught(func(t Fataler) { p = d.Plan(t) }); failed != "" {
		w.Fail("no plan: "+KindOf(failed), "%s", failed)
		o.open, o.End = false, "no plan"
		return o
	}
	o.rung, o.cond, o.steps, o.summary, o.unmet, o.hazards = RungOf(p), p.Condition.Name, len(p.Steps), p.Summary, p.Unmet, p.Hazards
	o.shapes = !slices.ContainsFunc(p.Steps, func(s document.Step) bool { return !s.Shapes() })
	o.Climbs = o.rung == document.RungForce || o.rung == document.RungRestore
	if len(p.Steps) > 0 {
		w.through(d, p, o)
		return o
	}
	o.open, o.End, o.Live, o.last = false, d.End(), len(d.Live()) > 0, p.Unmet
	if wrong := d.Rest(p); wrong != "" {
		w.Fail("at the end "+KindOf(wrong), "%s", wrong)
	}
	return o
}

// cutting is a world in which a run was cut, and what came of it.
type cutting struct {
	after document.Step
	how   string
	world *Disaster // nil where what came of it is known
	came  *Outcome
}

// through runs a plan to its end, and cuts it after every step.
func (w *Walk) through(d *Disaster, p *document.Plan, o *Outcome) {
	var cuts []cutting
	add := func(s document.Step, how string, d *Disaster) {
		c := cutting{after: s, how: how}
		w.buf = d.key(w.buf[:0])
		if c.came = w.Seen[string(w.buf)]; c.came == nil {
			c.world = d.copy()
		}
		cuts = append(cuts, c)
	}
	if half := d.halfRestarted(p.Steps[0]); half != nil {
		add(p.Steps[0], "in the restart, not ", half)
	}
	before := d.facts()
	for i, s := range p.Steps {
		before = d.do(p, s, before)
		w.broke(d, p)
		if d.noLock && s.Writes() {
			w.Fail("a step needs the lock: "+string(s.Kind), "%s", p.Summary)
		}
		if i == len(p.Steps)-1 {
			break
		}
		add(s, "", d)
		if !d.unfinished() {
			continue
		}
		for how, run := range map[string]bool{"with the host's timer, ": false, "with the host's own run, ": true} {
			if c := d.copy(); c.Alone(run) {
				add(s, how, c)
			}
		}
	}
	next := w.Settle(d, time.Minute)
	o.open = false
	if next.open {
		w.Fail("there is always more to do", "%s", p.Summary)
		return
	}
	o.End, o.Live, o.last, o.Climbs = next.End, next.Live, next.last, o.Climbs || next.Climbs
	// What differs from the declared shape is known once a swarm answers. First backups have a plan of their own.
	if len(p.Unmet)+len(p.FirstBackups) == 0 && next.steps > 0 && !d.noLock && (p.Recovery == nil || !next.shapes) {
		w.Fail("a plan that reaches all leaves another", "%s, then %s", p.Summary, next.summary)
	}
	for _, c := range cuts {
		w.Cuts++
		if c.world != nil {
			c.came = w.Settle(c.world, 3*time.Minute)
		}
		o.Climbs = o.Climbs || c.came.Climbs || c.came.open
		if c.came.End != o.End && !c.came.open && !w.keyless(c.came) && !w.keyless(o) {
			w.Fail(fmt.Sprintf("cut %safter %s of %s: another end", c.how, c.after.Kind, o.cond), "after %s: %s, without the cut: %s (%s); then %s, unmet %s",
				c.after.Node, c.came.End, o.End, p.Summary, c.came.summary, unmetWords(c.came.last))
		}
	}
}

// keyless tells whether only the unlock key is missing, which no live manager tells
// any more since the only one was stopped: its own host was handed it for the start.
func (w *Walk) keyless(o *Outcome) bool {
	return w.From.Autolock && !w.From.Key && !o.Live && slices.ContainsFunc(o.last, func(u cluster.Unmet) bool {
		return u.Code == diag.NoUnlockKey || u.Code == diag.NotAllowed && strings.HasPrefix(u.Reason, "Unlocking ")
	})
}

// halfRestarted is the world after a start step that was cut between stopping the
// engines that forgot their swarm and letting them go, or starting them; nil where there
// are none.
func (d *Disaster) halfRestarted(s document.Step) *Disaster {
	if i := d.at(s.Node); s.Kind == document.Start && s.BringsBack() && d.Disks[i].Forgot {
		c := d.copy()
		c.Disks[i].Up, c.Disks[i].Forgot = false, false
		return c
	}
	if s.Kind != document.Start || s.Recovery == "" {
		return nil
	}
	c, any := d.copy(), false
	for _, name := range append([]string{s.Node}, s.With...) {
		if i := c.at(name); c.Disks[i].Forgot {
			any = true
			c.hold(i, document.Step{Kind: document.Hold, Node: name, Recovery: s.Recovery}, state.RecoveryHeld)
		}
	}
	if !any {
		return nil
	}
	return c
}

// Check goes on from an emergency, and holds its first plan and its end against what
// is told of it apart from the planner.
func (w *Walk) Check(e Emergency) *Outcome {
	w.From, w.Had = e, len(w.Seen)
	d := e.World()
	d.noLock = w.NoLock
	o := w.Settle(d, 0)
	want := e.Expected()
	c := e.Count()
	switch {
	case o.rung != want:
		w.Fail(fmt.Sprintf("rung %q is planned where %q would do", o.rung, want), "%s", unmetWords(o.unmet))
	case (want != "" || c.Running >= c.Quorum) && !o.Live:
		w.Fail("no swarm answers at the end", "%s, unmet %s", o.summary, unmetWords(o.last))
	case want == "" && c.Running < c.Quorum && (o.steps > 0 || len(o.unmet) == 0):
		w.Fail("no swarm can be brought back, and the plan does not say so", "%s", o.summary)
	case w.NoLock && o.steps > 0 && !slices.ContainsFunc(o.hazards, func(h document.Hazard) bool { return h.Code == diag.NoSharedLock }):
		w.Fail("that there is no lock is not said", "%s", o.summary)
	case o.steps == 0 && len(o.unmet) == 0 && o.cond != cluster.Healthy && o.cond != cluster.Degraded:
		w.Fail("nothing is planned and nothing is said", "%s", o.cond)
	}
	return o
}

// Expected is the lowest rung that reaches a leader and is allowed, "" where none
// is: the ladder told apart from the planner's own reasoning.
func (e Emergency) Expected() document.Rung {
	c := e.Count()
	may := func(word string) bool { return slices.Contains(e.Allow, word) }
	openable := e.Key || !e.Autolock
	restore := may("restore") && e.Backup != "" && openable &&
		e.Managers[0] != "unreachable" && (e.Dead || !slices.Contains(e.Managers, "unreachable")) // safety rule 4
	switch {
	case c.Running >= c.Quorum && slices.Contains(e.Managers, "forgot"):
		return document.RungGrow
	case c.Running >= c.Quorum:
		return ""
	case c.Running+c.Startable >= c.Quorum:
		if c.sealed > 0 && (!e.Key || !may("unlock")) || c.down > 0 && !may("start") {
			return ""
		}
		return document.RungStart
	case c.Logs > 0:
		if openable && may("force_new_cluster") {
			return document.RungForce
		}
	case restore:
		return document.RungRestore
	}
	return ""
}

func RungOf(p *document.Plan) document.Rung {
	if p.Recovery == nil {
		return ""
	}
	return p.Recovery.Rung
}

func UnmetText(p *document.Plan) string { return unmetWords(p.Unmet) }

func unmetWords(list []cluster.Unmet) string {
	var words []string
	for _, u := range list {
		words = append(words, u.Code+" "+u.Reason)
	}
	return strings.Join(words, " / ")
}

// KindOf takes numbers and names out of a text, so that alike failures are one.
func KindOf(text string) string {
	return strings.Map(func(r rune) rune {
		if r >= '0' && r <= '9' {
			return -1
		}
		return r
	}, text)
}
