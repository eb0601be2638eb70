package backup

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// servicesToStopForUnreadSources returns the step's services that must be stopped for a source that is still to be read.
func (t *dataTask) servicesToStopForUnreadSources() []string {
	sources := t.toRead()
	return slices.DeleteFunc(slices.Clone(t.Step.Data.Services), func(name string) bool {
		return !slices.ContainsFunc(sources, func(s document.DataSource) bool { return slices.Contains(s.Quiesce, name) })
	})
}

// areServicesStillStopped reports whether the step has services to keep stopped, and all of them are seen to be.
func (t *dataTask) areServicesStillStopped(ctx context.Context) bool {
	names := t.servicesToStopForUnreadSources()
	return len(names) > 0 && t.services.AreAllStopped(ctx, names)
}

// scaleDownError reports that some services could not be scaled to 0.
type scaleDownError struct {
	services []string
	error
}

func (e *scaleDownError) Unwrap() error { return e.error }

// stopServicesOrOmitSources scales the services to 0 that the sources need stopped, and waits until their tasks are gone. The
// wait has its own limit, independent of the time allowed for reading. If a service can't be stopped, its sources are
// left out where that is permitted, and services that were stopped only for them start again.
func (t *dataTask) stopServicesOrOmitSources(ctx context.Context) error {
	if err := t.services.RecordSlotsAndKeepAnonymousVolumes(ctx, t.servicesToStopForUnreadSources()); err != nil {
		return err
	}
	defer t.OverrideTimeout(t.Step.Data.StopTime())()
	t.recordServiceVolumeNodes()
	retried := map[string]bool{}
	for {
		err := t.stopServicesAndWait(ctx, t.servicesToStopForUnreadSources())
		var scaleErr *scaleDownError
		if !errors.As(err, &scaleErr) {
			return err
		}
		if awake, is := errors.AsType[*ports.NotAtRestError](err); is && !retried[awake.Service] {
			retried[awake.Service] = true
			t.Note(t.Step, "%v. Scaling it to 0 again", awake)
			continue
		}
		err = t.without(ctx, err, func(s document.DataSource) bool {
			return slices.ContainsFunc(s.Quiesce, func(name string) bool {
				return slices.Contains(scaleErr.services, name)
			})
		})
		if err != nil {
			return err
		}
		t.resumeUnneededServices(ctx)
	}
}

// stopServicesAndWait scales services to 0, clients before their databases, and waits until their tasks are gone.
func (t *dataTask) stopServicesAndWait(ctx context.Context, services []string) error {
	var scaled []string
	err := t.services.StopClientsThenDatabases(ctx,
		ports.Workloads{Services: services}, func(ctx context.Context, some ports.Workloads) error {
			defer func() { scaled = some.Services }()
			return t.scaleDown(ctx, slices.DeleteFunc(slices.Clone(some.Services), func(name string) bool {
				return slices.Contains(scaled, name)
			}))
		})
	if runerr.CodeOf(err, "") == diag.NoHolder {
		return &scaleDownError{services, err}
	}
	if err != nil {
		return err
	}
	return t.awaitNoTasks(ctx, services)
}

func (t *dataTask) scaleDown(ctx context.Context, services []string) error {
	began := t.Clock.Now()
	for _, name := range services {
		if t.IsStopRequested() {
			return runerr.ErrInterrupted
		}
		if err := t.Locks.StillHolds(ctx); err != nil {
			return err
		}
		err := t.services.ChangeService(ctx, "Scaling service "+name+" to 0", name, t.scaleToZeroAndJournal)
		if runerr.IsA[*ports.UpdatingError](err) {
			t.Deadline = t.Deadline.Add(t.Clock.Now().Sub(began)) // the remaining services may continue without this one
		}
		if err != nil {
			return &scaleDownError{[]string{name}, err}
		}
	}
	t.Deadline = t.Deadline.Add(t.Clock.Now().Sub(began)) // time spent on scaling does not shorten the wait for the tasks
	return nil
}

