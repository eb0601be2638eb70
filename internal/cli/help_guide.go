package cli

import (
	"fmt"
	"path"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/requeen/requeen/docs"
)

// spans is what the guides have within a line: code, bold words and links. No link of theirs has
// another of these in it.
var spans = regexp.MustCompile("`([^`]+)`" + `|\*\*([^*]+)\*\*|\[([^\]]+)\]\(([^)]+)\)`)

var (
	markdownComment  = regexp.MustCompile(`(?m)^<!--.*-->\n{1,2}`)
	markdownEmphasis = regexp.MustCompile(`(?m)^\*([^*\n]+)\*`)
	markdownItem     = regexp.MustCompile(`^(-|\d+\.) +`)
	cellEnd          = regexp.MustCompile(` *\| *`)
)

// linkedGuide is the guide to which a link leads: other links lead nowhere on a terminal.
func linkedGuide(target string) (docs.Guide, bool) {
	file, _, _ := strings.Cut(target, "#")
	return docs.GuideOf(strings.TrimSuffix(path.Base(file), ".md"))
}

// guideText is a guide's Markdown without what only its web page shows.
func guideText(g docs.Guide) string {
	return markdownEmphasis.ReplaceAllString(markdownComment.ReplaceAllString(g.Text, ""), "$1")
}

// guidePage is the name of a guide's man page.
func guidePage(g docs.Guide) string { return manName("requeen " + g.Name) }

// troffGuide is the man page of a guide.
func troffGuide(g docs.Guide, version string) string {
	var b strings.Builder
	troffTop(&b, guidePage(g), g.Short, version)
	b.WriteString(".SH DESCRIPTION\n")
	lines := strings.Split(strings.TrimSpace(guideText(g)), "\n")
	for i := 0; i < len(lines); {
		part := blockAt(lines[i:])
		i += len(part)
		first := part[0]
		switch {
		case first == "", strings.HasPrefix(first, "# "): // NAME says it
		case strings.HasPrefix(first, "## "):
			fmt.Fprintf(&b, ".SH %s\n", escape(strings.ToUpper(first[3:])))
		case strings.HasPrefix(first, "#"):
			fmt.Fprintf(&b, ".SS %s\n", escape(strings.TrimLeft(first, "# ")))
		case strings.HasPrefix(first, "```"):
			b.WriteString(".PP\n")
			troffLiteral(&b, strings.Join(part[1:len(part)-1], "\n"))
		case strings.HasPrefix(first, "|"):
			troffTable(&b, part)
		case markdownItem.MatchString(first):
			mark := markdownItem.FindString(first)
			fmt.Fprintf(&b, ".TP 4\n%s\n", strings.Replace(strings.TrimSpace(mark), "-", `\(bu`, 1))
			part[0] = first[len(mark):]
			troffWords(&b, part)
		default:
			b.WriteString(".PP\n")
			troffWords(&b, part)
		}
	}
	b.WriteString(".SH SEE ALSO\n.BR requeen (1)")
	for _, other := range docs.Guides {
		if other.Name != g.Name {
			fmt.Fprintf(&b, ",\n.BR %s (1)", escape(guidePage(other)))
		}
	}
	b.WriteString("\n")
	return b.String()
}

// blockAt are the lines of the block that begins with the first: a heading or an empty line, a fenced
// block, a table, an item of a list, or a paragraph.
func blockAt(lines []string) []string {
	first := lines[0]
	if first == "" || strings.HasPrefix(first, "#") {
		return lines[:1]
	}
	for i, line := range lines[1:] {
		if strings.HasPrefix(first, "```") {
			if line == "```" {
				return lines[:i+2]
			}
			continue
		}
		if line == "" || strings.HasPrefix(line, "```") || markdownItem.MatchString(line) || strings.HasPrefix(line, "|") != strings.HasPrefix(first, "|") {
			return lines[:i+1]
		}
	}
	return lines
}

// troffTable writes a row as its first cell, with the others below it. Where these are several, the
// heads of their columns tell them apart.
func troffTable(b *strings.Builder, rows []string) {
	heads := tableCells(rows[0])
	for _, row := range rows[2:] {
		b.WriteString(".TP\n")
		for i, cell := range tableCells(row) {
			if cell == "" {
				continue
			}
			if i > 1 {
				b.WriteString(".br\n")
			}
			if i > 0 && len(heads) > 2 {
				cell = "**" + heads[i] + ":** " + cell
			}
			troffWords(b, []string{cell})
		}
	}
}

// troffWords writes lines of text. Code stands in bold letters, as what one types does in all pages.
func troffWords(b *strings.Builder, lines []string) {
	text, at := strings.Join(lines, "\n"), 0
	var out strings.Builder
	for _, m := range spans.FindAllStringSubmatchIndex(text, -1) {
		group := func(n int) string {
			if m[2*n] < 0 {
				return ""
			}
			return text[m[2*n]:m[2*n+1]]
		}
		out.WriteString(escape(text[at:m[0]]))
		at = m[1]
		if bold := group(1) + group(2); bold != "" {
			out.WriteString(`\fB` + escape(bold) + `\fR`)
			continue
		}
		out.WriteString(escape(group(3)))
		if to, ok := linkedGuide(group(4)); ok {
			fmt.Fprintf(&out, ` (\fB%s\fR(1))`, escape(guidePage(to)))
		}
	}
	out.WriteString(escape(text[at:]))
	for line := range strings.SplitSeq(out.String(), "\n") {
		b.WriteString(guarded(strings.TrimSpace(line)) + "\n")
	}
}

