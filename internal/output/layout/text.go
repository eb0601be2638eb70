package layout

import (
	"cmp"
	"math"
	"slices"
	"strings"
)

// MaxWidth is the width of text in a log and on a wide terminal.
const MaxWidth = 100

const (
	indentStep = "  "
	// minWrapWidth is the narrowest column in which text wraps. In a narrower column, the text continues on the next
	// line.
	minWrapWidth = 20
	// maxAlignedWidth is the width up to which a cell widens its column for the other rows.
	maxAlignedWidth = 40
	// maxColumnLines is how many lines a text may fill in its column. A longer one uses the whole width.
	maxColumnLines = 3
)

// bold is the ANSI code for bold text.
const bold = "1"

var toneStyles = map[Tone]string{Good: "32", Warning: "33", Danger: "31", Critical: "31", Muted: "2"}

// TextOptions describes the terminal for which text is rendered. The zero value is right for a log.
type TextOptions struct {
	Width int // 0 and anything above MaxWidth mean MaxWidth
	Color bool
	// IsUnwrapped turns off line wrapping, whatever Width is.
	IsUnwrapped bool
}

var logOptions = TextOptions{Width: MaxWidth}

// Text renders the document for a terminal or a log. Only a command, code or a single word can exceed the width.
func (d Document) Text(options TextOptions) string {
	options.Width = min(cmp.Or(options.Width, MaxWidth), MaxWidth)
	if options.IsUnwrapped {
		options.Width = math.MaxInt16
	}
	w := &textWriter{TextOptions: options}
	for i, b := range nonEmpty(d) {
		if i > 0 {
			w.line("")
		}
		w.blocks("", b)
	}
	return w.out.String()
}

type textWriter struct {
	TextOptions
	out strings.Builder
}

func (w *textWriter) line(text string) { w.out.WriteString(strings.TrimRight(text, " ") + "\n") }

func (w *textWriter) paint(style, text string) string {
	word := strings.TrimSpace(text)
	if !w.Color || style == "" || word == "" {
		return text
	}
	return strings.Replace(text, word, "\x1b["+style+"m"+word+"\x1b[0m", 1)
}

func (w *textWriter) blocks(indent string, blocks ...Block) {
	for _, block := range nonEmpty(blocks) {
		switch b := block.(type) {
		case Section:
			if b.Title == "" {
				w.blocks(indent, b.Blocks...)
				continue
			}
			w.flow(styled{text: indent}, styled{b.Title + ":", cmp.Or(toneStyles[b.Tone], bold)}, indent)
			w.blocks(indent+indentStep, b.Blocks...)
		case Paragraph:
			if b.Label == "" {
				w.flow(styled{text: indent}, styled{b.Text, toneStyles[b.Tone]}, indent)
				continue
			}
			w.flow(label(indent, b.Label, b.Tone), styled{text: b.Text}, indent+indentStep)
		case Code:
			for line := range strings.SplitSeq(strings.TrimRight(string(b), "\n"), "\n") {
				w.line(indent + indentStep + Plain(line))
			}
		case Table:
			w.out.WriteString(strings.Join(w.rows(indent, b), ""))
		case Diff:
			w.out.WriteString(strings.Join(w.changes(indent, b), ""))
		case Diagnostic:
			w.flow(label(indent, b.Label, b.Tone), styled{b.headline(), bold}, indent+indentStep)
			w.blocks(indent+indentStep, b.Body...)
		}
	}
}

type styled struct{ text, style string }

func label(indent, text string, tone Tone) styled {
	return styled{indent + Plain(text) + ": ", cmp.Or(toneStyles[tone], bold)}
}