// scaleToZeroAndJournal scales a service to 0 and journals its former scale, because a deployment may replace the labels that
// record the scale.
func (t *dataTask) scaleToZeroAndJournal(ctx context.Context, s ports.Shape) error {
	scale, err := t.runner.Data.QuiesceService(ctx, s)
	if err != nil || scale == "" || scale == t.Journal.Rested[s.Service] {
		return err
	}
	return t.Record(journal.Record{Type: journal.Rested, Service: s.Service, Text: scale})
}

// awaitNoTasks waits until none of the services has a task. It fails at once if one of them was removed or scaled up
// again.
func (t *dataTask) awaitNoTasks(ctx context.Context, services []string) error {
	if len(services) == 0 {
		return nil
	}
	pending, descriptions := services, map[string]string{}
	err := t.Poll(ctx, words.List(services)+" "+words.Plural(len(services), "has", "have")+" no tasks left",
		func(ctx context.Context) (bool, error) {
			var left, seen []string
			for _, name := range services {
				done, text, err := t.services.HasNoTasksLeft(ctx, name)
				switch {
				case runerr.IsA[*ports.NoServiceError](err), runerr.IsA[*ports.NotAtRestError](err):
					pending = []string{name}
					return false, step.NonRetryable(err)
				case err != nil:
					pending = services
					return false, err
				case done:
					descriptions[name] = text
				default:
					left, seen = append(left, name), append(seen, text)
				}
			}
			pending, t.LastPollDescription = left, strings.Join(seen, "; ")
			return len(left) == 0, nil
		})
	if err != nil {
		return &scaleDownError{pending, err}
	}
	for _, name := range services {
		if descriptions[name] != "" && t.Step.Kind == document.Quiesce {
			t.Note(t.Step, "%s", descriptions[name])
		}
	}
	return nil
}

// resumeUnneededServices scales the services back up that no remaining source needs stopped. A failure is only noted,
// because the resume step tries again.
func (t *dataTask) resumeUnneededServices(ctx context.Context) {
	needed := t.servicesToStopForUnreadSources()
	for _, name := range t.Step.Data.Services {
		if slices.Contains(needed, name) || ctx.Err() != nil {
			continue
		}
		call, cancel := context.WithTimeout(ctx, runstate.HostCallTimeout)
		err := t.services.ScaleBackUp(call, t.services.ServiceRequest(name))
		cancel()
		if err != nil && !runerr.IsA[*ports.NoServiceError](err) {
			t.Note(t.Step, "%s can't be scaled back up yet: %v", name, err)
		}
	}
}

// hasServiceLeftAtZero reports whether an earlier attempt has left a service of the step scaled to 0.
func (t *dataTask) hasServiceLeftAtZero(ctx context.Context) bool {
	return slices.ContainsFunc(t.Step.Data.Services, func(name string) bool {
		_, _, err := t.services.HasNoTasksLeft(ctx, name)
		return err == nil
	})
}

// awaitTasksAndJournalMissing waits for the services' tasks to run again, and journals a complaint for each service
// whose tasks do not. Missing tasks do not end the run, since every service has its scale and the data has been read.
func (t *dataTask) awaitTasksAndJournalMissing(ctx context.Context) error {
	had := t.alreadyResumedServices()
	for _, name := range t.Step.Data.Services {
		if slices.Contains(had, name) {
			continue
		}
		err := t.awaitSchedulableTasks(ctx, name)
		if err == nil || runerr.IsA[*ports.NoServiceError](err) {
			continue
		}
		if ctx.Err() != nil || t.Locks.MayAct() != nil {
			return nil
		}
		t.Note(t.Step, "All services are scaled back up, but some tasks do not run yet: %s", t.LastPollDescription)
		if t.LastPollDescription == "" {
			continue
		}
		if err := t.Record(journal.Record{
			Type:    journal.Complain,
			Service: name,
			Text:    t.LastPollDescription + ", although it was scaled back up",
		}); err != nil {
			return err
		}
	}
	if err := t.services.RemoveTemporaryNodeConstraints(ctx, had, t.EmitNote); err != nil {
		return err
	}
	return t.services.RemoveTemporaryNodeConstraints(ctx,
		slices.DeleteFunc(slices.Clone(t.Step.Data.Services), func(name string) bool {
			return slices.Contains(had, name)
		}), t.JournalDeferredFailure)
}

