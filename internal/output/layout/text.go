package layout

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/cmdline"
)

// MaxWidth is the width of text in a log and on a wide terminal.
const MaxWidth = 100

const (
	indentStep = "  "
	// minWrapWidth is the narrowest column in which text wraps. In a narrower column, the text continues on the next
	// line.
	minWrapWidth = 20
	// maxAlignedCellWidth is the width up to which a cell widens its column for the other rows.
	maxAlignedCellWidth = 40
	// maxColumnLines is how many lines a text may fill in its column. A longer one uses the whole width.
	maxColumnLines = 3
)

// ansiBold is the ANSI code for bold text.
const ansiBold = "1"

var ansiCodeByTone = map[Tone]string{Good: "32", Warning: "33", Danger: "31", Critical: "31", Muted: "2"}

// TextOptions describes the terminal for which text is rendered. The zero value is right for a log.
type TextOptions struct {
	Width int // 0 and anything above MaxWidth mean MaxWidth
	Color bool
	// IsUnwrapped turns off line wrapping, whatever Width is.
	IsUnwrapped bool
	// Invocation holds the flags that are added to each recommended requeen command.
	Invocation cmdline.Invocation
}

var logTextOptions = TextOptions{Width: MaxWidth}

// Text renders the document for a terminal or a log. Only a command, code or a single word can exceed the width.
func (d Document) Text(options TextOptions) string {
	options.Width = min(cmp.Or(options.Width, MaxWidth), MaxWidth)
	if options.IsUnwrapped {
		options.Width = math.MaxInt16
	}
	w := &textWriter{TextOptions: options}
	for i, b := range nonEmptyBlocks(d) {
		if i > 0 {
			w.writeLine("")
		}
		w.writeBlocks("", b)
	}
	return w.out.String()
}

type textWriter struct {
	TextOptions
	out strings.Builder
}

func (w *textWriter) writeLine(text string) { w.out.WriteString(strings.TrimRight(text, " ") + "\n") }

func (w *textWriter) applyStyle(style, text string) string {
	word := strings.TrimSpace(text)
	if !w.Color || style == "" || word == "" {
		return text
	}
	return strings.Replace(text, word, "\x1b["+style+"m"+word+"\x1b[0m", 1)
}

func (w *textWriter) writeBlocks(indent string, blocks ...Block) {
	for _, block := range nonEmptyBlocks(blocks) {
		switch b := block.(type) {
		case Section:
			if b.Title == "" {
				w.writeBlocks(indent, b.Blocks...)
				continue
			}
			w.writeWrapped(styledText{text: indent}, styledText{b.Title + ":", cmp.Or(ansiCodeByTone[b.Tone], ansiBold)}, indent)
			w.writeBlocks(indent+indentStep, b.Blocks...)
		case Paragraph:
			if b.Label == "" {
				w.writeWrapped(styledText{text: indent}, styledText{b.Text, ansiCodeByTone[b.Tone]}, indent)
				continue
			}
			w.writeWrapped(styledLabel(indent, b.Label, b.Tone), styledText{text: b.Text}, indent+indentStep)
		case Code:
			for line := range strings.SplitSeq(strings.TrimRight(string(b), "\n"), "\n") {
				w.writeLine(indent + indentStep + Plain(line))
			}
		case Table:
			w.out.WriteString(strings.Join(w.renderRows(indent, b), ""))
		case Diff:
			w.out.WriteString(strings.Join(w.renderChanges(indent, b), ""))
		case Diagnostic:
			w.writeWrapped(styledLabel(indent, b.Label, b.Tone), styledText{b.headline(), ansiBold}, indent+indentStep)
			w.writeBlocks(indent+indentStep, b.Body...)
		}
	}
}

type styledText struct{ text, style string }

func styledLabel(indent, text string, tone Tone) styledText {
	return styledText{indent + Plain(text) + ": ", cmp.Or(ansiCodeByTone[tone], ansiBold)}
}

