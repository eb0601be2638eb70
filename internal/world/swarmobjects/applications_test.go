package swarmobjects

import (
	"testing"

	"github.com/docker/docker/api/types/swarm"
)

func TestATaskThatAwaitsItsPredecessorsPortHasNotFailed(t *testing.T) {
	const refusal = "no suitable node (host-mode port already in use on 1 node)"
	for name, c := range map[string]struct {
		oldDesired, oldState, newDesired string
		want                             string
	}{
		"the old task is stopping":     {"shutdown", "running", "ready", ""},
		"the old task has stopped":     {"shutdown", "shutdown", "ready", refusal},
		"the old task's node is down":  {"shutdown", "running", "running", refusal},
		"start-first can never finish": {"running", "running", "running", refusal},
	} {
		old := TaskFromRaftLog("old", "s", "n", 1, c.oldDesired, c.oldState)
		next := TaskFromRaftLog("next", "s", "", 1, c.newDesired, "pending")
		next.Status.Err = refusal
		if a := Applications([]swarm.Service{{ID: "s"}}, []swarm.Task{old, next})[0]; a.Failure != c.want {
			t.Errorf("%s: the failure is %q, want %q", name, a.Failure, c.want)
		}
	}
}
