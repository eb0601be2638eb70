package apply

import (
	"context"
	"slices"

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
	if !can || !t.opens(t.step.DataRestore.ID) || t.awaitsDatabase() {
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
	switch {
	case err == nil:
		t.services.tied = append(t.services.tied, services...)
		t.note(t.step, "starts the services whose data are back: %s", words.Some(services))
	case t.ends(ctx, err):
		return err
	default: // the other data need not wait for that, and the resume step tries again
		t.note(t.step, "%s could not be started early: %s", words.Some(services), whatHappened(err))
	}
	return nil
}

// awaitsDatabase reports whether the step's restore has still to bring a database back. Nothing shows which
// applications use one. A dump's server runs while it is fed, so a restore with a dump counts until its end.
func (t *task) awaitsDatabase() bool {
	return slices.ContainsFunc(t.plan.Steps, func(s plan.Step) bool {
		if !s.RestoresSource() || s.DataRestore.ID != t.step.DataRestore.ID || t.isGivenUp(s) {
			return false
		}
		isBack := t.journal.Done(s.ID) && !t.journal.Outcomes[s.ID].LeftOut
		isServer := func(db state.Database) bool { return db.Kind != state.SQLite }
		return s.DataRestore.Dump != nil || !isBack && slices.ContainsFunc(t.heldSource(s.DataRestore.Backup, sourceOf(s)).Databases, isServer)
	})
}

// restoreStanding returns how far the step's restore has come, and its directories. A source that was left out counts
// as pending: the resume step clears its place first.
func (t *task) restoreStanding() (s restoring.Standing, directories []DataRestore) {
	id := t.step.DataRestore.ID
	s.Services, s.Waiting = t.seen.Swarm.Applications, slices.DeleteFunc(t.waitFor(&plan.DataRestore{ID: id}), t.failures().HasService)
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
