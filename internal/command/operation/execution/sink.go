package execution

import (
	"io"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/plan/document"
)

// NewSink returns the sink that prints the events of a plan's run, as text or as JSON lines. For JSON it first writes the
// line with the version.
func NewSink(ws *workspace.Workspace, p *document.Plan) ports.Sink {
	if ws.JSON {
		_ = terminal.WriteJSONLines(ws.Out, view.NewVersionLine("apply", ws.Version, ws.Now()))
		return SinkFunc(func(e ports.Event) { WriteEventLine(ws.Out, e) })
	}
	return newView(ws, p)
}

// newView returns the view that prints a plan's run as text.
func newView(ws *workspace.Workspace, p *document.Plan) *view.Run {
	run := view.NewRun(runScreen(ws), p, runClock(ws))
	run.IsScheduled = ws.ScheduleNodeName != "" && !ws.Verbose
	return run
}

func runScreen(ws *workspace.Workspace) view.Screen {
	screen := ws.ScreenOf(ws.Out)
	screen.Verbose = ws.Verbose
	return screen
}

func runClock(ws *workspace.Workspace) view.Clock {
	return view.Clock{Now: ws.Now, AfterFunc: func(d time.Duration, f func()) { time.AfterFunc(d, f) }}
}

// newSink returns the sink for the run's events, and keeps the run's view if it has one of its own.
func (a *activeRun) newSink() ports.Sink {
	switch {
	case a.ws.JSON:
		return NewSink(a.ws, a.job.Plan)
	case a.job.ShownAsLaterStep != nil:
		return SinkFunc(a.job.ShownAsLaterStep.EventHandler(a.job.Plan))
	}
	a.view = newView(a.ws, a.job.Plan)
	return a.view
}

// SinkFunc adapts a function to ports.Sink.
type SinkFunc func(ports.Event)

// Event calls f.
func (f SinkFunc) Event(e ports.Event) { f(e) }

// EventLine is an event of a run as a line of apply -json.
type EventLine struct {
	FormatVersion int `json:"format_version"`
	ports.Event
}

// WriteEventLine writes an event as a JSON line without secrets. It ignores a closed output, which must not end a run.
func WriteEventLine(out io.Writer, e ports.Event) {
	_ = terminal.WriteRedactedJSONLines(out, EventLine{view.LinesVersion, e})
}
