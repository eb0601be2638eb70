package cli

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/lists"
)

const referenceHead = `# The commands

<!-- Made from the commands' own help by go generate ./internal/cli; don't edit. -->

Every flag is written ` + "`-name`" + ` or ` + "`--name`" + `, and its value ` + "`-name VALUE`" + ` or ` + "`-name=VALUE`" + `. ` + "`-help`" + `
after a command describes it in full, and so does its man page, such as ` + "`man requeen-plan`" + `. See also
[Exit statuses](exit-statuses.md). ` + "`requeen lab`" + `, which starts disposable swarms for experiments, has
[its own page](../../internal/lab/commands.md).
`

const labHead = `# The lab's commands

<!-- Made from the commands' own help by go generate ./internal/cli; don't edit. -->
`

func TestCommandsPageIsFresh(t *testing.T) {
	root := rootPage()
	isLab := func(p *page) bool { return p.Name == "lab" }
	lab := lists.Find(root.Commands, isLab)
	root.Commands = slices.DeleteFunc(root.Commands, isLab)
	root.each(func(p *page) { p.Flags = flagsForUsers(p.Flags) })
	golden(t, "../../docs/reference/commands.md", commandsReference(root))
	var b strings.Builder
	lab.each(func(p *page) { referencePage(&b, p, paragraphs(p.whole()), nil) })
	golden(t, "../lab/commands.md", labHead+b.String())
}

// flagsForUsers omits the flags that only schedules pass. It also removes the condition from those that make a plan,
// so that they are shared with requeen plan.
func flagsForUsers(flags []flagRow) (kept []flagRow) {
	for _, f := range flags {
		if !strings.HasPrefix(f.Usage, "for schedules:") {
			f.Usage = strings.TrimPrefix(f.Usage, "without FILE: ")
			kept = append(kept, f)
		}
	}
	return kept
}

// commandsReference is docs/reference/commands.md: the flags and examples of every command.
func commandsReference(root *page) string {
	var b strings.Builder
	b.WriteString(referenceHead)
	shared := sharedFlags(root)
	root.each(func(p *page) { referencePage(&b, p, []string{p.Short + "."}, shared) })
	b.WriteString("\n## Shared flags\n\nThe flags that choose what is planned can't be combined with a plan file.\n" +
		flagTable(shared))
	b.WriteString("\n## Environment\n\n" + variableTable())
	return b.String()
}

func TestPageOfExitStatusesHasEach(t *testing.T) {
	text, err := os.ReadFile("../../docs/reference/exit-statuses.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range rootPage().Statuses {
		if row := fmt.Sprintf("| %d | %s |\n", s.Status, s.Meaning); !strings.Contains(string(text), row) {
			t.Errorf("docs/reference/exit-statuses.md lacks the row\n%s", row)
		}
	}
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

func referencePage(b *strings.Builder, p *page, text []string, shared []flagRow) {
	fmt.Fprintf(b, "\n## %s\n", p.Path)
	if p.Usage != p.Path {
		fmt.Fprintf(b, "\n```text\n%s\n```\n", p.Usage)
	}
	for _, part := range text {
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
