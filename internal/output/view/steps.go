package view

import (
	"cmp"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// fewSteps is how many similar steps a short plan still lists one by one.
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

// phase is a sequence of consecutive steps with the same purpose.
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

// isSourceStep reports whether a step restores a source that a short plan may count under its application. A dump does
// not count: it always has an entry of its own, because a command reads it.
func isSourceStep(step plan.Step) bool {
	return step.Origin != nil && step.DataRestore != nil && step.DataRestore.Dump == nil
}

func sourceID(step plan.Step) string { return step.DataRestore.Kind + "." + step.DataRestore.Name }

// stepNodeNames returns the names of all nodes that a step acts on.
func stepNodeNames(s plan.Step) string {
	names := append([]string{onNode(s)}, s.With...)
	if len(names) < 5 { // in a column, a list without an "and"
		return strings.Join(names, ", ")
	}
	return words.Some(names)
}

// onNode returns the name of the node or repository that a step acts on, or "-".
func onNode(s plan.Step) string { return cmp.Or(s.Where(), "-") }

// leastKind and leastNode are the minimum widths of the columns for a step's kind and node.
const leastKind, leastNode = 8, 6

// StepWidths returns the widths of the columns for the kinds and the nodes of a plan's steps.
func StepWidths(p *plan.Plan) (kinds, nodes int) {
	kinds, nodes = leastKind, leastNode
	for _, step := range p.Steps {
		kinds, nodes = max(kinds, len(step.Kind)), max(nodes, utf8.RuneCountInString(plain(onNode(step))))
	}
	return kinds, nodes
}

// DescribeMargin describes the state of the quorum, as in "3 of 3 managers up, quorum 2, 1 to spare".
func DescribeMargin(m plan.Margin) string {
	return fmt.Sprintf("%d of %s up, quorum %d, %s", m.Up, words.Count(m.Managers, "manager", "managers"), m.Quorum,
		describeSpareManagers(m))
}

// describeMarginBriefly describes the state of the quorum briefly, as in "3 of 3 up, 1 to spare".
func describeMarginBriefly(m plan.Margin) string {
	return fmt.Sprintf("%d of %d up, %s", m.Up, m.Managers, describeSpareManagers(m))
}

// describeSpareManagers returns a phrase for how many more managers may fail before the quorum is lost.
func describeSpareManagers(m plan.Margin) string {
	switch {
	case m.Spare < 0:
		return "no quorum"
	case m.Spare == 0:
		return "none to spare"
	}
	return fmt.Sprintf("%d to spare", m.Spare)
}
