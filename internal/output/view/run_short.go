package view

import (
	"cmp"
	"fmt"
	"slices"
	"sync"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/plan"
)

// ShortRun writes a run by the phases and applications of its short plan. Progress, steps that fail or are omitted,
// and the last line are written by Run.
type ShortRun struct {
	mu                       sync.Mutex
	run                      Run
	steps                    []plan.Step
	phase, activity, outcome string          // the last ones written
	isRestored               map[int]bool    // by ID, for each step of a source that has ended
	shared                   map[int]string  // see sharedActivities
	isWritten                map[string]bool // of the shared activities
}

// NewShortRun returns the view of a run of p.
func NewShortRun(s Screen, p *plan.Plan) *ShortRun {
	return &ShortRun{run: Run{Screen: s, Steps: len(p.Steps), isShort: true}, steps: p.Steps, isRestored: map[int]bool{}, shared: sharedActivities(p), isWritten: map[string]bool{}}
}

// Event writes an event.
func (r *ShortRun) Event(e ports.Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	step := lists.Pointer(r.steps, func(s *plan.Step) bool { return s.ID == e.Step })
	switch {
	case e.Type == ports.RunStarted: // its text is the plan's summary
		r.run.Screen.printf("\n")
	case e.Type == ports.RunResumed:
		r.write("", "The run "+e.Text+".")
	case e.Type == ports.Note && e.Routine.Has(e.Text) && r.phase == "":
		r.announce("preparing the data before anything is stopped", e)
	case e.Type == ports.StepProgress && e.Stage != "" && e.Total == 0 && e.Overall == nil && e.Bytes < 1<<20 && !r.run.Screen.Live: // says nothing in a log
	case step == nil:
		r.run.Event(e)
	case e.Type == ports.StepStarted:
		r.begin(*step, e)
	case e.Type == ports.StepDone || e.Type == ports.StepSkipped || e.Type == ports.StepFailed:
		r.end(*step, e)
	case e.Type == ports.Note && step.Kind == plan.Prepare:
		r.write("    ", withoutRoutine(e))
	case e.Type == ports.Note && r.activity != "":
		r.write("    ", r.withNode(e, e.Text))
	default:
		r.run.Event(e)
	}
}

func (r *ShortRun) write(indent, text string) {
	if r.run.erase(); text != "" {
		r.run.Screen.paragraph(indent, text)
	}
}

// begin writes a step's phase and activity, unless the step before it had the same.
func (r *ShortRun) begin(step plan.Step, e ports.Event) {
	for _, ph := range phasesOf(r.steps) {
		if ph.title != r.phase && slices.ContainsFunc(ph.steps, func(s plan.Step) bool { return s.ID == step.ID }) {
			r.phase, r.activity = ph.title, ""
			r.run.erase()
			r.run.Screen.printf("%s\n", r.run.Screen.paint(bold, ph.title+":"))
		}
	}
	verify := lists.Find(r.steps, func(s plan.Step) bool { return s.Kind == plan.Verify && s.Backup == step.Backup })
	own, shared := activityOf(step, e.Node, verify.Only), r.shared[step.ID]
	if !r.isWritten[shared] {
		r.announce(cmp.Or(shared, own), e)
		r.isWritten[shared] = shared != ""
	}
	r.outcome, r.run.stage = "", ""
	if isSourceStep(step) && r.run.Screen.Live {
		r.run.line(e, sourceID(step))
	} else if shared != "" && r.run.Screen.Live {
		r.run.line(e, own)
	}
}

// withNode names the node in a text of a step that has no line of its own.
func (r *ShortRun) withNode(e ports.Event, text string) string {
	if r.shared[e.Step] == "" || text == "" || names(text, e.Node) {
		return text
	}
	return e.Node + ": " + text
}

func (r *ShortRun) announce(activity string, e ports.Event) {
	if activity != r.activity {
		r.activity, r.run.started, r.run.lastPlain = activity, e.At, e.At
		r.write("  ", activity)
	}
}

// end writes how a step has ended, unless that is routine.
func (r *ShortRun) end(step plan.Step, e ports.Event) {
	source := ""
	if isSourceStep(step) {
		source = sourceID(step) + ": "
		r.isRestored[step.ID] = e.Type != ports.StepFailed && !e.Omitted && beginsWithRoutine(e)
		defer r.application(step)
	}
	r.run.erase()
	switch text := withoutRoutine(e); {
	case e.Type == ports.StepFailed:
		r.run.finish(e, source+"failed", layout.Danger, 0)
	case e.Omitted:
		r.run.finish(e, source+"not done", layout.Warning, 0)
	case text != "" && text != r.outcome:
		r.outcome = text
		r.write("    ", source+r.withNode(e, text))
	}
}

// application writes the line of an application once its last source has ended. The line counts only the sources
// that this run has restored: no event says what became of those of an earlier try.
func (r *ShortRun) application(last plan.Step) {
	name := func(s plan.Step) string { return cmp.Or(s.Origin.Application, sourceID(s)) }
	var restored []plannedSource
	var waiting, lacking []string
	for _, s := range lists.Filter(r.steps, isSourceStep) {
		switch isRestored, hasEnded := r.isRestored[s.ID]; {
		case !hasEnded && s.ID > last.ID:
			waiting = lists.AppendNew(waiting, name(s))
		case name(s) == name(last) && isRestored:
			restored = append(restored, plannedSource{kind: s.DataRestore.Kind})
		case name(s) == name(last) && hasEnded:
			lacking = append(lacking, sourceID(s))
		}
	}
	if len(restored) == 0 || slices.Contains(waiting, name(last)) {
		return
	}
	text := name(last) + ": restored " + kindCounts(restored)
	if len(lacking) > 0 {
		text += ", but see above for " + words.List(lacking)
	}
	if len(waiting) > 0 {
		text += fmt.Sprintf(" (%d more to go)", len(waiting))
	}
	r.write("    ", text)
}
