package view

import (
	"sync"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/plan"
)

// logSilence is how long a scheduled run may work before its log shows where it is.
const logSilence = 10 * time.Minute

// RunLog returns the view of a scheduled run. It leaves out the steps that go as planned, and holds nothing back
// that a killed run would lose.
func RunLog(s Screen, p *plan.Plan) func(ports.Event) {
	var mu sync.Mutex
	var last time.Time
	run := &Run{Screen: s, Steps: len(p.Steps), isJournal: true}
	return func(e ports.Event) {
		mu.Lock()
		defer mu.Unlock()
		if e.Type == ports.StepStarted {
			run.started = e.At
		}
		switch isProgress := e.Type == ports.StepStarted || e.Type == ports.StepProgress; {
		case isProgress && e.At.Sub(last) < logSilence, e.Type == ports.Note && e.Routine.Has(e.Text):
		case e.Type == ports.StepDone && e.Kind == string(plan.Verify):
			run.write(" ", e.Text)
		case e.Type == ports.RunStarted:
			last = e.At
		case e.Type == ports.StepDone, e.Type == ports.StepSkipped && !e.Omitted:
		default:
			last = e.At
			run.Event(e)
		}
	}
}
