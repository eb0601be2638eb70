package layout

import (
	"cmp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
)

// maxParagraphBytes is the size in bytes at which a paragraph is truncated.
const maxParagraphBytes = 6000

// Markdown renders the document in at most limit bytes, and reports whether anything was left out or shortened. It
// prefers to keep critical blocks, and then warnings and changes.
func (d Document) Markdown(limit int) (text string, isCut bool) {
	w, root := &markdownWriter{}, &markdownFragment{}
	w.addBlocks(root, Normal, d)
	slices.SortStableFunc(w.leaves, func(a, b *markdownFragment) int { return b.priority - a.priority })
	for _, leaf := range w.leaves {
		size := 0
		for f := leaf; f != nil && !f.isKept; f = f.parent {
			size += len(f.opening) + len(f.closing)
		}
		if size > limit {
			w.isTruncated = true
			continue
		}
		limit -= size
		for f := leaf; f != nil; f = f.parent {
			f.isKept = true
		}
	}
	return root.text(), w.isTruncated
}

// MarkdownInlineCode returns a name as inline code.
func MarkdownInlineCode(name string) string { return code(name) }

// markdownFragment is a node in the tree of a Markdown document: markup that opens and closes around its children. It is
// written only if one of its leaves is kept.
type markdownFragment struct {
	opening, closing string
	parent           *markdownFragment
	children         []*markdownFragment
	priority         int
	isKept           bool
}

func (f *markdownFragment) add(opening, closing string) *markdownFragment {
	child := &markdownFragment{opening: opening, closing: closing, parent: f}
	f.children = append(f.children, child)
	return child
}

// addCodeBlock adds a code block whose fence is long enough that none of the texts can close it.
func (f *markdownFragment) addCodeBlock(language string, texts ...string) *markdownFragment {
	fence := "```"
	for all := strings.Join(texts, "\n"); strings.Contains(all, fence); {
		fence += "`"
	}
	return f.add(fence+language+"\n", fence+"\n\n")
}

func (f *markdownFragment) text() string {
	if !f.isKept {
		return ""
	}
	return f.opening + strings.Join(lists.Map(f.children, (*markdownFragment).text), "") + f.closing
}

var tonePriorities = map[Tone]int{Warning: 1, Danger: 1, Critical: 2}

type markdownWriter struct {
	leaves      []*markdownFragment
	isTruncated bool
}

func (w *markdownWriter) escapeProse(text string) string {
	text, isCut := prose(text, maxParagraphBytes)
	w.isTruncated = w.isTruncated || isCut
	return text
}

func (w *markdownWriter) addLeaf(parent *markdownFragment, tone Tone, text string) *markdownFragment {
	f := parent.add(text, "")
	f.priority = tonePriorities[tone]
	w.leaves = append(w.leaves, f)
	return f
}

// addBlocks adds blocks to a fragment. tone is the tone of the enclosing block.
func (w *markdownWriter) addBlocks(parent *markdownFragment, tone Tone, blocks []Block) {
	for _, block := range nonEmptyBlocks(blocks) {
		switch b := block.(type) {
		case Section:
			inner := parent
			if b.IsCollapsed {
				inner = parent.add("<details>\n<summary>"+entities(Plain(b.Title))+"</summary>\n\n", "</details>\n\n")
			} else if b.Title != "" {
				inner = parent.add("### "+w.escapeProse(b.Title)+"\n\n", "")
			}
			w.addBlocks(inner, cmp.Or(b.Tone, tone), b.Blocks)
		case Paragraph:
			w.addParagraph(parent, cmp.Or(b.Tone, tone), b)
		case Code:
			text := plainLines(strings.TrimRight(string(b), "\n")) + "\n"
			w.addLeaf(parent.addCodeBlock("", text), tone, text)
		case Table:
			rows := logTextOptions.renderRows("", b)
			header := len(rows) - len(b.Rows)
			fence := parent.addCodeBlock("text", rows...).add(strings.Join(rows[:header], ""), "")
			for i, row := range b.Rows {
				w.addLeaf(fence, cmp.Or(row.Tone, tone), rows[header+i])
			}
		case Diff:
			changes := logTextOptions.renderChanges("", b)
			fence := parent.addCodeBlock("diff", changes...)
			for _, text := range changes {
				w.addLeaf(fence, cmp.Or(tone, Warning), text)
			}
		case Diagnostic:
			headline := "#### " + w.escapeProse(b.Label+": "+b.Summary)
			if b.Code != "" {
				headline += " " + code(b.Code)
			}
			w.addBlocks(w.addLeaf(parent, b.Tone, headline+"\n\n"), b.Tone, b.Body)
		case Figure:
			w.addLeaf(parent.addCodeBlock("mermaid", b.Mermaid), tone, b.Mermaid)
		}
	}
}

// addParagraph adds a paragraph to a fragment. A critical paragraph becomes a GitHub alert.
func (w *markdownWriter) addParagraph(parent *markdownFragment, tone Tone, p Paragraph) {
	for i, s := range p.segments() {
		if s.isCommand {
			w.addBlocks(parent, tone, []Block{Code(s.text)})
			continue
		}
		text := w.escapeProse(s.text)
		if i == 0 && p.Label != "" {
			text = "**" + w.escapeProse(p.Label) + ":** " + text
		}
		if p.Tone == Critical {
			text = "> [!CAUTION]\n> " + text
		}
		parent = w.addLeaf(parent, tone, text+"\n\n") // so no command is kept without its explanation
	}
}
