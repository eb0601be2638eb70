package view

import (
	"fmt"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/layout"
)

// Run writes the progress of a run: on a live screen the current step's line
// is written over, elsewhere each thing is a plain line.
type Run struct {
	Screen Screen
	Steps  int // in the plan
	// Kinds and Nodes are the widths of the steps' columns, as StepWidths tells;
	// 0 is that of a plan of backups.
	Kinds, Nodes int

	isShort   bool      // progress stands below a line of ShortRun, and does not name its step
	isJournal bool      // journald stores each line as an entry, so an event is not wrapped
	started   time.Time // of the current step
	stage     string
	stageFrom time.Time
	open      bool // a live line without its newline
	lastPlain time.Time
	pace      pace
}

// Event writes what an event has to say.
func (r *Run) Event(e ports.Event) {
	switch e.Type {
	case ports.StepStarted:
		r.started, r.stage = e.At, ""
		r.line(e, "…")
	case ports.StepProgress:
		r.progress(e)
	case ports.StepDone:
		r.finish(e, "done", layout.Good, e.At.Sub(r.started))
	case ports.StepSkipped:
		if e.Omitted {
			r.finish(e, "not done", layout.Warning, 0)
		} else {
			r.finish(e, "already done", layout.Good, 0)
		}
	case ports.StepFailed:
		r.finish(e, "failed", layout.Danger, e.At.Sub(r.started))
	case ports.RunFailed:
		r.close() // the error itself is written as a diagnostic by the command
	default:
		if e.Type == ports.Note {
			r.erase()
		}
		r.close()
		if e.Text != "" {
			r.write(" ", e.Text)
		}
	}
}

func (r *Run) head(e ports.Event) string {
	if r.isShort && (e.Type == ports.StepProgress || e.Type == ports.StepStarted) {
		return "   "
	}
	return fmt.Sprintf("[%d/%d] %-*s %-*s", e.Step, r.Steps, max(leastKind, r.Kinds), e.Kind, max(leastNode, r.Nodes), e.Node)
}

func (r *Run) line(e ports.Event, text string) {
	if r.Screen.Live {
		r.overwrite(r.head(e) + " " + text)
		return
	}
	r.write(r.head(e), text)
}

// write writes a text after its head, which may be only an indentation.
func (r *Run) write(head, text string) {
	if r.isJournal {
		r.Screen.printf("%s %s\n", head, text)
	} else if strings.TrimSpace(head) == "" {
		r.Screen.paragraph(head+" ", text)
	} else {
		r.Screen.Prose(head + " " + text)
	}
}

func (r *Run) overwrite(line string) {
	line = plain(line)
	if w := r.Screen.Width; w > 1 && len([]rune(line)) > w-1 {
		line = string([]rune(line)[:w-1])
	}
	fmt.Fprintf(r.Screen.Out, "\r\x1b[K%s", line)
	r.open = true
}

// erase removes the live line, so that it does not stay above what follows.
func (r *Run) erase() {
	if r.open {
		fmt.Fprint(r.Screen.Out, "\r\x1b[K")
		r.open = false
	}
}

// plainEvery is the least time between two progress lines where lines can't be
// written over, so that a log of CI stays readable. Within one activity that time doubles, up to plainAtLeastEvery.
const plainEvery, plainAtLeastEvery = 10 * time.Second, 5 * time.Minute

func (r *Run) progress(e ports.Event) {
	text := e.Text
	if e.Overall != nil {
		r.overall(e)
		return
	}
	if e.Stage != "" {
		if e.Stage != r.stage {
			r.stage, r.stageFrom = e.Stage, e.At
		}
		text = r.transfer(e)
	}
	if r.Screen.Live || r.takePlainTurn(e.At) {
		r.line(e, text)
	}
}

// takePlainTurn reports whether a plain line of progress is due.
func (r *Run) takePlainTurn(now time.Time) bool {
	if pause := min(max(plainEvery, r.lastPlain.Sub(r.started)), plainAtLeastEvery); now.Sub(r.lastPlain) < pause {
		return false
	}
	r.lastPlain = now
	return true
}

// overall writes how far all data have come. On a live screen the bar takes the place of the step's kind and node.
func (r *Run) overall(e ports.Event) {
	o := e.Overall
	r.pace.add(e.At, o.Moved)
	head := r.head(e)
	switch {
	case o.Total > 0 && r.Screen.Live && r.isShort:
		head += " " + bar(o, r.Screen.Width)
	case o.Total > 0 && r.Screen.Live:
		head = fmt.Sprintf("[%d/%d] %s", e.Step, r.Steps, bar(o, r.Screen.Width))
	case o.Total > 0:
		head += fmt.Sprintf(" %d %%,", share(o, 100))
	}
	line := withCurrent(head+" "+overallWords(o, &r.pace), o, r.Screen.columns())
	if r.Screen.Live {
		r.overwrite(line)
	} else if isLong := e.At.Sub(r.started) >= plainEvery; isLong && r.takePlainTurn(e.At) {
		r.Screen.printf("%s\n", line)
	}
}

func (r *Run) transfer(e ports.Event) string {
	if e.Bytes == 0 && e.Total == 0 {
		return e.Stage // one that moves no bytes of its own
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s %s", e.Stage, words.Size(e.Bytes))
	if e.Total >= e.Bytes {
		fmt.Fprintf(&b, " of %s", words.Size(e.Total))
	}
	if d := e.At.Sub(r.stageFrom).Seconds(); d > 0.2 {
		fmt.Fprintf(&b, " (%s/s)", words.Size(int64(float64(e.Bytes)/d)))
	}
	return b.String()
}

func (r *Run) finish(e ports.Event, word string, tone layout.Tone, took time.Duration) {
	if r.Screen.Live {
		fmt.Fprint(r.Screen.Out, "\r\x1b[K")
	}
	r.open = false
	text := word
	if took >= 100*time.Millisecond {
		text += fmt.Sprintf(" after %.1f s", took.Seconds())
	}
	detail := strings.Join(lists.Filter([]string{e.Text, e.Error}, func(part string) bool { return part != "" }), ": ")
	switch {
	case detail == "":
		r.Screen.writeDocument(layout.Paragraph{Text: r.head(e) + " " + text, Tone: tone})
	case r.isJournal:
		r.write(r.head(e), text+": "+detail)
	default:
		r.Screen.writeDocument(layout.Paragraph{Label: r.head(e) + " " + text, Text: detail, Tone: tone})
	}
}

func (r *Run) close() {
	if r.open {
		fmt.Fprintln(r.Screen.Out)
		r.open = false
	}
}
