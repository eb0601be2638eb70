package apply

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// startPatience is how long a server that has just been started may take to accept a dump.
const startPatience = 3 * time.Minute

// feedDump lets a database's service run if it waits for this restore, and feeds its dump to it.
func (t *task) feedDump(ctx context.Context, report func(StoreProgress)) (DataRestored, error) {
	service := t.step.DataRestore.Dump.Service
	t.services.homes = t.restoredHomes(t.step.DataRestore.ID)
	if err := t.dataTell(ctx, "Starting "+service, t.Recoverer.Release); err != nil {
		return DataRestored{}, err
	}
	t.services.tied = lists.AppendNew(t.services.tied, service)
	var late time.Time
	for {
		d := t.dataRestore()
		var err error
		if d.RunsOn, err = t.awaitServer(ctx, service); err != nil {
			return DataRestored{}, err
		}
		restored, err := t.Recoverer.RestoreData(ctx, d, report)
		var starting *ports.StartingError
		if !errors.As(err, &starting) {
			return restored, err
		}
		if late.IsZero() {
			late = t.Clock.Now().Add(startPatience)
			t.note(t.step, "%s may still be starting, and is tried until %s: %s", service, clock(late), whatHappened(starting.Err))
		}
		if !t.Clock.Now().Before(late) {
			return restored, starting.Err
		}
		if t.stopAsked() {
			return restored, ErrInterrupted
		}
		if err := errors.Join(t.sleep(ctx, 2*time.Second), t.mayAct()); err != nil {
			return restored, err
		}
	}
}

// awaitServer returns the declared node on which the only task of a service runs.
func (t *task) awaitServer(ctx context.Context, service string) (node string, err error) {
	defer t.boundWaits(t.req.ServiceTimeout)()
	err = t.poll(ctx, service+" runs one task on a declared node", func(ctx context.Context) (bool, error) {
		if err := t.look(ctx); err != nil || t.seen.Swarm == nil {
			return false, err
		}
		if again := t.letRunAgain(); len(again) > 0 {
			return false, final(t.stale(again))
		}
		a := t.seen.Swarm.Application(service)
		if a == nil {
			return false, final(fmt.Errorf("the swarm has no service %s", service))
		}
		for _, h := range t.seen.Hosts {
			if a.OnlyNode() != "" && h.IsNode(a.OnlyNode()) {
				node, t.lastSeen = h.Name, ""
				return true, nil
			}
		}
		t.lastSeen = a.Failure
		return false, nil
	})
	return node, err
}

// isHalfFed reports whether the last restore that has changed a step's database has not ended, whichever that was.
func (r *runner) isHalfFed(s plan.Step) bool {
	var last state.HostRestore
	for _, h := range r.seen.Hosts {
		for _, was := range h.DataRestores {
			hasChanged := was.Phase == state.RestoreSwapping || was.Phase == state.RestoreDone
			if hasChanged && was.ID > last.ID && strings.HasSuffix(was.ID, "."+state.SourceKey(sourceOf(s))) {
				last = was
			}
		}
	}
	return s.DataRestore.Dump != nil && last.Phase == state.RestoreSwapping
}