// guideWidth is how wide a guide is on a terminal, but for what people type.
const guideWidth = 100

// unbroken stands for a blank at which no line is broken: a command is copied whole.
const unbroken = "\x00"

var markdownLink = regexp.MustCompile(`\[([^\]]+)\]\(([^)]+)\)`)

// readable is a guide for a terminal: its tables are as wide as the page, and what people type is set
// in. What a link to another guide says is followed by the command that shows it.
func readable(g docs.Guide) string {
	text := strings.ReplaceAll(guideText(g), "**", "")
	text = markdownLink.ReplaceAllStringFunc(text, func(found string) string {
		m := markdownLink.FindStringSubmatch(found)
		if to, ok := linkedGuide(m[2]); ok {
			return m[1] + " " + strings.ReplaceAll("(requeen explain "+to.Name+")", " ", unbroken)
		}
		return m[1]
	})
	var b strings.Builder
	lines := strings.Split(strings.TrimSpace(text), "\n")
	for i := 0; i < len(lines); {
		part := blockAt(lines[i:])
		i += len(part)
		first := part[0]
		switch {
		case first == "":
			b.WriteString("\n")
		case strings.HasPrefix(first, "#"):
			b.WriteString(strings.ToUpper(strings.TrimLeft(first, "# ")) + "\n")
		case strings.HasPrefix(first, "```"):
			for _, line := range part[1 : len(part)-1] {
				b.WriteString(strings.TrimRight("    "+line, " ") + "\n")
			}
		case strings.HasPrefix(first, "|"):
			writeTable(&b, part)
		default:
			mark := markdownItem.FindString(first)
			part[0] = first[len(mark):]
			for n, line := range wrapped(strings.Join(part, " "), guideWidth-len(mark)) {
				if n > 0 {
					mark = strings.Repeat(" ", len(mark))
				}
				b.WriteString(mark + line + "\n")
			}
		}
	}
	return strings.ReplaceAll(b.String(), unbroken, " ")
}

// tableCells are the cells of a row in Markdown, of which the last may be empty.
func tableCells(row string) []string {
	return cellEnd.Split(strings.TrimSpace(strings.TrimSuffix(strings.TrimPrefix(row, "|"), "|")), -1)
}

// between is how far the columns of a table are apart.
const between = 2

// column is a column of a table, with its cells wrapped for each width that was tried.
type column struct {
	cells   []string
	width   int
	least   int // its longest word
	wrapped map[int][][]string
}

// at are the lines of each cell in a column of this width.
func (c *column) at(width int) [][]string {
	if c.wrapped[width] == nil {
		for _, cell := range c.cells {
			c.wrapped[width] = append(c.wrapped[width], wrapped(cell, width))
		}
	}
	return c.wrapped[width]
}

// writeTable writes a table whose cells are wrapped, so that it is no wider than the page.
func writeTable(b *strings.Builder, markdown []string) {
	var columns []*column
	for _, head := range tableCells(markdown[0]) {
		columns = append(columns, &column{cells: []string{head}, wrapped: map[int][][]string{}})
	}
	for _, row := range markdown[2:] { // without the line below the heads
		for i, cell := range tableCells(row) {
			columns[i].cells = append(columns[i].cells, cell)
		}
	}
	narrow(columns, guideWidth)
	for n, height := range heights(columns) {
		for at := range height {
			line := ""
			for _, c := range columns {
				text := ""
				if cell := c.at(c.width)[n]; at < len(cell) {
					text = cell[at]
				}
				line += text + strings.Repeat(" ", max(0, c.width-utf8.RuneCountInString(text))+between)
			}
			b.WriteString(strings.TrimRight(line, " ") + "\n")
		}
		if n == 0 {
			var rules []string
			for _, c := range columns {
				rules = append(rules, strings.Repeat("-", c.width))
			}
			b.WriteString(strings.Join(rules, strings.Repeat(" ", between)) + "\n")
		}
	}
}

// heights are how many lines each row takes.
func heights(columns []*column) []int {
	rows := make([]int, len(columns[0].cells))
	for _, c := range columns {
		for n, cell := range c.at(c.width) {
			rows[n] = max(rows[n], len(cell))
		}
	}
	return rows
}

// narrow takes from the columns until the table is no wider than the page: each time from the one that
// costs the fewest lines, and from the widest of several. No word is broken.
func narrow(columns []*column, most int) {
	sum := between * (len(columns) - 1)
	for _, c := range columns {
		for _, cell := range c.cells {
			c.width = min(most, max(c.width, utf8.RuneCountInString(cell)))
			for _, word := range strings.Fields(cell) {
				c.least = max(c.least, utf8.RuneCountInString(word))
			}
		}
		sum += c.width
	}
	for ; sum > most; sum-- {
		var best *column
		fewest := 0
		for _, c := range columns {
			if c.width <= c.least {
				continue
			}
			c.width--
			lines := 0
			for _, height := range heights(columns) {
				lines += height
			}
			c.width++
			if best == nil || lines < fewest || lines == fewest && c.width > best.width {
				best, fewest = c, lines
			}
		}
		if best == nil {
			return
		}
		best.width--
	}
}
