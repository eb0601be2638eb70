package apply

import (
	"context"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/apply/restoring"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

// startEarly lets the applications of a recovery run whose data are back, before a step restores those of others.
// A restore into a living swarm starts none early: it can be given up as a whole.
func (t *task) startEarly(ctx context.Context) error {
	starter, can := t.Recoverer.(ports.EarlyStarter)
	if !can || !t.opens(t.step.DataRestore.ID) {
		return nil
	}
	standing, directories := t.restoreStanding()
	services, sources := standing.Startable()
	if dirs := standing.Directories(); len(services) > 0 && len(directories) > 0 && len(dirs) > 0 {
		call, cancel := context.WithTimeout(ctx, callTimeout)
		defer cancel()
		var err error
		if standing.Aliases, err = starter.Aliases(call, directories, dirs); err != nil {
			t.note(t.step, "no service starts early, since it is not known which directories are the same: %s", oneText(err))
			return ctx.Err()
		}
		services, sources = standing.Startable()
	}
	if len(services) == 0 {
		return nil
	}
	t.services.homes = t.restoredHomes(t.step.DataRestore.ID)
	err := t.dataTell(ctx, "Starting "+words.Some(services), func(ctx context.Context, d DataRestore) error {
		d.Services = services
		return starter.ReleaseEarly(ctx, d, sources)
	})
	if err == nil {
		t.services.tied = append(t.services.tied, services...)
		t.note(t.step, "starts the services whose data are back: %s", words.Some(services))
	}
	return err
}

// restoreStanding returns how far the step's restore has come, and its directories. A source that was left out counts
// as pending: the resume step clears its place first.
func (t *task) restoreStanding() (s restoring.Standing, directories []DataRestore) {
	id := t.step.DataRestore.ID
	s.Services, s.Waiting = t.seen.Swarm.Applications, t.waitFor(&plan.DataRestore{ID: id})
	for _, step := range t.plan.Steps {
		if !step.RestoresSource() || step.DataRestore.ID != id {
			continue
		}
		if t.journal.Done(step.ID) && !t.journal.Outcomes[step.ID].LeftOut {
			s.Back = append(s.Back, step.DataRestore)
		} else {
			s.Pending = append(s.Pending, step.DataRestore)
		}
		if step.DataRestore.Kind == state.DataDirectory {
			directories = append(directories, DataRestore{Shape: Shape{Node: step.Node, Host: t.host(step.Node)}, Path: step.DataRestore.Path})
		}
	}
	return s, directories
}
