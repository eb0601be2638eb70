package view

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"strings"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/output/layout"
)

// Screen is where words go and what the place can show.
type Screen struct {
	Out   io.Writer
	Color bool // ANSI colours
	Width int  // columns, 0 when not a terminal
	Live  bool // the last line may be written over
	// LiveLines is shared by all screens of a terminal. It may be nil.
	LiveLines *LiveLines
	// Compact shows warnings, and hazards that need no approval, in a line each.
	Compact bool
	// All lists every found source of a backup, and its object.
	All bool
	// Verbose adds the details: each step of a plan, raft terms and hashes.
	Verbose bool
	// Reasons is the command that tells the reason for each backup that a plan deletes or keeps, "" for none.
	Reasons string
	// IsBackupRun omits the warning that a plan is partial: the command is for one backup block.
	IsBackupRun bool
	// Traffic says how much of a recovery passes through this machine, "" for nothing.
	Traffic string
	// Next says how to run the plan that is shown, "" where that needs no hint.
	Next string
	// Interrupted are the runs that come before the plan that is shown.
	Interrupted []InterruptedRun
	// Invocation holds the flags that recommended commands repeat.
	Invocation cmdline.Invocation
	// Advisor checks the restores that Offer writes.
	Advisor cmdline.Advisor

	isUnwrapped bool
}

type style string

const (
	bold   style = "1"
	dim    style = "2"
	red    style = "31"
	green  style = "32"
	yellow style = "33"
)

func (s Screen) paint(st style, text string) string {
	if !s.Color || text == "" {
		return text
	}
	return "\x1b[" + string(st) + "m" + text + "\x1b[0m"
}

// printf writes text, whatever it holds: what would move the cursor or hide a part of
// it is written as its code.
func (s Screen) printf(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	defer s.LiveLines.suspend()()
	if !s.Color {
		fmt.Fprint(s.Out, lines(text))
		return
	}
	for at := 0; at < len(text); {
		next := painted.FindStringIndex(text[at:])
		if next == nil {
			next = []int{len(text) - at, len(text) - at}
		}
		fmt.Fprint(s.Out, lines(text[at:at+next[0]]), text[at+next[0]:at+next[1]])
		at += next[1]
	}
}

// painted is what paint writes around a text.
var painted = regexp.MustCompile(`\x1b\[(0|1|2|31|32|33|36)m`)

// Offer writes purpose and the command of a restore, which is never wrapped. If the restore is refused, it writes why.
func (s Screen) Offer(purpose string, r cmdline.Restore) {
	if refusal := s.Advisor.Refusal(r); refusal != "" {
		s.Prose(purpose + refusal)
		return
	}
	s.printf("%s%s\n", purpose, plain(r.Command(s.Invocation)))
}

// columns is the width at which text wraps.
func (s Screen) columns() int { return min(cmp.Or(s.Width, layout.MaxWidth), layout.MaxWidth) }

func (s Screen) indented(indent string, blocks ...layout.Block) {
	options := layout.TextOptions{
		Width: s.columns() - len(indent), Color: s.Color, IsUnwrapped: s.isUnwrapped, Invocation: s.Invocation,
	}
	for line := range strings.Lines(layout.Document(blocks).Text(options)) {
		s.printf("%s%s", indent, line)
	}
}

func sentence(format string, args ...any) layout.Paragraph {
	return layout.Paragraph{Text: fmt.Sprintf(format, args...)}
}

// Prose writes wrapped text. Its lines keep their indentation.
func (s Screen) Prose(text string) { s.paragraph("", strings.TrimSuffix(text, "\n")) }

// paragraph is Prose with a further indentation.
func (s Screen) paragraph(indent, text string) {
	for line := range strings.SplitSeq(text, "\n") {
		if line == "" {
			s.printf("\n")
		}
		rest := strings.TrimLeft(line, " ")
		s.indented(indent+strings.TrimSuffix(line, rest), layout.Paragraph{Text: rest})
	}
}

// labelled writes "label: text".
func (s Screen) labelled(indent, label, text string) {
	s.indented(indent, layout.Paragraph{Label: label, Text: text})
}

// table writes rows with aligned columns. header may be nil.
func (s Screen) table(indent string, header []string, rows [][]string) {
	s.isUnwrapped = s.Verbose // its additional columns leave no room to wrap in
	s.indented(indent, tableOf(header, rows))
}

func tableOf(header []string, rows [][]string) layout.Table {
	row := func(cells []string) layout.Row { return layout.Row{Cells: cells} }
	return layout.Table{Header: header, Rows: lists.Map(rows, row)}
}
