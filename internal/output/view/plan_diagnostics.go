package view

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// message is a hazard or an unmet goal.
type message struct {
	code, goal, text, remedy, hcl string
	subject                       string   // the source, node or address that it is about
	aliases                       []string // other names of the subject in the texts
}

// generic returns a text without the names of the subject.
func (m message) generic(text string) string {
	for _, name := range append([]string{m.subject}, m.aliases...) {
		text = words.AnyNode(text, name)
	}
	return text
}

var sourceName = regexp.MustCompile(`\b(?:volume|directory|image|database|container)\.\S*[^\s.,;:)'"]`)

// messageBody returns the texts of messages with one remedy, and that remedy. A text that holds for several subjects
// appears once, and each subject keeps its own commands.
func messageBody(group []message, namesAll bool) (texts []string, remedy layout.Block) {
	for _, alike := range words.Alike(group, func(m message) string { return m.generic(m.text) }) {
		others := words.Others(alike, func(m message) string { return m.subject })
		if !namesAll {
			others = countedAfterFew(others)
		}
		texts = append(texts, words.AlsoTrue(alike[0].text, others))
	}
	var commands, hcl []string
	for _, m := range group {
		commands, hcl = lists.AppendNew(commands, layout.Commands(m.remedy)...), lists.AppendNew(hcl, m.hcl)
	}
	text := group[0].remedy
	if more := commands[len(lists.Set(layout.Commands(text))):]; len(more) > 0 {
		text += "\nFor the others:\n$ " + strings.Join(more, "\n$ ")
	}
	return texts, layout.Lines(layout.Paragraph{Text: text}, layout.Code(strings.Trim(strings.Join(hcl, "\n"), "\n")))
}

func (v planView) unmet() layout.Document {
	return unmetGoals(lists.Map(v.Unmet, func(u plan.Unmet) plan.Unmet {
		if !v.isVerbose && v.isCurrentProblem(u.Reason, u.Remedy) {
			u.Reason, u.Remedy = "See the current problems above.", ""
		}
		return u
	}), v.isVerbose)
}

// unmetGoals returns a diagnostic for each problem that keeps the plan from a goal.
func unmetGoals(list []plan.Unmet, isVerbose bool) (diagnostics layout.Document) {
	messages := lists.Map(list, func(u plan.Unmet) message {
		m := message{code: u.Code, goal: goalOf(u), text: u.Reason, remedy: u.Remedy, hcl: u.HCL}
		if !isVerbose {
			m.subject = cmp.Or(sourceName.FindString(u.Goal), u.Node)
		}
		return m
	})
	for _, group := range words.Alike(messages, func(m message) string { return m.code + m.generic(m.goal) + "\n" + m.generic(m.remedy) }) {
		texts, remedy := messageBody(group, true)
		summary := cmp.Or(group[0].goal, title(group[0].code), "a goal")
		if others := words.Others(group, func(m message) string { return m.subject }); len(others) > 0 && len(texts) > 1 {
			summary += " (also " + words.List(others) + ")"
		}
		diagnostics = append(diagnostics, layout.Diagnostic{Label: "Goal not reached", Tone: layout.Danger, Summary: summary,
			Code: group[0].code, Body: []layout.Block{layout.Paragraph{Text: strings.Join(texts, "\n")}, remedy}})
	}
	return diagnostics
}

// isDecision reports whether a hazard needs an approval, or offers a choice for which no run waits.
func (v planView) isDecision(h plan.Hazard) bool {
	return approvalNeeded(v.Plan, h) || h.Code == diag.DataShrunk
}

func (v planView) warnings() layout.Document {
	list := v.hazards(func(h plan.Hazard) bool {
		isStandingAdvice := h.Code == diag.ContainersPaused || h.Code == diag.IdentityOnNode // init and status give it
		return !v.isDecision(h) && (!isStandingAdvice || v.isVerbose || v.isReview)
	})
	if v.isCompact {
		return layout.Document{layout.Lines(list...)}
	}
	return list
}

