package swarmobjects

import (
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"
)

func TestWhichTasksAreBetweenRuns(t *testing.T) {
	const day, complete, ready = 24 * time.Hour, swarm.TaskStateComplete, swarm.TaskStateReady
	began := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		delay, lastLife time.Duration
		last, next      swarm.TaskState
		want            bool
	}{
		"a daily task":             {day, day + time.Hour, complete, ready, true},
		"a task of each minute":    {time.Minute, 70 * time.Second, complete, ready, true},
		"a crash":                  {day, time.Second, swarm.TaskStateFailed, ready, false},
		"a rejected next task":     {day, time.Second, complete, swarm.TaskStateRejected, false},
		"a server that daemonizes": {5 * time.Second, 6 * time.Second, complete, ready, false},
		"a forgotten daily task":   {day, time.Hour, swarm.TaskStateOrphaned, ready, true},
		"a forgotten server":       {5 * time.Minute, day, swarm.TaskStateOrphaned, ready, false},
		"a stopped server":         {time.Minute, day, complete, ready, false},
	} {
		service := swarm.Service{ID: "s"}
		service.Spec.TaskTemplate.RestartPolicy = &swarm.RestartPolicy{Delay: &c.delay}
		last := TaskFromRaftLog("last", "s", "n", 1, "shutdown", string(c.last))
		next := TaskFromRaftLog("next", "s", "n", 1, "ready", string(c.next))
		last.CreatedAt, next.CreatedAt = began, began.Add(c.lastLife)
		a := Applications([]swarm.Service{service}, []swarm.Task{last, next})[0]
		if a.IsBetweenRuns() != c.want {
			t.Errorf("%s: between runs is %t, want %t", name, a.IsBetweenRuns(), c.want)
		}
	}
}
