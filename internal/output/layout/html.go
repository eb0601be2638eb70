package layout

import (
	"crypto/sha256"
	_ "embed"
	"encoding/base64"
	"html"
	"strconv"
	"strings"
)

//go:embed page.css
var pageCSS string

var cssClassByTone = map[Tone]string{Good: "good", Warning: "warning", Danger: "danger", Critical: "danger", Muted: "muted"}

// HTML renders the document as one page that loads nothing and runs no script.
func (d Document) HTML(title string) string {
	w := &htmlWriter{}
	sum := sha256.Sum256([]byte(pageCSS))
	w.writeMarkup(`<!DOCTYPE html>
<html lang="en">
<head>
<meta charset="utf-8" />
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'sha256-{}'; base-uri 'none'; form-action 'none'" />
<meta name="viewport" content="width=device-width, initial-scale=1" />
<meta name="referrer" content="no-referrer" />
<title>{}</title>
<style>`, base64.StdEncoding.EncodeToString(sum[:]), title)
	w.writeMarkup(pageCSS)
	w.writeMarkup("</style>\n</head>\n<body>\n<main>\n<h1>{}</h1>\n", title)
	w.writeBlocks(d, "</main>\n</body>\n</html>\n")
	return w.String()
}

// htmlWriter builds an HTML page. It replaces html/template, which would make the linker keep every method of the
// program: a quarter of the binary's size.
type htmlWriter struct{ strings.Builder }

// writeMarkup writes markup, and replaces each {} in it with the next of texts, escaped.
func (w *htmlWriter) writeMarkup(markup string, texts ...string) {
	for _, text := range texts {
		before, after, _ := strings.Cut(markup, "{}")
		w.WriteString(before + html.EscapeString(plainLines(text)))
		markup = after
	}
	w.WriteString(markup)
}

// writeBlocks writes blocks, and then the closing tags.
func (w *htmlWriter) writeBlocks(blocks []Block, closing string) {
	for _, block := range nonEmptyBlocks(blocks) {
		switch b := block.(type) {
		case Section:
			w.writeSection(b)
		case Paragraph:
			w.writeParagraph(b)
		case Code:
			w.writeMarkup(`<pre class="code">{}</pre>`+"\n", string(b))
		case Table:
			w.writeTable(b)
		case Diff:
			w.writeMarkup("<pre>")
			for i, text := range logTextOptions.renderChanges("", b) {
				w.writeMarkup(`<span class="{}">{}</span>`, cssClassByTone[b[i].Action.tone()], text)
			}
			w.writeMarkup("</pre>\n")
		case Diagnostic:
			w.writeMarkup(`<div class="note {}"><p><strong>{}: {}</strong></p>`+"\n", cssClassByTone[b.Tone], b.Label,
				b.headline())
			w.writeBlocks(b.Body, "</div>\n")
		case Figure:
			w.writeMarkup("<figure><figcaption>{}</figcaption>", b.Caption)
			w.writeMarkup(b.SVG + "</figure>\n")
		}
	}
	w.writeMarkup(closing)
}

func (w *htmlWriter) writeSection(s Section) {
	switch {
	case s.IsCollapsed:
		w.writeMarkup("<details><summary>{}</summary>\n", s.Title)
		w.writeBlocks(s.Blocks, "</details>\n")
	case s.Title != "":
		w.writeMarkup(`<section><h2 class="{}">{}</h2>`+"\n", cssClassByTone[s.Tone], s.Title)
		w.writeBlocks(s.Blocks, "</section>\n")
	default:
		w.writeBlocks(s.Blocks, "")
	}
}

func (w *htmlWriter) writeParagraph(p Paragraph) {
	for i, s := range p.segments() {
		switch {
		case s.isCommand:
			w.writeBlocks([]Block{Code(s.text)}, "")
		case i == 0 && p.Label != "":
			w.writeMarkup(`<p><strong class="{}">{}:</strong> {}</p>`+"\n", cssClassByTone[p.Tone], p.Label, s.text)
		default:
			w.writeMarkup(`<p class="{}">{}</p>`+"\n", cssClassByTone[p.Tone], s.text)
		}
	}
}

func (w *htmlWriter) writeTable(t Table) {
	writeRow := func(cellMarkup string, row Row) {
		w.writeMarkup(`<tr class="{}">`, cssClassByTone[row.Tone])
		for _, cell := range row.Cells {
			w.writeMarkup(cellMarkup, cell)
		}
		w.writeMarkup("</tr>\n")
	}
	w.writeMarkup(`<div class="scroll" tabindex="0"><table>` + "\n")
	if t.Header != nil {
		writeRow(`<th scope="col">{}</th>`, Row{Cells: t.Header})
	}
	for _, row := range t.Rows {
		writeRow("<td>{}</td>", row)
		if len(nonEmptyBlocks(row.Details)) > 0 {
			w.writeMarkup(`<tr><td class="details" colspan="{}">`, strconv.Itoa(len(row.Cells)))
			w.writeBlocks(row.Details, "</td></tr>\n")
		}
	}
	w.writeMarkup("</table></div>\n")
}
