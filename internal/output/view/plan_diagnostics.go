package view

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/goaltext"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// mergeableMessage holds the texts of a hazard or an unmet goal, so that similar ones can be merged.
type mergeableMessage struct {
	code, goal, text, remedy, hcl string
	subject                       string   // the source, node or address that the message is about
	subjectAliases                []string // other names of the subject in the texts
}

// maskSubjectIn returns a text with the names of the message's subject replaced by a placeholder, so that it can be
// compared with the texts about other subjects.
func (m mergeableMessage) maskSubjectIn(text string) string {
	for _, name := range append([]string{m.subject}, m.subjectAliases...) {
		text = words.MaskNodeInMessage(text, name)
	}
	return text
}

var sourceIDPattern = regexp.MustCompile(`\b(?:volume|directory|image|database|container)\.\S*[^\s.,;:)'"]`)

// mergedTextsAndRemedy returns the texts of a group of messages that share a remedy, and that remedy. A text that applies to
// several subjects appears once, and each subject keeps its own commands.
func mergedTextsAndRemedy(group []mergeableMessage, namesAll bool) (texts []string, remedy layout.Block) {
	for _, alike := range words.GroupBy(group, func(m mergeableMessage) string { return m.maskSubjectIn(m.text) }) {
		others := words.NodeNamesExceptFirst(alike, func(m mergeableMessage) string { return m.subject })
		if !namesAll {
			others = abbreviateNames(others)
		}
		texts = append(texts, words.AppendSameForNodesSentence(alike[0].text, others))
	}
	var commands, hcl []string
	for _, m := range group {
		commands = lists.AppendIfAbsent(commands, layout.RecommendedCommands(m.remedy)...)
		hcl = lists.AppendIfAbsent(hcl, m.hcl)
	}
	text := group[0].remedy
	if more := commands[len(lists.SortedUnique(layout.RecommendedCommands(text))):]; len(more) > 0 {
		text += "\nFor the others:\n$ " + strings.Join(more, "\n$ ")
	}
	return texts, layout.UntitledSection(layout.Paragraph{Text: text}, layout.Code(strings.Trim(strings.Join(hcl, "\n"), "\n")))
}

func (v planView) unmetDiagnostics() layout.Document {
	return unmetGoalDiagnostics(lists.Map(v.Unmet, func(u cluster.Unmet) cluster.Unmet {
		if !v.isVerbose && v.isListedAsCurrentProblem(u.Reason, u.Remedy) {
			u.Reason, _ = goaltext.SplitHeadlineAndDetail(u.Reason)
			u.Remedy = "See the current problems above."
		}
		return u
	}), v.isVerbose)
}

// unmetGoalDiagnostics returns a diagnostic for each problem that keeps the plan from reaching a goal. Goals with the
// same reason share one.
func unmetGoalDiagnostics(list []cluster.Unmet, isVerbose bool) (diagnostics layout.Document) {
	messages := lists.Map(list, func(u cluster.Unmet) mergeableMessage {
		m := mergeableMessage{code: u.Code, goal: goalOf(u), text: u.Reason, remedy: u.Remedy, hcl: u.HCL}
		if !isVerbose {
			m.subject = cmp.Or(sourceIDPattern.FindString(u.Goal), u.Node)
		}
		return m
	})
	keyByCause := map[string]string{}
	key := func(m mergeableMessage) string {
		cause := m.code + m.text + "\n" + m.remedy
		keyByCause[cause] = cmp.Or(keyByCause[cause], m.code+m.maskSubjectIn(m.goal)+"\n"+m.maskSubjectIn(m.remedy))
		return keyByCause[cause]
	}
	for _, group := range words.GroupBy(messages, key) {
		causes := lists.Map(words.GroupBy(group, func(m mergeableMessage) string {
			return m.text
		}), func(same []mergeableMessage) mergeableMessage {
			return same[0]
		})
		texts, _ := mergedTextsAndRemedy(causes, true)
		_, remedy := mergedTextsAndRemedy(group, true)
		var headline string
		headline, texts[0] = goaltext.SplitHeadlineAndDetail(texts[0])
		texts = lists.Filter(append(texts, describeUnplannedWork(group)...), func(text string) bool { return text != "" })
		diagnostics = append(diagnostics, layout.Diagnostic{
			Label: "Problem", Tone: layout.Danger, Code: group[0].code,
			Summary: cmp.Or(headline, codeTitle(group[0].code), "see below"),
			Body:    []layout.Block{layout.Paragraph{Text: strings.Join(texts, "\n")}, remedy},
		})
	}
	return diagnostics
}

// describeUnplannedWork returns a sentence for each kind of work that a group of unmet goals leaves out.
func describeUnplannedWork(group []mergeableMessage) (sentences []string) {
	work := lists.Filter(group, func(m mergeableMessage) bool { return goaltext.DescribesUnplannedWork(m.goal) })
	for _, alike := range words.GroupBy(work, func(m mergeableMessage) string { return m.maskSubjectIn(m.goal) }) {
		goal := alike[0].goal
		if others := words.NodeNamesExceptFirst(alike, func(m mergeableMessage) string { return m.subject }); len(others) > 0 {
			goal += " (also " + words.List(others) + ")"
		}
		sentences = append(sentences, goaltext.NotPlannedMessage(goal))
	}
	return sentences
}

// needsOperatorDecision reports whether a hazard asks the operator to decide: it needs an approval, or it offers a choice that
// does not block the run.
func (v planView) needsOperatorDecision(h document.Hazard) bool {
	return v.NeedsApproval(h) || h.Code == diag.DataShrunk
}

