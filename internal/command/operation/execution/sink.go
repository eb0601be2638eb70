package execution

import (
	"io"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/plan"
)

// NewSink returns the sink that prints the events of a plan's run, as text or as JSON lines. For JSON it first writes the
// line with the version.
func NewSink(ws *workspace.Workspace, p *plan.Plan) apply.Sink {
	switch {
	case ws.JSON:
		_ = terminal.WriteLines(ws.Out, view.NewVersionLine("apply", ws.Version, ws.Now()))
		return SinkFunc(func(e apply.Event) { WriteEventLine(ws.Out, e) })
	case ws.Verbose:
		run := &view.Run{Screen: terminal.ScreenOf(ws.Out), Steps: len(p.Steps)}
		run.Kinds, run.Nodes = view.StepWidths(p)
		return SinkFunc(run.Event)
	case ws.ScheduledOn != "":
		return SinkFunc(view.RunLog(terminal.ScreenOf(ws.Out), p))
	}
	return SinkFunc(view.NewShortRun(terminal.ScreenOf(ws.Out), p).Event)
}

// SinkFunc adapts a function to apply.Sink.
type SinkFunc func(apply.Event)

// Event calls f.
func (f SinkFunc) Event(e apply.Event) { f(e) }

// EventLine is an event of a run as a line of apply -json.
type EventLine struct {
	FormatVersion int `json:"format_version"`
	apply.Event
}

// WriteEventLine writes an event as a JSON line without secrets. It ignores a closed output, which must not end a run.
func WriteEventLine(out io.Writer, e apply.Event) {
	_ = terminal.WriteReviewed(out, EventLine{view.LinesVersion, e})
}