// flow writes head, which must have no control characters, and then body, wrapped. Continuation lines start with
// indent.
func (w *textWriter) flow(head, body styled, indent string) {
	parts := segments(body.text)
	prefix := w.paint(head.style, head.text)
	room := w.Width - columns(head.text)
	startsWithProse := len(parts) > 0 && !parts[0].isCommand
	isFirstWordTooLong := startsWithProse && columns(wrap(parts[0].text, room, room)[0]) > room
	hasMoreRoomBelow := columns(head.text) > len(indent)
	startsBelow := !startsWithProse || isFirstWordTooLong && hasMoreRoomBelow
	if startsBelow {
		if strings.TrimSpace(head.text) != "" {
			w.line(prefix)
		}
		prefix, room = indent, w.Width-len(indent)
	}
	for _, part := range parts {
		if part.isCommand {
			w.line(indent + indentStep + part.text)
			continue
		}
		for _, line := range wrap(part.text, room, w.Width-len(indent)) {
			w.line(prefix + w.paint(body.style, line))
			prefix, room = indent, w.Width-len(indent)
		}
	}
}

// column writes head and then body, with the continuation lines aligned below the start of body. If that column is too
// narrow, or body has a command, they are only indented.
func (w *textWriter) column(head, body styled, indent string) {
	room := w.Width - columns(head.text)
	hasLongWord := slices.ContainsFunc(fields(body.text), func(word string) bool { return columns(word) > room })
	isTooNarrow := room < minWrapWidth || hasLongWord || columns(body.text) > maxColumnLines*room
	if hasCommand := len(Commands(body.text)) > 0; isTooNarrow || hasCommand {
		w.flow(head, body, indent+indentStep+indentStep)
		return
	}
	w.flow(head, body, pad("", columns(head.text)))
}

// widen returns the width of a column after adding a cell to it.
func widen(width int, cell string) int {
	if n := columns(Plain(cell)); n <= maxAlignedWidth {
		return max(width, n)
	}
	return max(width, 1)
}

// rows returns the text of the header, if there is one, and of each row.
func (o TextOptions) rows(indent string, t Table) (texts []string) {
	rows := t.Rows
	if t.Header != nil {
		rows = append([]Row{{Cells: t.Header}}, rows...)
	}
	widths := map[int]int{}
	for _, row := range rows {
		for i, cell := range row.Cells {
			widths[i] = widen(widths[i], cell)
		}
	}
	for n, row := range rows {
		w := &textWriter{TextOptions: o}
		style := toneStyles[row.Tone]
		if n == 0 && t.Header != nil {
			style = bold
		}
		head, rest := indent, row.Cells
		for i := 0; len(rest) > 1 && columns(head+Plain(rest[0])) <= w.Width; i, rest = i+1, rest[1:] {
			cell := Plain(rest[0])
			if columns(cell) > widths[i] { // the row continues below, so that its columns stay aligned
				w.line(w.paint(style, head+cell))
				head, cell = pad("", columns(head)), ""
			}
			if widths[i] > 0 {
				head += pad(cell, widths[i]) + "  "
			}
		}
		w.column(styled{head, style}, styled{Plain(strings.Join(rest, "  ")), style}, indent)
		w.blocks(indent+indentStep+indentStep, row.Details...)
		texts = append(texts, w.out.String())
	}
	return texts
}

// changes returns the rendered text of each change in a diff.
func (o TextOptions) changes(indent string, d Diff) (texts []string) {
	subjects := 0
	for _, c := range d {
		if c.Note != "" {
			subjects = widen(subjects, c.Subject)
		}
	}
	for _, c := range d {
		w := &textWriter{TextOptions: o}
		head, note := indent+string(c.Action)+" ", c.Note
		if subject := Plain(c.Subject); columns(head+subject) > w.Width {
			note = strings.TrimSuffix(subject+": "+note, ": ")
		} else if subject != "" {
			head += pad(subject, subjects) + "  "
		}
		w.column(styled{head, toneStyles[c.Action.tone()]}, styled{text: note}, indent)
		names := 0
		inner := indent + indentStep + indentStep
		for _, a := range c.Attributes {
			names = widen(names, a.Name)
		}
		for _, a := range c.Attributes {
			w.column(styled{text: inner + pad(Plain(a.Name), names) + " = "}, styled{text: Plain(a.value())}, inner)
		}
		texts = append(texts, w.out.String())
	}
	return texts
}
