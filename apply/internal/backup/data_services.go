package backup

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/apply/journal"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// needed are the step's services that a source needs which is not left out.
func (t *dataTask) needed() []string {
	sources := t.toRead()
	return slices.DeleteFunc(slices.Clone(t.Step.Data.Services), func(name string) bool {
		return !slices.ContainsFunc(sources, func(s plan.DataSource) bool { return slices.Contains(s.Quiesce, name) })
	})
}

// restError is why services could not be brought to rest.
type restError struct {
	services []string
	error
}

func (e *restError) Unwrap() error { return e.error }

// restServices takes the tasks of the services away that the sources need, and waits until
// they are gone: for minutes, however long the reading may take. Sources for which that
// can't be are left out, where they may be, and no service stays down for them.
func (t *dataTask) restServices(ctx context.Context) error {
	if err := t.services.PrepareStop(ctx, t.needed()); err != nil {
		return err
	}
	defer t.BoundWaits(t.Step.Data.StopTime())()
	t.rememberHomes()
	again := map[string]bool{}
	for {
		err := t.servicesDown(ctx, t.needed())
		var of *restError
		if !errors.As(err, &of) {
			return err
		}
		if awake, is := errors.AsType[*ports.NotAtRestError](err); is && !again[awake.Service] {
			again[awake.Service] = true
			t.Note(t.Step, "%v; its tasks are taken away once more", awake)
			continue
		}
		err = t.without(ctx, err, func(s plan.DataSource) bool {
			return slices.ContainsFunc(s.Quiesce, func(name string) bool { return slices.Contains(of.services, name) })
		})
		if err != nil {
			return err
		}
		t.wakeUnneeded(ctx)
	}
}

func (t *dataTask) servicesDown(ctx context.Context, services []string) error {
	var scaled []string
	err := t.services.Stop(ctx, ports.Workloads{Services: services}, func(ctx context.Context, some ports.Workloads) error {
		defer func() { scaled = some.Services }()
		return t.scaleDown(ctx, slices.DeleteFunc(slices.Clone(some.Services), func(name string) bool { return slices.Contains(scaled, name) }))
	})
	if err != nil {
		return err
	}
	return t.awaitRest(ctx, services)
}

func (t *dataTask) scaleDown(ctx context.Context, services []string) error {
	began := t.Clock.Now()
	for _, name := range services {
		if t.StopAsked() {
			return runerr.ErrInterrupted
		}
		if err := t.Locks.StillHolds(ctx); err != nil {
			return err
		}
		err := t.services.TellService(ctx, "Scaling the service "+name+" to 0", name, t.rest)
		if runerr.IsA[*ports.UpdatingError](err) {
			t.Deadline = t.Deadline.Add(t.Clock.Now().Sub(began)) // the others may go on without it
		}
		if err != nil {
			return &restError{[]string{name}, err}
		}
	}
	t.Deadline = t.Deadline.Add(t.Clock.Now().Sub(began)) // the tasks have their time, whatever was waited for
	return nil
}

// rest takes the tasks of a service away and journals its scale: a pipeline may replace the labels that
// record it.
func (t *dataTask) rest(ctx context.Context, s ports.Shape) error {
	scale, err := t.room.Data.QuiesceService(ctx, s)
	if err != nil || scale == "" || scale == t.Journal.Rested[s.Service] {
		return err
	}
	return t.Record(journal.Record{Type: journal.Rested, Service: s.Service, Text: scale})
}

// awaitRest waits until none of the services has a task. One that is gone, or is to have
// tasks again, ends the wait for all.
func (t *dataTask) awaitRest(ctx context.Context, services []string) error {
	if len(services) == 0 {
		return nil
	}
	waits, told := services, map[string]string{}
	err := t.Poll(ctx, words.List(services)+" "+words.Plural(len(services), "has", "have")+" no task any more", func(ctx context.Context) (bool, error) {
		var left, seen []string
		for _, name := range services {
			done, text, err := t.services.QuiescedNow(ctx, name)
			switch {
			case runerr.IsA[*ports.NoServiceError](err), runerr.IsA[*ports.NotAtRestError](err):
				waits = []string{name}
				return false, step.Final(err)
			case err != nil:
				waits = services
				return false, err
			case done:
				told[name] = text
			default:
				left, seen = append(left, name), append(seen, text)
			}
		}
		waits, t.LastSeen = left, strings.Join(seen, "; ")
		return len(left) == 0, nil
	})
	if err != nil {
		return &restError{waits, err}
	}
	for _, name := range services {
		if told[name] != "" && t.Step.Kind == plan.Quiesce {
			t.Note(t.Step, "%s", told[name])
		}
	}
	return nil
}

