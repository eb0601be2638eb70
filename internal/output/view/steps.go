package view

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/plan/document"
)

// maxUngroupedSimilarSteps is how many similar steps a short plan still lists one by one.
const maxUngroupedSimilarSteps = 3

// restoresNonDumpSource reports whether a step restores a source that a short plan may count under its application. A dump does
// not count: it always has an entry of its own, because a command reads it.
func restoresNonDumpSource(step document.Step) bool {
	return step.Origin != nil && step.DataRestore != nil && step.DataRestore.Dump == nil
}

func sourceID(step document.Step) string { return step.DataRestore.Kind + "." + step.DataRestore.Name }

// stepNodeNames returns the names of all nodes that a step acts on.
func stepNodeNames(s document.Step) string {
	names := append([]string{stepTargetName(s)}, s.With...)
	if len(names) < 5 { // in a column, a list without an "and"
		return strings.Join(names, ", ")
	}
	return words.Some(names)
}

// stepTargetName returns the name of the node or repository that a step acts on, or "-".
func stepTargetName(s document.Step) string { return cmp.Or(s.Where(), "-") }

// DescribeQuorumMargin describes the state of the quorum, as in "3 of 3 managers up, quorum 2, 1 to spare".
func DescribeQuorumMargin(m document.Margin) string {
	return fmt.Sprintf("%d of %s up, quorum %d, %s", m.Up, words.Count(m.Managers, "manager", "managers"), m.Quorum,
		describeSpareManagers(m))
}

// describeQuorumMarginBriefly describes the state of the quorum briefly, as in "3 of 3 up, 1 to spare".
func describeQuorumMarginBriefly(m document.Margin) string {
	return fmt.Sprintf("%d of %d up, %s", m.Up, m.Managers, describeSpareManagers(m))
}

// describeSpareManagers returns a phrase for how many more managers may fail before the quorum is lost.
func describeSpareManagers(m document.Margin) string {
	switch {
	case m.Spare < 0:
		return "no quorum"
	case m.Spare == 0:
		return "none to spare"
	}
	return fmt.Sprintf("%d to spare", m.Spare)
}
