package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/journal"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

// serviceShape is what a port is told of a service.
func (t *task) serviceShape(name string) Shape {
	s := Shape{Cluster: t.plan.Cluster, SwarmID: t.plan.SwarmID, Token: t.highestLock(), Through: t.through(), Engines: t.engineNodes(), Service: name, Scale: t.journal.Rested[name]}
	if t.step.Data == nil { // the data are restored, and are on its own nodes
		return s
	}
	for _, d := range t.step.Data.Sources {
		if h := t.seen.Host(d.Node); h != nil && h.Engine.NodeID != "" && !slices.Contains(s.DataOn, h.Engine.NodeID) {
			s.DataOn = append(s.DataOn, h.Engine.NodeID)
		}
	}
	return s
}

// tellService has an effect on a service through those managers that may take it.
func (t *task) tellService(ctx context.Context, doing, name string, tell func(context.Context, Shape) error) error {
	return t.tellSwarm(ctx, doing, func(ctx context.Context) error { return tell(ctx, t.serviceShape(name)) })
}

// needed are the step's services that a source needs which is not left out.
func (t *task) needed() []string {
	sources := t.toRead()
	return slices.DeleteFunc(slices.Clone(t.step.Data.Services), func(name string) bool {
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
func (t *task) restServices(ctx context.Context) error {
	if err := t.prepareStop(ctx, t.needed()); err != nil {
		return err
	}
	defer t.boundWaits(t.step.Data.StopTime())()
	t.rememberHomes()
	again := map[string]bool{}
	for {
		err := t.servicesDown(ctx, t.needed())
		var of *restError
		if !errors.As(err, &of) {
			return err
		}
		var awake *NotAtRestError
		if errors.As(err, &awake) && !again[awake.Service] {
			again[awake.Service] = true
			t.note(t.step, "%v; its tasks are taken away once more", awake)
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

func (t *task) servicesDown(ctx context.Context, services []string) error {
	var scaled []string
	err := t.stop(ctx, ports.Workloads{Services: services}, func(ctx context.Context, some ports.Workloads) error {
		defer func() { scaled = some.Services }()
		return t.scaleDown(ctx, slices.DeleteFunc(slices.Clone(some.Services), func(name string) bool { return slices.Contains(scaled, name) }))
	})
	if err != nil {
		return err
	}
	return t.awaitRest(ctx, services)
}

func (t *task) scaleDown(ctx context.Context, services []string) error {
	began := t.Clock.Now()
	for _, name := range services {
		if t.stopAsked() {
			return ErrInterrupted
		}
		if err := t.stillHolds(ctx); err != nil {
			return err
		}
		err := t.tellService(ctx, "Scaling the service "+name+" to 0", name, t.rest)
		if isA[*UpdatingError](err) {
			t.deadline = t.deadline.Add(t.Clock.Now().Sub(began)) // the others may go on without it
		}
		if err != nil {
			return &restError{[]string{name}, err}
		}
	}
	t.deadline = t.deadline.Add(t.Clock.Now().Sub(began)) // the tasks have their time, whatever was waited for
	return nil
}

// rest takes the tasks of a service away and journals its scale: a pipeline may replace the labels that
// record it.
func (t *task) rest(ctx context.Context, s Shape) error {
	scale, err := t.Data.QuiesceService(ctx, s)
	if err != nil || scale == "" || scale == t.journal.Rested[s.Service] {
		return err
	}
	return t.record(journal.Record{Type: journal.Rested, Service: s.Service, Text: scale})
}

// awaitRest waits until none of the services has a task. One that is gone, or is to have
// tasks again, ends the wait for all.
func (t *task) awaitRest(ctx context.Context, services []string) error {
	if len(services) == 0 {
		return nil
	}
	waits, told := services, map[string]string{}
	err := t.poll(ctx, words.List(services)+" "+words.Plural(len(services), "has", "have")+" no task any more", func(ctx context.Context) (bool, error) {
		var left, seen []string
		for _, name := range services {
			done, text, err := t.quiescedNow(ctx, name)
			switch {
			case isA[*NoServiceError](err), isA[*NotAtRestError](err):
				waits = []string{name}
				return false, final(err)
			case err != nil:
				waits = services
				return false, err
			case done:
				told[name] = text
			default:
				left, seen = append(left, name), append(seen, text)
			}
		}
		waits, t.lastSeen = left, strings.Join(seen, "; ")
		return len(left) == 0, nil
	})
	if err != nil {
		return &restError{waits, err}
	}
	for _, name := range services {
		if told[name] != "" && t.step.Kind == plan.Quiesce {
			t.note(t.step, "%s", told[name])
		}
	}
	return nil
}

func (t *task) quiescedNow(ctx context.Context, name string) (bool, string, error) {
	return t.askSwarm(ctx, func(ctx context.Context) (bool, string, error) {
		return t.Data.ServiceQuiesced(ctx, t.serviceShape(name))
	})
}

func (t *task) resumedNow(ctx context.Context, name string) (bool, string, error) {
	return t.askSwarm(ctx, func(ctx context.Context) (bool, string, error) {
		return t.Data.ServiceResumed(ctx, t.serviceShape(name))
	})
}

// resume gives a service its scale back, and forgets it: its owner may scale it to 0 afterwards.
func (t *task) resume(ctx context.Context, s Shape) error {
	t.releaseImagesLater(s.Service)
	if err := t.Data.ResumeService(ctx, s); err != nil || s.Scale == "" {
		return err
	}
	return t.runner.record(journal.Record{Type: journal.Rested, Service: s.Service})
}

// wakeUnneeded gives those services their scale back that no source needs any more. Where
// one does not get it now, the step that gives it to all does so.
func (t *task) wakeUnneeded(ctx context.Context) {
	needed := t.needed()
	for _, name := range t.step.Data.Services {
		if slices.Contains(needed, name) || ctx.Err() != nil {
			continue
		}
		call, cancel := context.WithTimeout(ctx, callTimeout)
		err := t.resume(call, t.serviceShape(name))
		cancel()
		if err != nil && !isA[*NoServiceError](err) {
			t.note(t.step, "%s does not get its scale back yet: %v", name, err)
		}
	}
}

// wake gives every service of the step its scale back, and names those that may be at rest
// still, with why.
func (t *task) wake(ctx context.Context) (resting []string, err error) {
	var failed []error
	for i, name := range t.step.Data.Services {
		err := t.tellService(ctx, "Giving the service "+name+" its scale back", name, t.resume)
		switch {
		case ctx.Err() != nil || t.mayAct() != nil:
			return append(resting, t.step.Data.Services[i:]...), errors.Join(append(failed, ctx.Err(), t.mayAct())...)
		case isA[*NoServiceError](err):
			t.note(t.step, "the service %s is gone: there is no scale to give back", name)
		case err != nil && t.runsAgain(ctx, name):
			t.note(t.step, "%s has its scale back; the next plan removes a label that it still has: %v", name, err)
		case err != nil:
			resting, failed = append(resting, name), append(failed, fmt.Errorf("%s: %w", name, err))
		}
	}
	return resting, errors.Join(failed...)
}

// runsAgain tells whether a service is seen to have its scale.
func (t *task) runsAgain(ctx context.Context, name string) bool {
	_, _, err := t.quiescedNow(ctx, name)
	return isA[*NotAtRestError](err)
}

// leftAtRest tells whether a service of the step has no tasks: an earlier try took them away.
func (t *task) leftAtRest(ctx context.Context) bool {
	return slices.ContainsFunc(t.step.Data.Services, func(name string) bool {
		_, _, err := t.quiescedNow(ctx, name)
		return err == nil
	})
}

// awaitServices waits for the tasks of the services, and records which do not come. That ends
// nothing: every service has its scale, and the data is read.
func (t *task) awaitServices(ctx context.Context) error {
	had := t.hadScale()
	for _, name := range t.step.Data.Services {
		if slices.Contains(had, name) {
			continue
		}
		err := t.awaitTasks(ctx, name)
		if err == nil || isA[*NoServiceError](err) {
			continue
		}
		if ctx.Err() != nil || t.mayAct() != nil {
			return nil
		}
		t.note(t.step, "every service has its scale back, but not yet its tasks: %s", t.lastSeen)
		if t.lastSeen == "" {
			continue
		}
		if err := t.record(journal.Record{Type: journal.Complain, Service: name, Text: t.lastSeen + ", though it has its scale back"}); err != nil {
			return err
		}
	}
	if err := t.untie(ctx, had, t.mention); err != nil {
		return err
	}
	return t.untie(ctx, slices.DeleteFunc(slices.Clone(t.step.Data.Services), func(name string) bool { return slices.Contains(had, name) }), t.complain)
}

// hadScale are the services that had their scale before the step, which only removes what is left of a rest. Whether
// their tasks run is not its matter: a node that has just joined gets them in a moment.
func (t *task) hadScale() []string {
	if t.seen.Swarm == nil || !t.step.GivesScaleBack() {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(t.step.Data.Services), func(name string) bool {
		s := t.seen.Swarm.Service(name)
		return s == nil || !s.ScaledBack
	})
}

// comesUp waits until a service is seen to have its tasks, or is gone, and says why it does. Nothing is
// being changed, so that an interrupt ends the wait.
func (t *task) comesUp(ctx context.Context, name, why string, late time.Time) bool {
	began := t.Clock.Now()
	for told := false; !t.isUp(ctx, name); told = true {
		if t.stopAsked() || !t.Clock.Now().Before(late) {
			return false
		}
		if !told {
			t.note(t.step, "%s; the tasks of %s are waited for until %s, or an interrupt", why, name, clock(late))
		}
		pause := min(t.Clock.Now().Sub(began)/10, 5*time.Second) // most services are up within seconds
		if t.sleep(ctx, max(t.req.PollEvery, pause)) != nil {
			return false
		}
	}
	return true
}

// isUp tells whether a service is seen to have its tasks, or is gone.
func (t *task) isUp(ctx context.Context, name string) bool {
	up, _, err := t.resumedNow(ctx, name)
	return (err == nil && up) || isA[*NoServiceError](err)
}

// awaitTasks waits until a service has its tasks again, but for those that no node can have.
func (t *task) awaitTasks(ctx context.Context, name string) error {
	less := ""
	err := t.poll(ctx, name+" has its tasks again", func(ctx context.Context) (bool, error) {
		done, seen, err := t.noteSeen(t.resumedNow(ctx, name))
		if done {
			less = seen
		}
		if isA[*NoServiceError](err) {
			err = final(err)
		}
		return done, err
	})
	if less != "" {
		t.note(t.step, "%s", less)
	}
	return err
}

// resumeData gives every service its scale back, waits for its tasks, and runs what comes
// after. Who took an application down says at the run's end that it is not up again.
func resumeData(ctx context.Context, t *task) error {
	resting, err := t.wake(ctx)
	if over := errors.Join(ctx.Err(), t.mayAct()); over != nil {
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
		return stepError(t.step, diag.ServicesNotResumed, "The scale could not be given back to "+strings.Join(resting, ", "),
			words.Sentence(words.Capital(oneText(err)))+" "+row.Meaning, row.Remedy, err)
	}
	return ctx.Err()
}

// boundWaits lets the waits of a step end after a time of their own, until what it gives is
// called.
func (t *task) boundWaits(limit time.Duration) (restore func()) {
	deadline, was := t.deadline, t.limit
	t.deadline, t.limit = t.Clock.Now().Add(limit), limit
	return func() { t.deadline, t.limit = deadline, was }
}

// wakeLeft gives services their scale back that an earlier run has left at rest, where this
// one is refused for the lock of a repository: a copy into it can take hours, and a run that
// gave the cluster's lock back needs no service at rest any more.
func (r *runner) wakeLeft(ctx context.Context) {
	for _, s := range r.plan.Steps {
		if !r.holdsCluster() || !s.GivesScaleBack() || s.Repository != "" || r.journal.Done(s.ID) {
			continue
		}
		t := r.task(s)
		if resting, err := t.wake(ctx); len(resting) > 0 {
			t.note(s, "%s may be at rest still: %v", strings.Join(resting, ", "), err)
		} else {
			t.note(s, "%s: the scale that an earlier run took is given back, whatever else this run can do", strings.Join(s.Data.Services, ", "))
		}
	}
}

// wakeForgotten gives services their scale back that are at rest for nobody any more, since this run
// has the cluster's lock. Whoever took their tasks has died, and the plan leaves them to that run,
// which passed for one at work when it was made. The next plan may be a day away.
func (r *runner) wakeForgotten(ctx context.Context) {
	older := func(repo state.Repository) bool { return repo.Lock != nil && !repo.Lock.Cluster } // a run that knows no other lock
	if !r.holdsCluster() || r.Data == nil || r.plan.Recovery != nil || slices.ContainsFunc(r.seen.Repositories, older) {
		return
	}
	r.wakeAtRest(ctx)
}

// recovered tells whether nothing is left of a recovery but commands that judge the swarm, and hosts that
// are let back into it.
func (r *runner) recovered() bool {
	return r.plan.Recovery != nil && !slices.ContainsFunc(r.plan.Steps, func(s plan.Step) bool {
		return s.OfRecovery() && !s.Kind.Judges() && !r.plan.LetsBack(s) && r.Remains(s)
	})
}

// wakeRecovered gives services their scale back once a recovery has brought the swarm back. When it was
// planned nobody could see those that a run had brought to rest which was cut as the quorum was lost.
func (r *runner) wakeRecovered(ctx context.Context) {
	if r.plan.Recovery == nil || r.services.recovered || r.Data == nil || r.replacesSwarm() || r.look(ctx) != nil || r.seen.Swarm == nil {
		return
	}
	if r.claimCluster(ctx) != nil || !r.ownsCluster() {
		return
	}
	r.services.recovered = true
	r.wakeAtRest(ctx)
}

// wakeAtRest gives the services their scale back that are at rest, and that no step of the plan is for.
func (r *runner) wakeAtRest(ctx context.Context) {
	names := slices.DeleteFunc(plan.AtRest(r.seen), func(name string) bool {
		return slices.ContainsFunc(r.plan.Steps, func(s plan.Step) bool {
			return s.Data != nil && slices.Contains(s.Data.Services, name) || s.RestoresData() && slices.Contains(s.DataRestore.Services, name)
		})
	})
	if len(names) == 0 {
		return
	}
	t := r.task(plan.Step{Kind: plan.Resume, Data: &plan.DataWork{Services: names}, TimeoutSeconds: 60})
	text := "a run has died that had brought services to rest; they have their scale back: " + strings.Join(names, ", ")
	if resting, err := t.wake(ctx); len(resting) > 0 {
		text = fmt.Sprintf("%s may be at rest since a run died, and the next plan gives them their scale back: %v", strings.Join(resting, ", "), err)
	}
	r.emit(Event{Type: Note, Text: text})
	r.services.scaledBack, r.services.tied = names, append(r.services.tied, names...)
}

// wokenPatience is how long a command that judges the swarm waits for services that were at rest.
const wokenPatience = 2 * time.Minute

// awaitWoken waits for the tasks of the services that this run has given their scale back. Where they do
// not come, the command that is next says what is missing.
func (r *runner) awaitWoken(ctx context.Context, next plan.Step) {
	if next.Kind != plan.Check {
		return
	}
	t := r.task(plan.Step{Kind: plan.Resume, Data: &plan.DataWork{Services: r.services.scaledBack}})
	late := r.Clock.Now().Add(wokenPatience)
	for _, name := range r.services.scaledBack {
		t.comesUp(ctx, name, "a command judges the swarm next", late)
	}
	r.services.scaledBack = nil
}
