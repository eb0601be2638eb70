package view

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// fewSteps is how many steps of one sort a short plan still lists singly.
const fewSteps = 3

var phaseTitles = map[document.Purpose]string{
	document.ForBackup:   "Back up",
	document.ForRecovery: "Bring the swarm back",
	document.ForShape:    "Change the cluster",
	document.ForData:     "Bring the applications back",
	document.ForObjects:  "Bring the applications back",
	document.ForKeeping:  "Copy and delete backups",
	document.ForSchedule: "Change schedules",
	document.ForMove:     "Move",
}

// phase is a sequence of steps with one purpose.
type phase struct {
	title string
	steps []plan.Step
}

func phasesOf(steps []plan.Step) (list []phase) {
	for _, step := range steps {
		title, last := phaseTitles[step.Purpose()], len(list)-1
		if step.Kind == plan.CopyAhead {
			title = phaseTitles[document.ForMove]
		}
		continuesRecovery := last >= 0 && step.BringsBack() && list[last].title == phaseTitles[document.ForRecovery]
		if last >= 0 && (title == list[last].title || step.Kind.Judges()) || continuesRecovery {
			list[last].steps = append(list[last].steps, step)
			continue
		}
		list = append(list, phase{title, []plan.Step{step}})
	}
	return list
}

// shortPlan writes the body of a plan by phase and application. The things to decide come last.
func (s Screen) shortPlan(p *plan.Plan) {
	s.noSteps(p)
	if !s.showsOutcome(p) {
		s.Steps(p)
	}
	// A suspect copy is a choice too, but an unattended recovery does not wait for it.
	isChoice := func(h plan.Hazard) bool { return approvalNeeded(p, h) || h.Code == diag.DataShrunk }
	// Standing advice belongs to init and status.
	isNote := func(h plan.Hazard) bool {
		isStanding := h.Code == diag.ContainersPaused || h.Code == diag.IdentityOnNode
		isInOutcome := h.Code == diag.NewerBackupUsed && s.showsOutcome(p) && lists.Count(p.Steps, isSourceStep) > fewSteps
		return !isChoice(h) && !isStanding && !isInOutcome
	}
	if notes := lists.Filter(p.Hazards, isNote); len(notes) > 0 {
		s.shortHazards("Hazards:", p, notes)
		s.gap(p)
	}
	if len(p.Steps)+len(p.Unmet) > longPlan {
		s.partial(p)
	}
	if !s.showsOutcome(p) {
		s.labelled("", "Summary:", s.withoutSoleQuorum(p.Summary))
	}
	asked := lists.Filter(p.Hazards, isChoice)
	if len(asked)+len(p.Unmet) > 0 {
		s.gap(p)
	}
	s.unmet(p)
	if codes := askedCodes(p); len(codes) > 0 && s.showsOutcome(p) {
		s.shortHazards("To decide: "+words.List(codes)+words.Plural(len(codes), " needs", " need")+" approval", p, asked)
	} else if len(asked) > 0 {
		s.shortHazards("To decide:", p, asked)
	}
}

// Steps writes the steps of a plan by phase.
func (s Screen) Steps(p *plan.Plan) {
	if len(p.Steps) == 0 {
		return
	}
	changesQuorum := quorumChanges(p.Steps)
	for _, ph := range phasesOf(p.Steps) {
		s.printf("%s\n", s.paint(bold, ph.title+":"))
		for _, group := range stepGroups(ph.steps, changesQuorum) {
			if isSourceStep(group[0]) && len(group) > 1 {
				s.restoredApplications(p, group)
				continue
			}
			s.stepEntry(p, group, changesQuorum[group[0].ID])
		}
	}
	if text := afterSteps(p); text != "" {
		s.paragraph("  ", text)
	}
	s.printf("\n")
}