// writeWrapped writes head, which must have no control characters, and then body, wrapped. Continuation lines start with
// indent.
func (w *textWriter) writeWrapped(head, body styledText, indent string) {
	parts := splitProseAndCommands(body.text)
	prefix := w.applyStyle(head.style, head.text)
	available := w.Width - textWidth(head.text)
	startsWithProse := len(parts) > 0 && !parts[0].isCommand
	isFirstWordTooLong := startsWithProse && textWidth(wrap(parts[0].text, available, available)[0]) > available
	hasMoreRoomBelow := textWidth(head.text) > len(indent)
	startsBelow := !startsWithProse || isFirstWordTooLong && hasMoreRoomBelow
	if startsBelow {
		if strings.TrimSpace(head.text) != "" {
			w.writeLine(prefix)
		}
		prefix, available = indent, w.Width-len(indent)
	}
	for _, part := range parts {
		if part.isCommand {
			w.writeLine(indent + indentStep + Plain(w.Invocation.WithGlobalFlags(part.text)))
			continue
		}
		for _, line := range wrap(part.text, available, w.Width-len(indent)) {
			w.writeLine(prefix + w.applyStyle(body.style, line))
			prefix, available = indent, w.Width-len(indent)
		}
	}
}

// writeInColumn writes head and then body, with the continuation lines aligned below the start of body. If that column
// is too narrow, or body has a command, they are only indented.
func (w *textWriter) writeInColumn(head, body styledText, indent string) {
	available := w.Width - textWidth(head.text)
	hasLongWord := slices.ContainsFunc(unbreakableParts(body.text), func(word string) bool {
		return textWidth(word) > available
	})
	isTooNarrow := available < minWrapWidth || hasLongWord || textWidth(body.text) > maxColumnLines*available
	if hasCommand := len(RecommendedCommands(body.text)) > 0; isTooNarrow || hasCommand {
		w.writeWrapped(head, body, indent+indentStep+indentStep)
		return
	}
	w.writeWrapped(head, body, padRight("", textWidth(head.text)))
}

// columnWidthWith returns the width of a column after adding a cell to it.
func columnWidthWith(width int, cell string) int {
	if n := textWidth(Plain(cell)); n <= maxAlignedCellWidth {
		return max(width, n)
	}
	return max(width, 1)
}

// renderRows returns the text of the header, if there is one, and of each row.
func (o TextOptions) renderRows(indent string, t Table) (texts []string) {
	rows := t.Rows
	if t.Header != nil {
		rows = append([]Row{{Cells: t.Header}}, rows...)
	}
	widths := map[int]int{}
	for _, row := range rows {
		for i, cell := range row.Cells {
			widths[i] = columnWidthWith(widths[i], cell)
		}
	}
	for n, row := range rows {
		w := &textWriter{TextOptions: o}
		style := ansiCodeByTone[row.Tone]
		if n == 0 && t.Header != nil {
			style = ansiBold
		}
		head, rest := indent, row.Cells
		for i := 0; len(rest) > 1 && textWidth(head+Plain(rest[0])) <= w.Width; i, rest = i+1, rest[1:] {
			cell := Plain(rest[0])
			if textWidth(cell) > widths[i] { // the row continues below, so that its columns stay aligned
				w.writeLine(w.applyStyle(style, head+cell))
				head, cell = padRight("", textWidth(head)), ""
			}
			if widths[i] > 0 {
				head += padRight(cell, widths[i]) + "  "
			}
		}
		w.writeInColumn(styledText{head, style}, styledText{Plain(strings.Join(rest, "  ")), style}, indent)
		w.writeBlocks(indent+indentStep+indentStep, row.Details...)
		texts = append(texts, w.out.String())
	}
	return texts
}

// renderChanges returns the rendered text of each change in a diff.
func (o TextOptions) renderChanges(indent string, d Diff) (texts []string) {
	subjects := 0
	for _, c := range d {
		if c.Note != "" {
			subjects = columnWidthWith(subjects, c.Subject)
		}
	}
	for _, c := range d {
		w := &textWriter{TextOptions: o}
		head, note := indent+string(c.Action)+" ", c.Note
		if subject := Plain(c.Subject); textWidth(head+subject) > w.Width {
			note = strings.TrimSuffix(subject+": "+note, ": ")
		} else if subject != "" {
			head += padRight(subject, subjects) + "  "
		}
		w.writeInColumn(styledText{head, ansiCodeByTone[c.Action.tone()]}, styledText{text: note}, indent)
		names := 0
		inner := indent + indentStep + indentStep
		for _, a := range c.Attributes {
			names = columnWidthWith(names, a.Name)
		}
		for _, a := range c.Attributes {
			w.writeInColumn(styledText{text: inner + padRight(Plain(a.Name), names) + " = "},
				styledText{text: Plain(a.value())}, inner)
		}
		texts = append(texts, w.out.String())
	}
	return texts
}
