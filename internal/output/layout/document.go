// Package layout is the model of what a command shows: sections, tables, diffs and diagnostics. It renders that model
// as text, Markdown and HTML.
//
// Every string in the model may come from outside, such as a label or an engine's error. No renderer lets it become
// markup or a control sequence.
package layout

// Document is a list of blocks with an empty line between them. Empty blocks are skipped.
type Document []Block

// Block is a part of a document. Only this package has implementations.
type Block interface {
	isEmpty() bool
}

// Tone is the emphasis of a text. It never carries meaning alone, since a log has no colours.
type Tone int

// The tones.
const (
	Normal Tone = iota
	Good
	Warning
	Danger
	Critical // a loss or an approval; it is the last to be cut from a long comment
	Muted
)

// Section is blocks without empty lines between them. With a title they are indented below "Title:".
type Section struct {
	Title  string
	Tone   Tone
	Blocks []Block
	// IsFolded makes Markdown and HTML show the blocks after a click.
	IsFolded bool
}

// Paragraph is wrapped text, after "Label: " if it has a label. A newline starts a new line. A command that the text
// offers, or a line that starts with "$ ", stands unbroken on its own line.
type Paragraph struct {
	Label string
	Text  string
	Tone  Tone // of the label, or of the text if there is no label
}

// Code is a command or a piece of configuration. It is indented and never wrapped.
type Code string

// Table is rows with aligned columns. The last column wraps. Columns without any text are dropped.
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

// Action is the symbol in front of a change.
type Action string

// The actions.
const (
	Add    Action = "+"
	Remove Action = "-"
	Update Action = "~"
	Alert  Action = "!"
)

// Diff is a list of changes.
type Diff []Change

// Change is `~ subject  note`, with its attributes below it.
type Change struct {
	Action     Action
	Subject    string
	Note       string
	Attributes []Attribute
}

// Attribute is `name = old -> new`, or `name = new` if Old is empty.
type Attribute struct{ Name, Old, New string }

// Diagnostic is "Label: summary [code]", with its body indented below.
type Diagnostic struct {
	Label   string // Error, Warning, Problem
	Tone    Tone
	Summary string
	Code    string
	Body    []Block
}

// Figure is a picture, which text omits. It is the only block with markup: the caller must have escaped its texts.
type Figure struct {
	Caption string // is escaped like any other text
	SVG     string // for HTML
	Mermaid string // for Markdown
}

// Lines returns a section without a title.
func Lines(blocks ...Block) Section { return Section{Blocks: blocks} }

func (s Section) isEmpty() bool    { return len(nonEmpty(s.Blocks)) == 0 }
func (p Paragraph) isEmpty() bool  { return p.Text == "" }
func (f Figure) isEmpty() bool     { return f.SVG+f.Mermaid == "" }
func (c Code) isEmpty() bool       { return c == "" }
func (t Table) isEmpty() bool      { return len(t.Rows) == 0 }
func (d Diff) isEmpty() bool       { return len(d) == 0 }
func (d Diagnostic) isEmpty() bool { return d.Summary == "" }

func nonEmpty(blocks []Block) (shown []Block) {
	for _, b := range blocks {
		if b != nil && !b.isEmpty() {
			shown = append(shown, b)
		}
	}
	return shown
}

func (a Action) tone() Tone {
	return map[Action]Tone{Add: Good, Remove: Danger, Update: Warning, Alert: Danger}[a]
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
