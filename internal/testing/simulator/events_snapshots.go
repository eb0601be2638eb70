package simulator

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
)

// Snapshotter is a Backend whose hosts have disk snapshots.
type Snapshotter interface {
	// Snapshot copies a host's disk. The function that it returns boots the host from that copy.
	Snapshot(host string) (bootFromIt func(hasNewMachineID bool))
}

// twinFile is what the tasks of a twin write.
const twinFile = "from-twin"

// snapshotEvents are what people do with copies of a host's disk.
var snapshotEvents = []event{
	{usage: "snapshot HOST", requires: isInSwarm, run: func(r *Run, a arguments) {
		a.host.bootFromSnapshot = r.backend.(Snapshotter).Snapshot(a.host.name)
	}},
	{usage: "go-back HOST", isHarmful: true, requires: hasSnapshot, run: func(r *Run, a arguments) {
		a.host.bootFromSnapshot(false)
		for _, s := range r.services {
			r.giveUpDeletedWrites(s)
		}
	}},
	{usage: "on-twin HOST same-id|new-id TEXT", isHarmful: true, requires: hasSnapshot, run: (*Run).runOnTwin},
}

func hasSnapshot(r *Run, a arguments) bool { return isInSwarm(r, a) && a.host.bootFromSnapshot != nil }

// runOnTwin lets a machine that was booted from a host's snapshot take the host's place for one command. Its tasks write
// first. The model knows nothing of that machine.
func (r *Run) runOnTwin(a arguments) {
	backend := r.backend.(Snapshotter)
	bootOriginal := backend.Snapshot(a.host.name)
	a.host.bootFromSnapshot(a.words[0] == "new-id")
	r.backend.Settle()
	for _, t := range r.backend.Tasks() {
		if t.Host == a.host.name && r.serviceOf(t).isDurable() {
			r.backend.Write(t, twinFile)
		}
	}
	r.last = r.query(a.words[1:]...)
	r.log("$ requeen " + strings.Join(a.words[1:], " ") + "\n" + r.last.output())
	a.host.bootFromSnapshot = backend.Snapshot(a.host.name)
	bootOriginal(false)
}

// acceptsHostOf reports whether one of the -approve flags accepts the state of the host on which a service runs.
func (r *Run) acceptsHostOf(approvals []string, s *service) bool {
	return slices.ContainsFunc(r.tasksOf(s), func(t Task) bool {
		return slices.Contains(approvals, "-approve="+diag.HostForked+":"+t.Host)
	})
}
