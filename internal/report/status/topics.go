package status

import (
	"cmp"
	"fmt"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
)

// SeeDetailsRemedy is the remedy of a finding that summarises several notes.
const SeeDetailsRemedy = "For details: requeen status -all"

// noteKind identifies notes that can be collapsed into one. Its value is the format string of their summary, which
// takes their number.
type noteKind string

// These kinds of notes can be collapsed. Notes on services that are down and on recent data losses have no kind,
// because the user needs to read each of them.
const (
	removedApplications   noteKind = "%d removed applications can still be restored"
	earlierChanges        noteKind = "%d earlier data changes can still be undone"
	unconstrainedServices noteKind = "%d services could start without their data, because no constraint ties them to a node"
	startFirstDatabases   noteKind = "A deployment can corrupt %d databases, because their update order is start-first"
	changingHostnames     noteKind = "%d RabbitMQ services have no fixed hostname, so their next deployment starts empty"
	unsavedImages         noteKind = "Docker can't export %d images completely, so a recovery needs their registry"
	unusedCopies          noteKind = "%d copies of data are on nodes that do not use them"
	oldSwarmDirectories   noteKind = "%d old swarm directories still hold keys"
	volumeHolders         noteKind = "%d containers left by recoveries protect volumes from deletion"
)

// noteTopic holds the kind of a note and the names of the things that the note is about. A topic without names counts as
// one thing in a summary.
type noteTopic struct {
	kind  noteKind
	names []string
}

func (k noteKind) about(names ...string) *noteTopic { return &noteTopic{k, names} }

// collapseNotes returns one finding that summarises several notes of the same kind.
func collapseNotes(group []Finding) Finding {
	var names []string
	for _, f := range group {
		names = lists.AppendNew(names, f.topic.names...)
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
