package cli

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"
)

var doubleDash = regexp.MustCompile(`(^|[\s"'\[(,])--([a-z])`)

// singleDash writes flags the way the help shows them.
func singleDash(text string) string { return doubleDash.ReplaceAllString(text, "$1-$2") }

// helpWidth is how wide a help is at most, but for examples and other lines that stand as they are.
const helpWidth = 80

// mainCommands are those that most days take, in the order in which people need them.
var mainCommands = []string{"init", "status", "ui", "plan", "apply", "backup", "explain"}

// helpText has what people look for first; the text comes after it, and what is longer is in the
// man page.
func helpText(cmd *cobra.Command) string {
	p := pageOf(cmd)
	var b strings.Builder
	fmt.Fprintf(&b, "%s.\n\nUsage: %s\n", p.Short, p.Usage)
	if p.Examples != "" {
		fmt.Fprintf(&b, "\nExamples:\n%s\n", p.Examples)
	}
	p.writeCommands(&b)
	writeFlags(&b, "Flags", p.Flags)
	writeFlags(&b, "Global flags", p.Before)
	for _, part := range paragraphs(p.Text) {
		b.WriteString("\n")
		if isLiteral(part) {
			b.WriteString(part + "\n")
			continue
		}
		for _, line := range wrapped(part, helpWidth) {
			b.WriteString(line + "\n")
		}
	}
	if p.More != "" {
		fmt.Fprintf(&b, "\nMore: requeen man %s | man -l -\n", strings.TrimPrefix(p.Path, "requeen "))
	}
	return b.String()
}

func (p *page) writeCommands(b *strings.Builder) {
	write := func(title string, main bool) {
		var list []*page
		for _, c := range p.Commands {
			if p.Path != "requeen" || slices.Contains(mainCommands, c.Name) == main {
				list = append(list, c)
			}
		}
		if main && p.Path == "requeen" {
			slices.SortFunc(list, func(a, b *page) int {
				return slices.Index(mainCommands, a.Name) - slices.Index(mainCommands, b.Name)
			})
		}
		if len(list) == 0 {
			return
		}
		fmt.Fprintf(b, "\n%s:\n", title)
		for _, c := range list {
			writeRow(b, c.Name, 14, c.Short)
		}
	}
	if p.Path != "requeen" {
		write("Commands", false)
		return
	}
	write("Main commands", true)
	write("Other commands", false)
}

// writeFlags writes a flag's meaning beside it, or below it where the flag is long.
func writeFlags(b *strings.Builder, title string, rows []flagRow) {
	if len(rows) == 0 {
		return
	}
	const most = 22
	width := 0
	for _, row := range rows {
		if n := utf8.RuneCountInString(row.left()); n <= most {
			width = max(width, n)
		}
	}
	fmt.Fprintf(b, "\n%s:\n", title)
	for _, row := range rows {
		writeRow(b, row.left(), width, row.Usage)
	}
}

// writeRow writes a word and its meaning, which is wrapped beside it.
func writeRow(b *strings.Builder, left string, width int, text string) {
	pad := strings.Repeat(" ", width+4)
	first := fmt.Sprintf("  %-*s  ", width, left)
	if utf8.RuneCountInString(left) > width {
		fmt.Fprintf(b, "  %s\n", left)
		first = pad
	}
	for i, line := range wrapped(text, helpWidth-len(pad)) {
		if i > 0 {
			first = pad
		}
		b.WriteString(first + line + "\n")
	}
}

// wrapped breaks a text at its blanks.
func wrapped(text string, width int) []string {
	var lines []string
	line := ""
	for _, word := range strings.Fields(text) {
		if line != "" && utf8.RuneCountInString(line)+1+utf8.RuneCountInString(word) > width {
			lines, line = append(lines, line), ""
		}
		line = strings.TrimPrefix(line+" "+word, " ")
	}
	return append(lines, line)
}