// quorumChanges reports by ID which steps change the quorum. A plan does not say how the quorum stands before its
// first step, so that step counts if its kind can change a node.
func quorumChanges(steps []plan.Step) map[int]bool {
	changes := map[int]bool{}
	for i, step := range steps {
		if i == 0 {
			changes[step.ID] = !step.Kind.Unseen()
		} else {
			changes[step.ID] = step.Margin != steps[i-1].Margin
		}
	}
	return changes
}

// stepGroups returns the entries of a phase, in the order of their first steps. Many steps that restore sources at
// one risk are one entry, and so are many that differ only in their nodes.
func stepGroups(steps []plan.Step, changesQuorum map[int]bool) (groups [][]plan.Step) {
	for _, group := range words.Alike(steps, func(step plan.Step) string {
		hasOwnDetails := step.Data != nil || step.Prune != nil || len(step.With) > 0
		switch {
		case isSourceStep(step):
			return "sources\n" + string(step.Risk)
		case changesQuorum[step.ID] || hasOwnDetails:
			return strconv.Itoa(step.ID)
		}
		reason := step.Reason
		for _, name := range []string{step.Entry, step.NodeID, step.Where()} {
			reason = words.AnyNode(reason, name)
		}
		return fmt.Sprint(step.Kind, "\n", step.Risk, "\n", reason)
	}) {
		if len(group) > fewSteps {
			groups = append(groups, group)
		} else {
			groups = slices.AppendSeq(groups, slices.Chunk(group, 1))
		}
	}
	slices.SortFunc(groups, func(a, b []plan.Step) int { return a[0].ID - b[0].ID })
	return groups
}

// stepEntry writes the first step of a group, and names the nodes of the others.
func (s Screen) stepEntry(p *plan.Plan, group []plan.Step, changesQuorum bool) {
	step := group[0]
	text := reasonOf(group)
	if changesQuorum && (step.Margin.Managers > 1 || len(p.Fingerprint.Hosts) > 1 || len(p.Fingerprint.Managers) > 1) {
		text += " Then " + Margin(step.Margin) + "."
	}
	risk := shownRisk(p, step)
	if step.Purpose() == document.ForRecovery && isOntoEmptyHosts(p, askedCodes(p)) {
		risk = plan.Safe // nothing runs there, and nothing is replaced
	}
	s.entry(group, string(step.Kind)+" "+words.List(countedAfterFew(append([]string{onNode(step)}, step.With...))), risk, text)
	s.foundSources(step)
	s.pruned(step.Prune)
}

// entry writes "3. name (risk): text" with the number of a group's first step, or "3-9. …" where no other step
// lies between its steps.
func (s Screen) entry(group []plan.Step, name string, risk plan.Risk, text string) {
	const indent = "      "
	number := fmt.Sprintf("%4d. ", group[0].ID)
	first, last := group[0].ID, group[len(group)-1].ID
	if isSequence := last > first && last-first == len(group)-1; isSequence {
		number = fmt.Sprintf("%4s. ", fmt.Sprintf("%d-%d", first, last))
	}
	head := plain(name)
	painted := s.paint(cyan, head)
	if risk != plan.Safe {
		head, painted = head+" ("+string(risk)+")", painted+" ("+s.risk(risk, 0)+")"
	}
	opening, rest, hasRest := strings.Cut(text, "\n")
	for i, line := range wrap(head+": "+opening, s.Width-len(number)) {
		if i > 0 {
			s.printf("%s%s\n", indent, line)
			continue
		}
		if after, isWhole := strings.CutPrefix(line, head); isWhole {
			line = painted + after
		}
		s.printf("%s%s\n", number, line)
	}
	if hasRest {
		s.paragraph(indent, rest)
	}
}

// askedCodes returns the codes of the hazards that need approval.
func askedCodes(p *plan.Plan) (codes []string) {
	for _, h := range p.Hazards {
		if approvalNeeded(p, h) {
			codes = lists.AppendNew(codes, h.Code)
		}
	}
	return codes
}
