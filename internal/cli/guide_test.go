package cli

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/requeen/requeen/docs"
)

// TestTroffGuide: every form that the guides' Markdown has comes out as a man page has it.
func TestTroffGuide(t *testing.T) {
	text := `# Title

Words with ` + "`-code`" + `, **weight**, a [link](json.md) and
[a guide](../how-to/recovery.md).
.rq.hcl files.

<!-- run: by a test -->
` + "```sh\nls -l\n\n.  x\n```" + `

## A part

| you see | do this |
|---|---|
| ` + "`a`" + ` | b |

| what | why | how |
|---|---|---|
| a | b | c |

- one
  goes on
- two

1. first
`
	want := `.TH REQUEEN\-TEST 1 "" "requeen 1.0" "requeen manual"
.SH NAME
requeen\-test \- what it is
.SH DESCRIPTION
.PP
Words with \fB\-code\fR, \fBweight\fR, a link and
a guide (\fBrequeen\-recovery\fR(1)).
\&.rq.hcl files.
.PP
.RS 4
.nf
ls \-l
\&
\&.  x
.fi
.RE
.SH A PART
.TP
\fBa\fR
b
.TP
a
\fBwhy:\fR b
.br
\fBhow:\fR c
.TP 4
\(bu
one
goes on
.TP 4
\(bu
two
.TP 4
1.
first
.SH SEE ALSO
.BR requeen (1),
.BR requeen\-recovery (1),
.BR requeen\-new\-hosts (1),
.BR requeen\-break\-in (1),
.BR requeen\-bring\-back (1),
.BR requeen\-restore\-data (1),
.BR requeen\-roll\-back (1),
.BR requeen\-panels (1),
.BR requeen\-one\-file (1),
.BR requeen\-maintenance (1),
.BR requeen\-move (1),
.BR requeen\-staging (1),
.BR requeen\-import (1),
.BR requeen\-restore\-by\-hand (1),
.BR requeen\-protect\-bucket (1),
.BR requeen\-latest (1),
.BR requeen\-restores (1),
.BR requeen\-codes (1),
.BR requeen\-language (1)
`
	if have := troffGuide(docs.Guide{Name: "test", Short: "What it is", Text: text}, "1.0"); have != want {
		t.Errorf("have\n%s\nwant\n%s", have, want)
	}
}

// TestGuidesOnATerminal: no guide is wider than the page but for what people type and for words that
// are long.
func TestGuidesOnATerminal(t *testing.T) {
	for _, g := range docs.Guides {
		text := readable(g)
		if strings.Contains(text, "\n|") || strings.Contains(text, "```") || strings.Contains(text, "<!--") || strings.Contains(text, unbroken) {
			t.Errorf("%s has Markdown in it", g.Name)
		}
		for line := range strings.Lines(text) {
			if n := utf8.RuneCountInString(strings.TrimSpace(line)); n > guideWidth && !strings.HasPrefix(line, "    ") && g.Name != "language" {
				t.Errorf("%s: a line has %d columns: %s", g.Name, n, line)
			}
		}
	}
}

// TestReadableTable: a table is as wide as the page at most, and takes from the column that can spare it.
func TestReadableTable(t *testing.T) {
	long := strings.TrimSpace(strings.Repeat("word ", 30))
	have := readable(docs.Guide{Text: "| a | b |\n|---|---|\n| `x y` | " + long + " |\n| [c](../how-to/recovery.md#a) | |\n"})
	want := "a                             b\n" +
		"----------------------------  " + strings.Repeat("-", 70) + "\n" +
		"`x y`                         " + strings.TrimSpace(strings.Repeat("word ", 14)) + "\n" +
		"                              " + strings.TrimSpace(strings.Repeat("word ", 14)) + "\n" +
		"                              word word\n" +
		"c (requeen explain recovery)\n"
	if have != want {
		t.Errorf("have\n%s\nwant\n%s", have, want)
	}
}
