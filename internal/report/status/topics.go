package status

import (
	"cmp"
	"fmt"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
)

// SeeDetailsRemedy is the remedy of a finding that summarises several notes.
const SeeDetailsRemedy = "For details: requeen status -all"

// noteSummaryFormat identifies notes that can be collapsed into one. Its value is the format string of their summary, which
// takes their number.
type noteSummaryFormat string

// These kinds of notes can be collapsed. Notes on services that are down and on recent data losses have no kind,
// because the user needs to read each of them.
const (
	removedApplicationsSummary     noteSummaryFormat = "%d removed applications can still be restored"
	earlierDataChangesSummary      noteSummaryFormat = "%d earlier data changes can still be undone"
	unconstrainedServicesSummary   noteSummaryFormat = "%d services could start without their data, because no constraint ties them to a node"
	startFirstDatabasesSummary     noteSummaryFormat = "A deployment can corrupt %d databases, because their update order is start-first"
	unstableRabbitHostnamesSummary noteSummaryFormat = "%d RabbitMQ services have no fixed hostname, so their next deployment starts empty"
	unexportableImagesSummary      noteSummaryFormat = "Docker can't export %d images completely, so a recovery needs their registry"
	unusedDataCopiesSummary        noteSummaryFormat = "%d copies of data are on nodes that do not use them"
	oldSwarmDirectoriesSummary     noteSummaryFormat = "%d old swarm directories still hold keys"
	volumeHoldingContainersSummary noteSummaryFormat = "%d containers left by recoveries protect volumes from deletion"
)

// noteTopic holds the kind of a note and the names of the things that the note is about. A topic without names counts as
// one thing in a summary.
type noteTopic struct {
	kind  noteSummaryFormat
	names []string
}

func (k noteSummaryFormat) topicAbout(names ...string) *noteTopic { return &noteTopic{k, names} }

// collapseNotes returns one finding that summarises several notes of the same kind.
func collapseNotes(group []Finding) Finding {
	var names []string
	for _, f := range group {
		names = lists.AppendIfAbsent(names, f.topic.names...)
	}
	count := cmp.Or(len(names), len(group))
	if len(group) == 1 || count == 1 {
		return group[0]
	}
	text := fmt.Sprintf(string(group[0].topic.kind), count)
	if len(names) > 0 {
		text += ": " + words.Few(names, 2)
	}
	return Finding{Severity: Note, Code: group[0].Code, Text: text + ".", Remedy: SeeDetailsRemedy}
}