// mergeUnreachableHostHazards returns the hazards with those that only follow from an unreachable host moved into the text
// of that host's hazard.
func mergeUnreachableHostHazards(hazards []document.Hazard) []document.Hazard {
	hazards = slices.Clone(hazards)
	var independent []*document.Hazard
	for i, h := range hazards {
		cause := lists.FindPointer(hazards, func(o *document.Hazard) bool {
			mayFollow := h.Code == diag.NodeNotChecked || h.Code == diag.DataLeftOut
			return mayFollow && h.Node != "" && o.Node == h.Node && o.Code == diag.HostUnreachable
		})
		if cause == nil {
			independent = append(independent, &hazards[i])
			continue
		}
		cause.Text += " " + words.Clause(h.Text) + " [" + h.Code + "]."
	}
	return lists.Map(independent, func(h *document.Hazard) document.Hazard { return *h })
}

func (v planView) warnings() layout.Document {
	if !v.isVerbose && !v.isCompact {
		merged := *v.Plan
		merged.Hazards = mergeUnreachableHostHazards(v.Hazards)
		v.Plan = &merged
	}
	list := v.hazardDiagnostics(func(h document.Hazard) bool {
		isStandingAdvice := h.Code == diag.ContainersPaused || h.Code == diag.IdentityOnNode // init and status show it
		return !v.needsOperatorDecision(h) && (!isStandingAdvice || v.isVerbose || v.isReview)
	})
	if v.isCompact {
		return layout.Document{layout.UntitledSection(list...)}
	}
	return list
}

func (v planView) decisionDiagnostics() layout.Document {
	return v.hazardDiagnostics(v.needsOperatorDecision)
}

// hazardDiagnostics returns the diagnostics of the selected hazards. Hazards with the same code and remedy share one.
func (v planView) hazardDiagnostics(isSelected func(document.Hazard) bool) (diagnostics layout.Document) {
	key := func(h document.Hazard) string {
		m := v.hazardMessage(h)
		return fmt.Sprint(v.NeedsApproval(h), h.Code, m.maskSubjectIn(m.remedy))
	}
	for _, group := range words.GroupBy(lists.Filter(v.Hazards, isSelected), key) {
		code, needsApproval := group[0].Code, v.NeedsApproval(group[0])
		texts, remedy := mergedTextsAndRemedy(lists.Map(group, v.hazardMessage), needsApproval || v.isReview)
		if len(texts) == 1 && len(group) > 1 && v.matchesReplacedSourcesExactly(group) {
			texts[0] = words.AppendSameForNodesSentence(group[0].Text, []string{"all data that is listed as replaced above"})
		}
		d := layout.Diagnostic{Label: "Warning", Tone: layout.Warning, Summary: cmp.Or(codeTitle(code), "see below"),
			Code: code}
		first, rest, _ := strings.Cut(texts[0], ". ")
		isShortProse := first != "" && len(first) <= maxHeadlineLength && len(layout.RecommendedCommands(first)) == 0
		isHeadline := len(texts) == 1 && isShortProse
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

// matchesReplacedSourcesExactly reports whether a group of hazards is about exactly the sources that the diff lists as replaced.
func (v planView) matchesReplacedSourcesExactly(group []document.Hazard) bool {
	replaced := lists.Filter(v.Steps, func(s document.Step) bool { return restoresNonDumpSource(s) && s.Risk == document.Destructive })
	approves := func(h document.Hazard, s document.Step) bool { return h.Code == diag.DataReplaced && h.Step == s.ID }
	return !v.isReview && slices.EqualFunc(group, replaced, approves) // a pull request's comment may truncate the diff
}

// maxHeadlineLength is the greatest length at which a warning's first sentence replaces its code's title as the
// headline.
const maxHeadlineLength = 2 * layout.MaxWidth

// routineRestoreHazardCodes are the codes of the hazards that any requested restore has. Their default remedy only says to
// approve them, so it is not shown.
var routineRestoreHazardCodes = []string{diag.DataReplaced, diag.ImageReplaced, diag.ServiceReplaced, diag.StateGoesBack}

func (v planView) hazardMessage(h document.Hazard) mergeableMessage {
	m := mergeableMessage{code: h.Code, text: h.Text, remedy: h.Remedy}
	if v.isVerbose {
		return m
	}
	if slices.Contains(routineRestoreHazardCodes, h.Code) && h.Remedy == diag.Remedy(h.Code) {
		m.remedy = ""
	}
	step := lists.Find(v.Steps, func(s document.Step) bool { return s.ID == h.Step })
	switch address := unfencedManagerAddress(v.Plan, h); {
	case h.Code == diag.BackupsRemoved && step.Prune != nil:
		m.text, _, _ = strings.Cut(h.Text, ": ") // the diff has the IDs
	case restoresNonDumpSource(step):
		m.subject = sourceID(step)
		m.subjectAliases = []string{kindWithQuotedName("volume", step.DataRestore.Volume), step.DataRestore.Path,
			"the anonymous volume " + state.UnescapeSourceNameWithoutNode(step.DataRestore.Name)}
	case address != "":
		m.subject, m.subjectAliases = address, []string{state.HostOf(address)}
	default:
		m.subject = cmp.Or(sourceIDPattern.FindString(h.Text), h.Node)
	}
	return m
}

// codeTitle returns the title of an RQ code, or "" for an unknown code.
func codeTitle(code string) string {
	row, _ := diag.Lookup(code)
	return row.Title
}
