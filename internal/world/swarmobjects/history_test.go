package swarmobjects

import (
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"
)

func TestSinceWhenAServiceIsShort(t *testing.T) {
	began := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	const day = 24 * 60 * 60
	at := func(second int) time.Time { return began.Add(time.Duration(second) * time.Second) }
	task := func(from, to int, desired, actual swarm.TaskState, failure string) swarm.Task {
		return swarm.Task{ID: at(from).String(), ServiceID: "s", Slot: 1, Meta: swarm.Meta{CreatedAt: at(from)}, DesiredState: desired,
			Status: swarm.TaskStatus{State: actual, Timestamp: at(to), Err: failure}}
	}
	failed := func(from, to int, failure string) swarm.Task {
		return task(from, to, swarm.TaskStateShutdown, swarm.TaskStateFailed, failure)
	}
	starting := func(from int) swarm.Task {
		return task(from, from, swarm.TaskStateRunning, swarm.TaskStateStarting, "")
	}
	const exit, unhealthy = "task: non-zero exit (1)", "task: non-zero exit (137): dockerexec: unhealthy container"
	for name, c := range map[string]struct {
		tasks   []swarm.Task
		since   time.Time
		crashes int
	}{
		"it runs after a crash":       {[]swarm.Task{failed(1, day, exit), task(day, day, swarm.TaskStateRunning, swarm.TaskStateRunning, "")}, time.Time{}, 0},
		"it crashes once a day":       {[]swarm.Task{failed(1, day, exit), failed(day, 2*day, exit), starting(2 * day)}, at(2 * day), 0},
		"it has begun to crash":       {[]swarm.Task{failed(1, day, exit), failed(day, day+6, exit), starting(day + 6)}, at(day), 1},
		"all known tasks have failed": {[]swarm.Task{failed(day, day+6, exit), failed(day+6, day+12, exit), starting(day + 12)}, began, 2},
		"it never gets healthy":       {[]swarm.Task{failed(1, day, exit), failed(day, day+150, unhealthy), starting(day + 150)}, at(day), 0},
		"the swarm has given it up":   {[]swarm.Task{failed(1, day, exit)}, at(day), 0},
	} {
		a := Applications([]swarm.Service{{ID: "s", Meta: swarm.Meta{UpdatedAt: began}}}, c.tasks)[0]
		if !a.ShortSince.Equal(c.since) || len(a.Tasks) > 0 && a.Tasks[0].Crashes != c.crashes {
			t.Errorf("%s: short since %s, with the tasks %+v", name, a.ShortSince, a.Tasks)
		}
	}
}