// wakeUnneeded gives those services their scale back that no source needs any more. Where
// one does not get it now, the step that gives it to all does so.
func (t *dataTask) wakeUnneeded(ctx context.Context) {
	needed := t.needed()
	for _, name := range t.Step.Data.Services {
		if slices.Contains(needed, name) || ctx.Err() != nil {
			continue
		}
		call, cancel := context.WithTimeout(ctx, runstate.CallTimeout)
		err := t.services.Resume(call, t.services.ServiceShape(name))
		cancel()
		if err != nil && !runerr.IsA[*ports.NoServiceError](err) {
			t.Note(t.Step, "%s does not get its scale back yet: %v", name, err)
		}
	}
}

// leftAtRest tells whether a service of the step has no tasks: an earlier try took them away.
func (t *dataTask) leftAtRest(ctx context.Context) bool {
	return slices.ContainsFunc(t.Step.Data.Services, func(name string) bool {
		_, _, err := t.services.QuiescedNow(ctx, name)
		return err == nil
	})
}

// awaitServices waits for the tasks of the services, and records which do not come. That ends
// nothing: every service has its scale, and the data is read.
func (t *dataTask) awaitServices(ctx context.Context) error {
	had := t.hadScale()
	for _, name := range t.Step.Data.Services {
		if slices.Contains(had, name) {
			continue
		}
		err := t.awaitTasks(ctx, name)
		if err == nil || runerr.IsA[*ports.NoServiceError](err) {
			continue
		}
		if ctx.Err() != nil || t.Locks.MayAct() != nil {
			return nil
		}
		t.Note(t.Step, "every service has its scale back, but not yet its tasks: %s", t.LastSeen)
		if t.LastSeen == "" {
			continue
		}
		if err := t.Record(journal.Record{Type: journal.Complain, Service: name, Text: t.LastSeen + ", though it has its scale back"}); err != nil {
			return err
		}
	}
	if err := t.services.Untie(ctx, had, t.Mention); err != nil {
		return err
	}
	return t.services.Untie(ctx, slices.DeleteFunc(slices.Clone(t.Step.Data.Services), func(name string) bool { return slices.Contains(had, name) }), t.Complain)
}

// hadScale are the services that had their scale before the step, which only removes what is left of a rest. Whether
// their tasks run is not its matter: a node that has just joined gets them in a moment.
func (t *dataTask) hadScale() []string {
	if t.Seen.Swarm == nil || !t.Step.GivesScaleBack() {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(t.Step.Data.Services), func(name string) bool {
		s := t.Seen.Swarm.Service(name)
		return s == nil || !s.ScaledBack
	})
}

// awaitTasks waits until a service has its tasks again, but for those that no node can have.
func (t *dataTask) awaitTasks(ctx context.Context, name string) error {
	less := ""
	err := t.Poll(ctx, name+" has its tasks again", func(ctx context.Context) (bool, error) {
		done, seen, err := t.NoteSeen(t.services.ResumedNow(ctx, name))
		if done {
			less = seen
		}
		if runerr.IsA[*ports.NoServiceError](err) {
			err = step.Final(err)
		}
		return done, err
	})
	if less != "" {
		t.Note(t.Step, "%s", less)
	}
	return err
}

// resumeData gives every service its scale back, waits for its tasks, and runs what comes
// after. Who took an application down says at the run's end that it is not up again.
func resumeData(ctx context.Context, t *dataTask) error {
	resting, err := t.services.Wake(ctx)
	if over := errors.Join(ctx.Err(), t.Locks.MayAct()); over != nil {
		return over
	}
	if err == nil {
		if err := t.awaitServices(ctx); err != nil {
			return err
		}
	}
	if err := t.afterwards(ctx); err != nil {
		return err
	}
	if err != nil {
		row, _ := diag.Lookup(diag.ServicesNotResumed)
		return runerr.OfStep(t.Step, diag.ServicesNotResumed, "The scale could not be given back to "+strings.Join(resting, ", "),
			words.Sentence(words.Capital(runerr.OneText(err)))+" "+row.Meaning, row.Remedy, err)
	}
	return ctx.Err()
}

// rememberHomes notes where the step's services work that have a volume on one node alone.
func (t *dataTask) rememberHomes() {
	if t.Seen.Swarm == nil {
		return
	}
	for _, name := range t.Step.Data.Services {
		s := t.Seen.Swarm.Service(name)
		if s == nil || cluster.LoneNode(s) == "" || t.readsElsewhere(s) {
			continue
		}
		t.room.Services.Homes[name] = state.Home(cluster.LoneNode(s))
		delete(t.room.Services.OnlyDisposable, name)
	}
}

// readsElsewhere tells whether the step is for a volume of a service that is read on another node than the one on
// which the service works: a deployment has started it there since the plan was made, on an empty volume.
func (t *dataTask) readsElsewhere(s *state.ServiceScale) bool {
	return slices.ContainsFunc(t.Step.Data.Sources, func(d plan.DataSource) bool {
		h := t.Seen.Host(d.Node)
		return state.AnySourceMatches(s.OwnVolumes, d.Volume) && slices.Contains(d.Quiesce, s.Name) && h != nil && h.NodeID() != "" && !h.IsNode(cluster.LoneNode(s))
	})
}
