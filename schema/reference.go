package schema

import (
	"fmt"
	"strings"

	"github.com/requeen/requeen/internal/base/words"
)

// Reference returns the whole reference of the language as Markdown. It is made from the tables by which
// configurations are read.
func Reference() string { return reference(wholeReference) }

// referenceDetail selects how much a reference says.
type referenceDetail int

const (
	wholeReference referenceDetail = iota
	// manualPage omits what validate prints when it rejects something, and the results of the functions.
	manualPage
)

func reference(detail referenceDetail) string {
	var b strings.Builder
	b.WriteString(referenceHead)
	if detail == manualPage {
		b.WriteString("`requeen schema` prints this page with the values that each attribute rejects, and with the " +
			"result of each function.\n\n")
	}
	told := told{}
	for _, s := range topLevel {
		told.block(&b, s, s.name, 2, detail)
	}
	b.WriteString(referenceExpressions)
	if detail == manualPage {
		b.WriteString(strings.Join(wrapNames(referenceFunctions()), "\n") + "\n")
	} else {
		b.WriteString("| function | result |\n|---|---|\n")
		for _, name := range referenceFunctions() {
			doc := functionDocs[name]
			fmt.Fprintf(&b, "| `%s` | %s |\n", doc[0], doc[1])
		}
	}
	b.WriteString(referenceLeftOut)
	for _, line := range wrapNames(keysOf(leftOut)) {
		b.WriteString(line + "\n")
	}
	b.WriteString(referenceTail)
	fmt.Fprintf(&b, referenceLimits, maxFile>>10, maxNesting, maxOperators, maxDigits, maxValue>>20, maxMade>>20)
	return b.String()
}

// told is the name of the block for which a longer text already stands on the page: it stands there once.
type told map[string]string

// once gives a text, or where it stands already.
func (t told) once(text, block string) string {
	const long = 160
	if first := t[text]; first != "" && first != block {
		return "Same as for `" + first + "`."
	}
	if len(text) >= long {
		t[text] = block
	}
	return text
}

func (t told) block(b *strings.Builder, s *blockSpec, path string, level int, detail referenceDetail) {
	title := path
	if s.label != "" {
		title += ` "…"`
	}
	fmt.Fprintf(b, "%s %s\n\n%s\n\n", strings.Repeat("#", level), title, sentences(s.doc, s.effect))
	fmt.Fprintf(b, "Number of blocks: %s.", s.count)
	if s.label != "" {
		fmt.Fprintf(b, " Label: %s.", s.label)
	}
	b.WriteString("\n\n")
	columns := []string{"attribute", "type", "default", "meaning"}
	if detail == wholeReference {
		columns = append(columns, "rejected values")
	}
	if len(s.attrs) > 0 {
		fmt.Fprintf(b, "| %s |\n|%s\n", strings.Join(columns, " | "), strings.Repeat("---|", len(columns)))
	}
	for _, a := range s.attrs {
		def := a.def
		switch {
		case a.required:
			def = "**required**"
		case def == "":
			def = "none"
		}
		doc := t.once(sentences(a.doc, a.effect), s.name)
		if a.secret {
			doc += " May be sensitive."
		}
		row := []string{"`" + a.name + "`", a.typ, def, doc, strings.Join(a.misuse, "; ")}[:len(columns)]
		for i := range row {
			row[i] = strings.ReplaceAll(row[i], "|", "\\|")
		}
		fmt.Fprintf(b, "| %s |\n", strings.Join(row, " | "))
	}
	if len(s.attrs) > 0 {
		b.WriteString("\n")
	}
	if len(s.misuse) > 0 && detail == wholeReference {
		b.WriteString("Errors and warnings:\n\n")
		for _, m := range s.misuse {
			fmt.Fprintf(b, "- %s\n", m)
		}
		b.WriteString("\n")
	}
	if s.notes != nil {
		b.WriteString(s.notes())
	}
	if s.example != "" {
		fmt.Fprintf(b, "```hcl\n%s\n```\n\n", s.example)
	}
	again := map[string][]string{} // blocks that stand elsewhere, by the block in which they do
	for _, n := range s.blocks {
		if key := fmt.Sprintf("%p", n); t[key] == "" {
			t[key] = s.name
			t.block(b, n, path+" / "+n.name, level+1, detail)
		} else {
			again[t[key]] = append(again[t[key]], "`"+n.name+"`")
		}
	}
	for _, first := range keysOf(again) {
		fmt.Fprintf(b, "It also accepts the blocks %s, as described for `%s`.\n\n", words.List(again[first]), first)
	}
}

