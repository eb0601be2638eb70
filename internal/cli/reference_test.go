package cli

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/lists"
)

const referenceHead = `# The commands

<!-- Made from the commands' own help by go generate ./internal/cli; don't edit. -->

Every flag is written ` + "`-name`" + ` or ` + "`--name`" + `, and its value ` + "`-name VALUE`" + ` or ` + "`-name=VALUE`" + `. ` + "`-help`" + `
after any command shows what stands here. The same as man pages: ` + "`requeen man -out DIR`" + `.

`

const labHead = `# The lab's commands

<!-- Made from the commands' own help by go generate ./internal/cli; don't edit. -->
`

func TestCommandsPageIsFresh(t *testing.T) {
	root := rootPage()
	isLab := func(p *page) bool { return p.Name == "lab" }
	lab := lists.Find(root.Commands, isLab)
	root.Commands = slices.DeleteFunc(root.Commands, isLab)
	golden(t, "../../docs/reference/commands.md", commandsReference(root))
	var b strings.Builder
	lab.each(func(p *page) { referencePage(&b, p, nil) })
	golden(t, "../lab/commands.md", labHead+b.String())
}

// commandsReference is docs/reference/commands.md: every command, in the order of the help.
func commandsReference(root *page) string {
	var b strings.Builder
	b.WriteString(referenceHead)
	root.each(func(p *page) {
		if p != root {
			fmt.Fprintf(&b, "- [`%s`](#%s) %s\n", strings.TrimPrefix(p.Path, "requeen "), anchor(p.Path), lowerFirst(p.Short))
		}
	})
	shared := sharedFlags(root)
	root.each(func(p *page) { referencePage(&b, p, shared) })
	b.WriteString("\n## Shared flags\n" + flagTable(shared))
	b.WriteString("\n## Exit statuses\n\n" + statusTable(root.Statuses))
	b.WriteString("\n## Environment\n\n" + variableTable())
	return b.String()
}

// sharedFlags returns the flags that mean the same in three or more commands, with one meaning for each name.
func sharedFlags(root *page) (shared []flagRow) {
	uses := map[flagRow]int{}
	root.each(func(p *page) {
		for _, f := range p.Flags {
			if uses[f]++; uses[f] == 3 {
				shared = append(shared, f)
			}
		}
	})
	slices.SortStableFunc(shared, func(a, b flagRow) int { return strings.Compare(a.Name, b.Name) })
	return slices.CompactFunc(shared, func(a, b flagRow) bool { return a.Name == b.Name })
}

func referencePage(b *strings.Builder, p *page, shared []flagRow) {
	fmt.Fprintf(b, "\n## %s\n", p.Path)
	if p.Usage != p.Path {
		fmt.Fprintf(b, "\n```text\n%s\n```\n", p.Usage)
	}
	for _, part := range paragraphs(p.whole()) {
		if isLiteral(part) {
			fmt.Fprintf(b, "\n```text\n%s\n```\n", unindent(part))
		} else {
			fmt.Fprintf(b, "\n%s\n", markdown(part))
		}
	}
	var own []flagRow
	var names []string
	for _, f := range p.Flags {
		if slices.Contains(shared, f) {
			names = append(names, "`"+f.Name+"`")
		} else {
			own = append(own, f)
		}
	}
	if len(own) > 0 {
		b.WriteString(flagTable(own))
	}
	if len(names) > 0 {
		fmt.Fprintf(b, "\n[Shared flags](#shared-flags): %s\n", strings.Join(names, ", "))
	}
	if p.Examples != "" {
		fmt.Fprintf(b, "\n```sh\n%s\n```\n", unindent(p.Examples))
	}
}

func flagTable(flags []flagRow) string {
	var b strings.Builder
	b.WriteString("\n| flag | meaning |\n|---|---|\n")
	for _, f := range flags {
		fmt.Fprintf(&b, "| `%s` | %s |\n", f.left(), markdown(f.Usage))
	}
	return b.String()
}

func statusTable(rows []statusRow) string {
	var b strings.Builder
	b.WriteString("| status | meaning |\n|---|---|\n")
	for _, s := range rows {
		fmt.Fprintf(&b, "| %d | %s |\n", s.Status, s.Meaning)
	}
	return b.String()
}

func variableTable() string {
	var b strings.Builder
	b.WriteString("| variable | meaning |\n|---|---|\n")
	for _, v := range variables {
		fmt.Fprintf(&b, "| `%s` | %s |\n", v.Name, v.Meaning)
	}
	return b.String()
}

// markdown keeps a text of the help from being read as markup.
func markdown(text string) string {
	return strings.NewReplacer("*", `\*`, "_", `\_`, "<", "&lt;", "|", `\|`).Replace(text)
}

// anchor is the fragment that a heading gets: lower case, blanks as hyphens.
func anchor(heading string) string { return strings.ReplaceAll(strings.ToLower(heading), " ", "-") }
