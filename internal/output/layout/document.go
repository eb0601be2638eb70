// Package layout is the model of what a command shows: sections, tables, diffs and diagnostics. It renders that model
// as text, Markdown and HTML.
//
// Every string in the model may come from outside, such as a label or an engine's error. No renderer lets it become
// markup or a control sequence.
package layout

// Document is a list of blocks, which are rendered with an empty line between them. Empty blocks are skipped.
type Document []Block

// Block is a part of a document, such as a paragraph or a table. Only this package implements it.
type Block interface {
	isEmpty() bool
}

// Tone is the emphasis of a text, which is rendered as a colour. It never carries meaning alone, since a log has no
// colours.
type Tone int

// These are the tones.
const (
	Normal Tone = iota
	Good
	Warning
	Danger
	Critical // a loss or an approval; it is the last to be dropped from a pull request's comment
	Muted
)

// Section groups blocks without empty lines between them. If it has a title, they are indented below "Title:".
type Section struct {
	Title  string
	Tone   Tone
	Blocks []Block
	// IsCollapsed makes Markdown and HTML hide the blocks until the reader clicks the title.
	IsCollapsed bool
}

// Paragraph is wrapped text, preceded by "Label: " if it has a label. A newline starts a new line. A command that the
// text recommends, or a line that starts with "$ ", is printed unbroken on a line of its own.
type Paragraph struct {
	Label string
	Text  string
	Tone  Tone // applies to the label, or to the text if there is no label
}

// Code is a command or a piece of configuration. It is indented and never wrapped.
type Code string

// Table is a list of rows with aligned columns. The last column wraps. Columns without any text are dropped.
type Table struct {
	Header []string // optional
	Rows   []Row
}

// Row is a line of a table.
type Row struct {
	Cells   []string
	Tone    Tone
	Details []Block // indented below the row
}

// DiffSymbol is the symbol in front of a change in a diff.
type DiffSymbol string

// These are the actions.
const (
	Add    DiffSymbol = "+"
	Remove DiffSymbol = "-"
	Update DiffSymbol = "~"
	Alert  DiffSymbol = "!"
)

// Diff is a list of changes.
type Diff []Change

// Change is one entry of a diff. It is rendered as `~ subject note`, with its attributes below.
type Change struct {
	Action     DiffSymbol
	Subject    string
	Note       string
	Attributes []Attribute
}

// Attribute is a changed setting in a diff. It is rendered as `name = old -> new`, or as `name = new` if Old is empty.
type Attribute struct{ Name, Old, New string }

// Diagnostic is an error or a warning. It is rendered as "Label: summary [code]", with its body indented below.
type Diagnostic struct {
	Label   string // such as Error, Warning or Problem
	Tone    Tone
	Summary string
	Code    string
	Body    []Block
}

// Figure is a picture, which the text renderer omits. It is the only block that contains markup, so the caller must
// escape the texts in that markup.
type Figure struct {
	Caption string // plain text, which the renderer escapes
	SVG     string // for HTML
	Mermaid string // for Markdown
}

// UntitledSection groups blocks into a section without a title, so that no empty lines separate them.
func UntitledSection(blocks ...Block) Section { return Section{Blocks: blocks} }

func (s Section) isEmpty() bool    { return len(nonEmptyBlocks(s.Blocks)) == 0 }
func (p Paragraph) isEmpty() bool  { return p.Text == "" }
func (f Figure) isEmpty() bool     { return f.SVG+f.Mermaid == "" }
func (c Code) isEmpty() bool       { return c == "" }
func (t Table) isEmpty() bool      { return len(t.Rows) == 0 }
func (d Diff) isEmpty() bool       { return len(d) == 0 }
func (d Diagnostic) isEmpty() bool { return d.Summary == "" }

func nonEmptyBlocks(blocks []Block) (shown []Block) {
	for _, b := range blocks {
		if b != nil && !b.isEmpty() {
			shown = append(shown, b)
		}
	}
	return shown
}

func (a DiffSymbol) tone() Tone {
	return map[DiffSymbol]Tone{Add: Good, Remove: Danger, Update: Warning, Alert: Danger}[a]
}

func (a Attribute) value() string {
	if a.Old == "" {
		return a.New
	}
	return a.Old + " -> " + a.New
}

func (d Diagnostic) headline() string {
	if d.Code == "" {
		return d.Summary
	}
	return d.Summary + " [" + d.Code + "]"
}