func (v planView) decisions() layout.Document { return v.hazards(v.isDecision) }

// hazards returns one diagnostic for all selected hazards with the same code and remedy.
func (v planView) hazards(isSelected func(plan.Hazard) bool) (diagnostics layout.Document) {
	key := func(h plan.Hazard) string {
		m := v.message(h)
		return fmt.Sprint(approvalNeeded(v.Plan, h), h.Code, m.generic(m.remedy))
	}
	for _, group := range words.Alike(lists.Filter(v.Hazards, isSelected), key) {
		code, needsApproval := group[0].Code, approvalNeeded(v.Plan, group[0])
		texts, remedy := messageBody(lists.Map(group, v.message), needsApproval || v.isReview)
		if len(texts) == 1 && len(group) > 1 && v.coversAllReplaced(group) {
			texts[0] = words.AlsoTrue(group[0].Text, []string{"all data that are listed as replaced above"})
		}
		d := layout.Diagnostic{Label: "Warning", Tone: layout.Warning, Summary: cmp.Or(title(code), "see below"), Code: code}
		first, rest, _ := strings.Cut(texts[0], ". ")
		isHeadline := len(texts) == 1 && first != "" && len(first) <= maxHeadline && len(layout.Commands(first)) == 0
		if needsApproval {
			d.Label, d.Tone = "Needs approval", layout.Critical
		} else if isHeadline && !v.isCompact && !v.isVerbose {
			d.Summary, texts[0] = words.Clause(first), rest
		}
		if needsApproval || !v.isCompact {
			d.Body = []layout.Block{layout.Paragraph{Text: strings.Join(texts, "\n")}, remedy}
		}
		diagnostics = append(diagnostics, d)
	}
	return diagnostics
}

// coversAllReplaced reports whether hazards approve exactly the sources that the diff lists as replaced.
func (v planView) coversAllReplaced(group []plan.Hazard) bool {
	replaced := lists.Filter(v.Steps, func(s plan.Step) bool { return isSourceStep(s) && s.Risk == plan.Destructive })
	approves := func(h plan.Hazard, s plan.Step) bool { return h.Code == diag.DataReplaced && h.Step == s.ID }
	return !v.isReview && slices.EqualFunc(group, replaced, approves) // a comment may cut the diff
}

// maxHeadline is the longest first sentence that heads a warning in place of its code's title.
const maxHeadline = 2 * layout.MaxWidth

// requestedLosses are the purpose of a restore. Their usual remedy only says to approve them.
var requestedLosses = []string{diag.DataReplaced, diag.ImageReplaced, diag.ServiceReplaced, diag.StateGoesBack}

func (v planView) message(h plan.Hazard) message {
	m := message{code: h.Code, text: h.Text, remedy: h.Remedy}
	if v.isVerbose {
		return m
	}
	if slices.Contains(requestedLosses, h.Code) && h.Remedy == diag.Remedy(h.Code) {
		m.remedy = ""
	}
	step := lists.Find(v.Steps, func(s plan.Step) bool { return s.ID == h.Step })
	switch address := lostAddress(v.Plan, h); {
	case h.Code == diag.BackupsRemoved && step.Prune != nil:
		m.text, _, _ = strings.Cut(h.Text, ": ") // the diff has the IDs
	case isSourceStep(step):
		m.subject, m.aliases = sourceID(step), []string{blockName("volume", step.DataRestore.Volume), step.DataRestore.Path,
			"the anonymous volume " + state.SourceSubject(step.DataRestore.Name)}
	case address != "":
		m.subject, m.aliases = address, []string{state.HostOf(address)}
	default:
		m.subject = cmp.Or(sourceName.FindString(h.Text), h.Node)
	}
	return m
}

// title is a code's title; a code that this program does not know has none.
func title(code string) string {
	row, _ := diag.Lookup(code)
	return row.Title
}
