package apply

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/internal/restore"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

func releaseServices(ctx context.Context, t *task) error {
	t.reuseObservation(nil)
	t.forgetLeft(ctx)
	if err := t.startStopped(ctx); err != nil {
		return err
	}
	t.services.homes = t.restoredHomes(t.step.DataRestore.ID)
	if starter, can := t.Recoverer.(ports.EarlyStarter); can && len(t.stayStopped()) > 0 {
		return t.releaseOthers(ctx, starter)
	}
	return t.dataTell(ctx, "Scaling the services back", t.Recoverer.Release)
}

// stayStopped returns the failed applications that the step's restore does not start.
func (t *task) stayStopped() restore.Failures {
	if t.try.givesUp {
		return nil
	}
	return t.failures().Stopped(t.step.DataRestore.ID)
}

// releasedServices returns the services that the step's restore starts.
func (t *task) releasedServices() []string {
	return slices.DeleteFunc(t.waitFor(t.step.DataRestore), t.stayStopped().HasService)
}

// releaseOthers ends the restore for all applications but those that stay stopped.
func (t *task) releaseOthers(ctx context.Context, starter ports.EarlyStarter) error {
	stopped := t.stayStopped()
	record := lists.Find(t.answered.Restores, func(r state.RestoreRecord) bool { return r.ID == t.step.DataRestore.ID })
	services := lists.AppendNew(t.releasedServices(), slices.DeleteFunc(slices.Sorted(maps.Keys(record.Services)), stopped.HasService)...)
	return t.dataTell(ctx, "Scaling the services back", func(ctx context.Context, d DataRestore) error {
		if d.Services = services; d.Record.Rollback != nil {
			d.Record.Rollback.Parts = stopped.Flags(t.plan)
		}
		return starter.ReleaseEarly(ctx, d, slices.DeleteFunc(slices.Concat(record.Sources, record.Stopped), stopped.Has))
	})
}

// startContainers complains of each container that does not start.
func (t *task) startContainers(ctx context.Context, node string, names []string) error {
	s := t.shape()
	s.Node, s.Host = node, t.host(node)
	before, unseen := t.Containers.ContainerStates(ctx, node, names)
	problems, err := t.Containers.StartContainers(ctx, s, names)
	if err != nil {
		return err
	}
	for _, name := range lists.Set(names) {
		_, wasThere := before[name]
		wasRemoved, remedy := unseen == nil && !wasThere, ". Once that is fixed, type there: docker start "+name
		if wasRemoved {
			remedy = ". To bring it back: requeen apply -restore=" + t.step.DataRestore.Backup + " -only=" + state.ContainerID(name, node)
		}
		if problems[name] != "" {
			if err := t.record(downComplaint(name, node, words.Clause(problems[name])+t.unlessMoving(remedy))); err != nil {
				return err
			}
		} else if wasRemoved {
			t.note(t.step, "the container %s was removed while it was stopped, and is made again. Files outside its volumes are lost", name)
		}
	}
	return nil
}

// unlessMoving returns the remedy for a container, or "" on the new side of a move: the move returns, and removes it.
func (r *runner) unlessMoving(remedy string) string {
	if r.plan.Move != nil && r.plan.Move.Stage != plan.StageReturn {
		return ""
	}
	return remedy
}

// startStopped starts the containers that the step's restore has stopped, also in an earlier run. It comes before the
// swarm forgets the restore. A node that is away keeps no service waiting.
func (t *task) startStopped(ctx context.Context) error {
	r := t.step.DataRestore
	ids := restore.StoppedContainers(t.plan, r.ID)
	if t.answered != nil {
		for _, record := range t.answered.Restores {
			if record.ID == r.ID || slices.Contains(r.InPlaceOf, record.ID) {
				ids = lists.AppendNew(ids, record.Stopped...)
			}
		}
	}
	byNode := map[string][]string{}
	for _, id := range ids {
		name, node := state.SplitContainerID(id)
		hasRestored := func(s plan.Step) bool {
			return s.Kind == plan.RestoreContainers && s.Node == node && t.journal.Done(s.ID) &&
				slices.Contains(append(restore.ContainerNames(s.Containers), restore.StartedAlong(t.plan, s)...), name)
		}
		starts := !t.staysStopped(name, node) && (!slices.ContainsFunc(t.plan.Steps, hasRestored) || state.NamedBy(t.req.LeaveOut, id))
		if t.failures().Has(id) {
			starts = !t.stayStopped().Has(id) && !t.failures().Untouched().Has(id)
		}
		if starts {
			byNode[node] = append(byNode[node], name)
		}
	}
	for _, node := range slices.Sorted(maps.Keys(byNode)) {
		err := errNoContainers
		if t.Containers != nil {
			err = t.startContainers(ctx, node, byNode[node])
		}
		if err != nil && !t.ends(ctx, err) {
			names := strings.Join(byNode[node], " ")
			err = t.record(downComplaint(names, node, words.Clause(whatHappened(err))+t.unlessMoving(". Type there: docker start "+names)))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

var errNoContainers = errors.New("nothing here can start or stop containers")

// staysStopped reports whether a rollback has stopped a container for good.
func (r *runner) staysStopped(name, node string) bool {
	return r.plan.Rollback != nil && slices.ContainsFunc(r.plan.Steps, func(s plan.Step) bool {
		return restore.LeavesStopped(s, name, node) && r.journal.Done(s.ID)
	})
}

// waitReleased waits until the services have their scale back. It also waits for those that no later step waits for.
func waitReleased(ctx context.Context, t *task) (seen string, err error) {
	t.releaseImagesLater(t.step.DataRestore.Services...)
	if len(t.stayStopped()) == 0 {
		seen, err = t.dataPoll(ctx, "the services have their scale back", t.Recoverer.Released)
	}
	if err != nil || t.Data == nil || t.try.givesUp {
		return seen, err
	}
	t.services.tied = append(t.services.tied, t.releasedServices()...)
	if t.plan.Recovery == nil {
		t.services.complain = t.complain
	}
	if names := restore.Unawaited(t.plan, t.step); len(names) > 0 {
		defer t.boundWaits(t.req.ServiceTimeout)()
		t.step.Await = &plan.ServiceWait{Services: names}
		return awaitAll(ctx, t)
	}
	return seen, nil
}