// sentences joins texts that may be empty.
func sentences(texts ...string) string {
	return strings.TrimSpace(strings.Join(texts, " "))
}

// referenceFunctions names every function that an expression may call.
func referenceFunctions() []string { return keysOf((&loader{}).newFunctions()) }

// wrapNames sets names as code, in lines that can be read.
func wrapNames(names []string) []string {
	var lines []string
	line := ""
	for i, n := range names {
		word := "`" + n + "`,"
		if i == len(names)-1 {
			word = "`" + n + "`."
		}
		if line != "" && len(line)+1+len(word) > 100 {
			lines, line = append(lines, line), ""
		}
		line = strings.TrimPrefix(line+" "+word, " ")
	}
	return append(lines, line)
}

const referenceHead = `# The language

<!-- Generated from the tables in package schema by go generate ./schema; don't edit. -->

A directory describes one cluster: every ` + "`*.rq.hcl`" + ` in it belongs to one configuration, in any order. Hidden
files are ignored. requeen checks all of it before it contacts anything, and reports all errors at once.

In a block with several attributes, each attribute needs its own line. A block with one attribute may
be written on one line. Setting an attribute to null is the same as omitting it.

`

const referenceExpressions = `## Expressions

Expressions use HCL syntax. They can use ` + "`var.NAME`, `local.NAME`" + ` and, in a node with for_each, ` + "`each.key` and `each.value`" + `.

These functions behave as they do in Terraform:

`

const referenceLeftOut = `
These Terraform functions are deliberately not supported. Some return a different result on each call or machine,
and a plan must be repeatable. The others have an alternative, which the error message names:

`

const referenceTail = `
` + "`file(path)`" + ` reads a text file of at most 1 MiB in the configuration's directory. It can't read outside that
directory, not even through symbolic links. The same applies to ` + "`fileexists(path)`" + `. ` + "`env(name)`" + ` returns an environment
variable. If that is not set, the value is unknown. Attributes that may be sensitive accept this, and all others
reject it. ` + "`cidrhost`, `cidrsubnet`, `cidrsubnets` and `cidrnetmask`" + `
work with IPv4 and IPv6 networks.

## Sensitive values

Values from ` + "`env()`, `file()`, `fileexists()`, `sensitive()`" + ` or a variable with ` + "`sensitive = true`" + ` are sensitive, and so is everything
derived from them. Only attributes with "May be sensitive" above accept them. All others reject them, because
they would be shown. If you write a private key or a token into one of those, you get a warning.
` + "`nonsensitive(value)`" + ` declares that a value is not secret. It then becomes part of the configuration's digest.
If a file's whole content or decoded JSON is passed to it, backups include that file, unless it contains a key or a sensitive Terraform output.
`

const referenceLimits = `
## Limits

requeen rejects a configuration that exceeds these limits, and reports the location. It shows at most 100 errors:

| item | limit |
|---|---|
| a configuration file | %d KiB; you can split it into several files |
| nesting depth of brackets | %d |
| operators in one expression | %d |
| a number | %d digits |
| the value of an expression | about %d MiB |
| iterations of for expressions with an if, in one expression | about a million |
| all values together | about %d MiB |

These limits only restrict size. An expression within them can still take minutes, such as distinct() of a very long
list. Set a time limit on CI jobs that plan untrusted changes.
`