// alreadyResumedServices returns the services that were already scaled back before the step, which only removes their
// leftover labels and constraints. The step does not wait for their tasks, because a node that has just joined gets
// them a moment later.
func (t *dataTask) alreadyResumedServices() []string {
	if t.LatestObservation.Swarm == nil || !t.Step.GivesScaleBack() {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(t.Step.Data.Services), func(name string) bool {
		s := t.LatestObservation.Swarm.Service(name)
		return s == nil || !s.ScaledBack
	})
}

// awaitSchedulableTasks waits until a service runs its tasks again, except those that fit on no node.
func (t *dataTask) awaitSchedulableTasks(ctx context.Context, name string) error {
	shortfall := ""
	err := t.Poll(ctx, name+" runs its tasks again", func(ctx context.Context) (bool, error) {
		done, seen, err := t.SaveDescriptionUnlessDone(t.services.RunsTasksAgain(ctx, name))
		if done {
			shortfall = seen
		}
		if runerr.IsA[*ports.NoServiceError](err) {
			err = step.NonRetryable(err)
		}
		return done, err
	})
	if shortfall != "" {
		t.Note(t.Step, "%s", shortfall)
	}
	return err
}

// resumeAfterBackup scales every service back up, waits for its tasks, and runs the sources' after commands. A service
// whose tasks do not return is reported at the end of the run.
func resumeAfterBackup(ctx context.Context, t *dataTask) error {
	stopped, err := t.services.ScaleAllBackUp(ctx)
	if over := errors.Join(ctx.Err(), t.Locks.MayAct()); over != nil {
		return over
	}
	if err == nil {
		if err := t.awaitTasksAndJournalMissing(ctx); err != nil {
			return err
		}
	}
	if err := t.afterwards(ctx); err != nil {
		return err
	}
	if err != nil {
		row, _ := diag.Lookup(diag.ServicesNotResumed)
		return runerr.OfStep(t.Step, diag.ServicesNotResumed,
			"requeen could not scale "+strings.Join(stopped, ", ")+" back up",
			words.Sentence(words.Capital(runerr.OneText(err)))+" "+row.Meaning, row.Remedy, err)
	}
	return ctx.Err()
}

// recordServiceVolumeNodes records the current node of each service of the step that has its volumes on a single node, so that
// the service starts there again.
func (t *dataTask) recordServiceVolumeNodes() {
	if t.LatestObservation.Swarm == nil {
		return
	}
	for _, name := range t.Step.Data.Services {
		s := t.LatestObservation.Swarm.Service(name)
		if s == nil || cluster.LoneNode(s) == "" || t.readsVolumeOnOtherNode(s) {
			continue
		}
		t.runner.Services.VolumeNodeByService[name] = state.Home(cluster.LoneNode(s))
		delete(t.runner.Services.HasOnlyDisposableDataByService, name)
	}
}

// readsVolumeOnOtherNode reports whether the step reads a volume of the service on another node than the one where the
// service runs. That happens if a deployment has moved the service to an empty volume since the plan was made.
func (t *dataTask) readsVolumeOnOtherNode(s *state.ServiceScale) bool {
	return slices.ContainsFunc(t.Step.Data.Sources, func(d document.DataSource) bool {
		h := t.LatestObservation.Host(d.Node)
		isVolumeOfService := state.AnyMountSourceMatches(s.OwnVolumes, d.Volume) && slices.Contains(d.Quiesce, s.Name)
		if !isVolumeOfService || h == nil {
			return false
		}
		return h.NodeID() != "" && !h.IsNode(cluster.LoneNode(s))
	})
}
