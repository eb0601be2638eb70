package view

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/layout"
)

const (
	// maxNodeWidth and maxActionWidth limit the aligned columns. A longer cell only shifts the rest of its own line.
	maxNodeWidth, maxActionWidth = 20, 50
	// minActionWidth is how much of an action a terminal keeps when it shortens the action to fit the status.
	minActionWidth = 16
	// maxStatusLines limits the lines of a status that is shown below its running step.
	maxStatusLines = 3
)

var statusStyles = map[layout.Tone]style{layout.Good: green, layout.Warning: yellow, layout.Danger: red}

// stepWriter writes the lines of a run in the form "[ 4/25] node1  start Docker  done in 3 s".
type stepWriter struct {
	screen                 Screen
	titles                 []stepTitle
	nodeWidth, actionWidth int
	isUnnumbered           bool // the lines have neither a number nor nodes

	lastWrittenStepNumber int // the number of the step whose line was written last, or 0
}

func newStepWriter(s Screen, titles []stepTitle, folds []*similarStepGroup) stepWriter {
	if s.LiveLines == nil {
		s.LiveLines = new(LiveLines)
	}
	w := stepWriter{screen: s, titles: lists.Map(titles, stepTitle.printable)}
	for _, title := range w.titles {
		w.widenColumns(title.nodes, title.action)
	}
	for _, f := range folds {
		w.widenColumns(f.nodes, fmt.Sprintf("%s (%d steps)", f.action, len(f.stepNumbers)))
	}
	return w
}

// widenColumns grows the node and action columns to fit a title, up to their maximum widths.
func (w *stepWriter) widenColumns(nodes, action string) {
	if n := utf8.RuneCountInString(nodes); n <= maxNodeWidth {
		w.nodeWidth = max(w.nodeWidth, n)
	}
	w.actionWidth = max(w.actionWidth, min(utf8.RuneCountInString(action), maxActionWidth))
}

// printable returns the title without secrets and control characters.
func (t stepTitle) printable() stepTitle {
	return stepTitle{plain(t.nodes), plain(diag.Hide(t.action))}
}

// title returns the title of a step. It is empty for work outside any step.
func (w *stepWriter) title(number int) stepTitle {
	if number < 1 || number > len(w.titles) {
		return stepTitle{}
	}
	return w.titles[number-1]
}

// counterPrefix returns the prefix of a step's line, such as "[ 4/25] ".
func (w *stepWriter) counterPrefix(number int) string {
	total := strconv.Itoa(len(w.titles))
	return fmt.Sprintf("[%*d/%s] ", len(total), number, total)
}

func (w *stepWriter) indent() string {
	if w.isUnnumbered {
		return "  "
	}
	return strings.Repeat(" ", len(w.counterPrefix(0)))
}

// lineHead returns the part of a step's line before its action.
func (w *stepWriter) lineHead(number int, title stepTitle) string {
	if w.isUnnumbered {
		return ""
	}
	return fmt.Sprintf("%s%-*s  ", w.counterPrefix(number), w.nodeWidth, title.nodes)
}

// textBeforeStatus returns the part of a line before its status. For work outside any step it is only an indentation.
func (w *stepWriter) textBeforeStatus(number int, title stepTitle, status string) string {
	if number == 0 {
		return w.indent()
	}
	head := w.lineHead(number, title)
	available := layout.MaxWidth - utf8.RuneCountInString(head)
	if w.screen.Width > 0 {
		available = w.screen.Width - 1 - utf8.RuneCountInString(head+"  "+status)
	}
	available = max(available, min(utf8.RuneCountInString(title.action), minActionWidth), 1)
	return fmt.Sprintf("%s%-*s  ", head, min(w.actionWidth, available), clip(title.action, available))
}

// writePermanentLine writes a line for a step that, unlike a progress line, is never overwritten.
func (w *stepWriter) writePermanentLine(number int, status string, tone layout.Tone) {
	w.writePermanentLineWithTitle(number, w.title(number), status, tone)
}

// writePermanentLineWithTitle writes a line that is never overwritten, with the given title in place of the step's own.
func (w *stepWriter) writePermanentLineWithTitle(number int, title stepTitle, status string, tone layout.Tone) {
	status = plain(status)
	head := w.textBeforeStatus(number, title, status)
	if style, hasStyle := statusStyles[tone]; hasStyle {
		status = w.screen.paint(style, status)
	}
	w.screen.printf("%s%s\n", head, status)
	w.lastWrittenStepNumber = number
}

// writeDetail writes a wrapped paragraph, which is indented if any step's line has been written before.
func (w *stepWriter) writeDetail(text string) {
	indent := ""
	if w.lastWrittenStepNumber > 0 {
		indent = w.indent()
	}
	w.screen.paragraph(indent, text)
}

// drawProgress shows a running step on a terminal. If its action and status don't fit on one line, the status follows
// below. The last column stays free, because a line that wraps can't be redrawn.
func (w *stepWriter) drawProgress(number int, status string) {
	status = plain(status)
	title, width := w.title(number), w.screen.Width-1
	heading := w.lineHead(number, title) + title.action
	var lines []string
	switch {
	case width < 1, number > 0 && utf8.RuneCountInString(heading+"  "+status) <= width:
		lines = []string{w.textBeforeStatus(number, title, status) + status}
	case number > 0:
		lines = append([]string{heading}, w.statusLines(status, width)...)
	default:
		lines = w.statusLines(status, width)
	}
	if width >= 1 {
		lines = lists.Map(lines, func(line string) string { return clip(line, width) })
	}
	w.screen.LiveLines.draw(w.screen.Out, lines)
}

// statusLines wraps a status into at most maxStatusLines indented lines. The last one may be longer than width.
func (w *stepWriter) statusLines(status string, width int) []string {
	first, rest, _ := strings.Cut(status, " ")
	lines := []string{w.indent() + first}
	for word := range strings.FieldsSeq(rest) {
		last := len(lines) - 1
		if utf8.RuneCountInString(lines[last]+" "+word) > width && len(lines) < maxStatusLines {
			lines = append(lines, w.indent()+word)
		} else {
			lines[last] += " " + word
		}
	}
	return lines
}

// asSentence adds a full stop to a text that does not end with a command. It capitalizes only a few words, because
// any other first word may be the name of a node or a service.
func asSentence(text string) string {
	first, _, _ := strings.Cut(text, " ")
	if slices.Contains([]string{"a", "an", "it", "its", "no", "the"}, first) {
		text = words.Capital(text)
	}
	if commands := layout.RecommendedCommands(text); len(commands) > 0 && strings.HasSuffix(text, commands[len(commands)-1]) {
		return text
	}
	return words.Sentence(text)
}

// formatElapsed formats the time that a step or a run has taken, as in "3 s" or "4 min 12 s".
func formatElapsed(d time.Duration) string {
	minutes, seconds := int(d/time.Minute), int(d%time.Minute/time.Second)
	switch {
	case d < time.Second:
		return "<1 s"
	case minutes == 0:
		return fmt.Sprintf("%d s", seconds)
	case minutes >= 60:
		return fmt.Sprintf("%d h %d min", minutes/60, minutes%60)
	case seconds == 0:
		return fmt.Sprintf("%d min", minutes)
	}
	return fmt.Sprintf("%d min %d s", minutes, seconds)
}
