package status

import (
	"cmp"
	"fmt"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
)

// SeeDetails is the remedy of an item that stands for several notes.
const SeeDetails = "For details: requeen status -all"

// noteKind is the sentence that sums up several notes. Its argument is their number.
type noteKind string

// Notes on services that are down and on recent losses of data have no kind, since each needs to be read.
const (
	removedApplications noteKind = "%d removed applications can still be restored"
	earlierChanges      noteKind = "%d earlier changes of data can still be undone"
	untiedServices      noteKind = "%d services can leave their data, since no constraint ties them to a node"
	startFirstDatabases noteKind = "A deployment can ruin %d databases, since their update order is start-first"
	changingHostnames   noteKind = "%d RabbitMQ services have no fixed hostname, so their next deployment starts empty"
	unsavedImages       noteKind = "Docker can't save %d images whole, so a recovery needs their registry"
	unusedCopies        noteKind = "%d copies of data are on nodes that do not use them"
	oldSwarmDirectories noteKind = "%d old swarm directories still hold keys"
	volumeHolders       noteKind = "%d containers of recoveries protect volumes from deletion"
)

// topic is what a note is about. Without names it counts as one thing.
type topic struct {
	kind  noteKind
	names []string
}

func (k noteKind) of(names ...string) *topic { return &topic{k, names} }

// collapse returns one item for notes of one kind.
func collapse(group []Finding) Finding {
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
	return Finding{Severity: Note, Code: group[0].Code, Text: text + ".", Remedy: SeeDetails}
}
