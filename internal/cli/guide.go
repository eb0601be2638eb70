package cli

import (
	"fmt"
	"regexp"
	"strings"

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
	return docs.GuideOf(strings.TrimSuffix(target, ".md"))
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
