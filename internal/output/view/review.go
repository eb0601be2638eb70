package view

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/plan/document"
)

// Review is a plan as it is given to whoever approves it.
type Review struct {
	Plan   *document.Plan
	Digest string
	// File is the plan file, and Dir the directory of -chdir, as the command that
	// applies it has to name them; Dir is empty where there was none.
	File, Dir string
	// Approvals are what of the plan must be approved, as apply tells it.
	Approvals []string
	// HowToApply is markdown that stands in place of that command, where a pipeline applies the plan.
	HowToApply string
	// IsApprovedByReview is set where the pull request approves the plan, so the markdown names no digest or flag.
	IsApprovedByReview bool
}

// Command is what to type to apply the plan and nothing else.
func (r Review) Command() string {
	flags := strings.Join(lists.Map(r.Plan.Variables, variableFlag), "")
	return r.typed("apply " + flags + "-digest " + r.Digest)
}

// variableFlag returns a variable's flag, and a space. A secret comes from the shell, which stops if it is not set.
func variableFlag(v document.Variable) string {
	switch {
	case v.File != "":
		return "-var-file " + words.Argument(plain(v.File)) + " "
	case v.IsSecret:
		name := strings.ReplaceAll(marked(v.Name), ".", "_")
		return "-var " + words.Argument(plain(v.Name)) + `="${RQ_VAR_` + name + `:?}" `
	}
	return "-var " + words.Argument(plain(v.Name+"="+v.Value)) + " "
}

// environment returns the variable files and the values that are no secret. They tell apart the swarms of one configuration.
func (r Review) environment() []string {
	shown := lists.Filter(r.Plan.Variables, func(v document.Variable) bool { return !v.IsSecret })
	return lists.Map(shown, func(v document.Variable) string { return cmp.Or(v.File, v.Name+"="+v.Value) })
}

// Reasons is what to type to see all that the plan says, with the reason for each backup.
func (r Review) Reasons() string { return r.typed("show -json") }

// typed is a command for the plan file.
func (r Review) typed(command string) string {
	file := r.File
	if strings.HasPrefix(file, "-") { // else it would be read as a flag
		file = "./" + file
	}
	return cmdline.Invocation{Chdir: plain(r.Dir)}.WithGlobalFlags("requeen " + command + " " + words.Argument(plain(file)))
}

// marked is a name for an HTML comment, which it can't end.
func marked(name string) string {
	return strings.Map(func(r rune) rune {
		if r < utf8.RuneSelf && (unicode.IsLetter(r) || unicode.IsDigit(r)) || r == '_' || r == '.' {
			return r
		}
		return '_'
	}, clip(name, 80))
}

// MaxMarkdown is how many bytes the markdown of a plan has at most. A comment on
// GitHub may have 65536 characters; the rest is left to the workflow that posts it.
const MaxMarkdown = 60000

func (r Review) view() planView {
	return planView{Plan: r.Plan, approvals: r.Approvals, isReview: true, isApprovedByReview: r.IsApprovedByReview}
}

// Markdown returns the comment on a pull request. It has at most MaxMarkdown bytes, and says if it is cut.
func (r Review) Markdown() string {
	const maxPart, maxNotice, maxCustomRunes, maxGraphSteps = 8000, 300, 4000, 40
	v, mark, name := r.view(), marked(r.Plan.Cluster), layout.MarkdownInlineCode(r.Plan.Cluster)
	if values := r.environment(); len(values) > 0 {
		mark += " " + marked(strings.Join(values, " "))
		name += " with " + words.Few(lists.Map(values, layout.MarkdownInlineCode), defaultMaxTableRows)
	}
	title := "<!-- requeen plan " + mark + " -->\n## requeen plan: " + name + "\n\n" // a workflow finds its comment by the mark
	left, isCut := MaxMarkdown-maxNotice-len(title), false
	render := func(limit int, blocks ...layout.Block) string {
		text, isPartCut := layout.Document(blocks).Markdown(limit)
		left, isCut = left-len(text), isCut || isPartCut
		return text
	}
	result, howToApply := render(maxPart, v.total(), v.conditions()), ""
	if r.HowToApply == "" {
		howToApply = render(maxPart, r.howToApply())
	} else {
		howToApply = "### How to apply it\n\n" + strings.TrimSpace(clip(r.HowToApply, maxCustomRunes)) + "\n\n"
		left -= len(howToApply)
	}
	body := render(left, v.body()...)
	details := append(r.details(nil), folded("The cluster", layout.Figure{Mermaid: mermaidCluster(r.Plan)}))
	if n := len(v.Steps); n > 1 && n <= maxGraphSteps {
		details = append(details, folded("Dependencies of the steps", layout.Paragraph{Text: graphLegend}, layout.Figure{Mermaid: MermaidGraph(r.Plan)}))
	}
	rest := body + howToApply + render(left, details...)
	if isCut {
		result += "> **This plan was shortened to fit in a comment.** Read the whole plan before you approve it: " +
			"`requeen show -verbose FILE`\n\n"
	}
	return strings.TrimSuffix(title+result+rest, "\n")
}

const (
	graphLegend = "Solid arrow: next step on the same node. Dashed arrow: managers are changed one after the other, " +
		"or the swarm has to answer first."
	pictureLegend = "Square box: manager. Round box: worker. Crown: leader. Dashed: not running. Dotted: outside the swarm. " +
		"Bold: changed by the step. Arrow: node of the step. Filled slots: running managers, which must reach the line for a quorum."
)

// HTML writes the plan as one page, with a picture of the cluster before and after each step.
func (r Review) HTML(w io.Writer) error {
	v := r.view()
	pictures := lists.Map(overviewDiagrams(r.Plan), func(f layout.Figure) layout.Block { return f })
	if len(pictures) > 0 {
		pictures = append(pictures, layout.Paragraph{Text: pictureLegend, Tone: layout.Muted})
	}
	if v.Picture != nil && len(v.Steps) > maxStepsWithDiagrams {
		text := fmt.Sprintf("Pictures show only steps that change the cluster, at most %d of the %d steps.", maxStepsWithDiagrams, len(v.Steps))
		pictures = append(pictures, layout.Paragraph{Text: text, Tone: layout.Muted})
	}
	page := slices.Concat(layout.Document{v.total(), v.conditions()}, v.body(),
		layout.Document{r.howToApply(), titled("The cluster", pictures...)}, r.details(diagramsByStepNumber(r.Plan)))
	_, err := io.WriteString(w, page.HTML("requeen plan: "+v.Cluster))
	return err
}

func (r Review) howToApply() layout.Block {
	if len(r.Plan.Steps) == 0 && describeProtectionChange(r.Plan) == "" {
		return layout.Paragraph{Label: "Digest", Text: r.Digest}
	}
	return titled("How to apply it", layout.Paragraph{Text: "This command approves and runs exactly this plan:"}, layout.Code(r.Command()),
		layout.Paragraph{Text: "If the swarm has changed since, requeen refuses it. Then plan and review again."})
}

// details returns what -verbose adds, folded. figures has the pictures of steps by their IDs.
func (r Review) details(figures map[int][]layout.Block) layout.Document {
	v := r.view()
	v.isVerbose, v.figures = true, figures
	return layout.Document{folded("Every step with its reason", v.stepTable()), folded("Basis of the plan", v.basis(), v.fingerprint())}
}

func folded(title string, blocks ...layout.Block) layout.Section {
	return layout.Section{Title: title, Blocks: blocks, IsCollapsed: true}
}
