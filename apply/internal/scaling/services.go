// Package scaling scales swarm services to 0 and back up. It protects their volumes and images meanwhile, and restarts
// them on the nodes that hold their data.
package scaling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// ServiceScaler stops and restarts services for a run, and tracks the services that the run has scaled.
type ServiceScaler struct {
	*step.SharedRunState
	Data         ports.Data
	Applications ports.Applications
	Stopper      ports.Stopper

	// VolumeNodeByService maps each service to the node that holds its volumes. Volumes are local to a node, so a
	// stopped service is constrained to that node (state.HomeIn) until its tasks run there again.
	VolumeNodeByService map[string]state.Home
	// SlotNodesByService maps each replicated service to the node of each of its slots, in slot order.
	SlotNodesByService map[string][]state.Home
	// TemporarilyConstrainedServices lists the services that are scaled back up but may still have their temporary node
	// constraint.
	TemporarilyConstrainedServices []string
	// HasAwaitedAllServices is set once a step has waited for all services.
	HasAwaitedAllServices bool
	// FailRunForMisplacedService fails the run for a service that has started on a node without its data. The resume step of a
	// restore into a running swarm sets it. If it is nil, such a service is only noted.
	FailRunForMisplacedService func(text string) error

	// HasOnlyDisposableDataByService marks the services whose data on their node in Homes is all disposable. They may
	// start elsewhere.
	HasOnlyDisposableDataByService map[string]bool

	// servicesResumedAfterCrashedRun lists the services that a crashed run had left at 0, and this run has scaled up.
	servicesResumedAfterCrashedRun []string
	// hasResumedAfterRecovery is set once the stopped services of a recovered swarm were scaled up.
	hasResumedAfterRecovery bool
	protection              pruneProtection
}

// Task stops, restarts and changes services on behalf of one step.
type Task struct {
	*step.Task
	services *ServiceScaler
}

// ForStep returns a Task that acts on services on behalf of the given step.
func (r *ServiceScaler) ForStep(t *step.Task) *Task { return &Task{t, r} }

func (r *ServiceScaler) task(s document.Step) *Task { return r.ForStep(r.NewTask(s)) }

// ServiceRequest returns the request that ports get for an operation on the named service.
func (t *Task) ServiceRequest(name string) ports.Shape {
	s := ports.Shape{
		Cluster: t.Plan.Cluster,
		SwarmID: t.Plan.SwarmID,
		Token:   t.Locks.HighestLock(),
		Through: t.ManagersToCall(),
		Engines: t.NodesWithRunningEngine(),
		Service: name,
		Scale:   t.Journal.Rested[name],
		Slots:   t.services.SlotNodesByService[name],
	}
	if t.Step.Data == nil { // only backup steps list the nodes of their sources
		return s
	}
	for _, d := range t.Step.Data.Sources {
		if h := t.LatestObservation.Host(d.Node); h != nil && h.Engine.NodeID != "" &&
			!slices.Contains(s.DataOn, h.Engine.NodeID) {
			s.DataOn = append(s.DataOn, h.Engine.NodeID)
		}
	}
	return s
}

// ChangeService calls a port method that changes the named service, and retries while no manager accepts the change.
func (t *Task) ChangeService(
	ctx context.Context,
	doing, name string,
	change func(context.Context, ports.Shape) error,
) error {
	return t.ChangeSwarmWithRetry(ctx, doing, func(ctx context.Context) error { return change(ctx, t.ServiceRequest(name)) })
}

// AdaptServiceIfExists applies a change to one service, and returns descriptions of what was changed. A service that no longer
// exists is not an error. A change that replaces tasks is made once the service is held.
func (t *Task) AdaptServiceIfExists(
	ctx context.Context,
	doing, name string,
	change ports.Adaptation,
) (changes []string, err error) {
	var replaced []string
	if change.Tie == nil && !change.Stop { // A tie leaves the tasks alone, and a permanent stop has its own holder.
		replaced = []string{name}
	}
	err = t.HoldUpdatedServicesThen(ctx, replaced, func(ctx context.Context) error {
		return t.ChangeService(ctx, doing+" service "+name, name, func(ctx context.Context, s ports.Shape) (err error) {
			change.Shape = s
			changes, err = t.services.Applications.AdaptService(ctx, change)
			return err
		})
	})
	if runerr.IsA[*ports.NoServiceError](err) {
		return changes, nil
	}
	return changes, err
}

// HasNoTasksLeft reports whether a service that was scaled to 0 has no tasks left, with a description of its state.
func (t *Task) HasNoTasksLeft(ctx context.Context, name string) (bool, string, error) {
	return t.QueryOnceAndRefreshManagers(ctx, func(ctx context.Context) (bool, string, error) {
		return t.services.Data.ServiceQuiesced(ctx, t.ServiceRequest(name))
	})
}

// AreAllStopped reports whether all of the services are seen to be scaled to 0 and without tasks.
func (t *Task) AreAllStopped(ctx context.Context, names []string) bool {
	ctx, cancel := context.WithTimeout(ctx, runstate.HostCallTimeout)
	defer cancel()
	return !slices.ContainsFunc(names, func(name string) bool {
		isStopped, _, err := t.services.Data.ServiceQuiesced(ctx, t.ServiceRequest(name))
		return !isStopped || err != nil
	})
}

// RunsTasksAgain reports whether a service runs its tasks again, with a description of its state.
func (t *Task) RunsTasksAgain(ctx context.Context, name string) (bool, string, error) {
	return t.QueryOnceAndRefreshManagers(ctx, func(ctx context.Context) (bool, string, error) {
		return t.services.Data.ServiceResumed(ctx, t.ServiceRequest(name))
	})
}

// ScaleBackUp scales a service back up, and clears its saved scale in the journal, because its owner may scale it to 0
// afterwards.
func (t *Task) ScaleBackUp(ctx context.Context, s ports.Shape) error {
	t.services.MarkPlaceholdersForRemoval(s.Service)
	if err := t.services.Data.ResumeService(ctx, s); err != nil || s.Scale == "" {
		return err
	}
	return t.Run.Record(journal.Record{Type: journal.Rested, Service: s.Service})
}

// ScaleAllBackUp scales every service of the step back up. It returns the services that may still be stopped, and their
// errors.
func (t *Task) ScaleAllBackUp(ctx context.Context) (stopped []string, err error) {
	var failed []error
	for i, name := range t.Step.Data.Services {
		err := t.ChangeService(ctx, "Scaling service "+name+" back up", name, t.ScaleBackUp)
		switch {
		case ctx.Err() != nil || t.Locks.MayAct() != nil:
			return append(stopped, t.Step.Data.Services[i:]...), errors.Join(append(failed, ctx.Err(), t.Locks.MayAct())...)
		case runerr.IsA[*ports.NoServiceError](err):
			t.Note(t.Step, "Service %s no longer exists, so it is not scaled back up", name)
		case err != nil && t.isScaledUp(ctx, name):
			t.Note(t.Step, "%s is scaled back up, but keeps a temporary label until the next plan: %v", name, err)
		case err != nil:
			stopped, failed = append(stopped, name), append(failed, fmt.Errorf("%s: %w", name, err))
		}
	}
	return stopped, errors.Join(failed...)
}

// isScaledUp reports whether a service is observed to be scaled up again.
func (t *Task) isScaledUp(ctx context.Context, name string) bool {
	_, _, err := t.HasNoTasksLeft(ctx, name)
	return runerr.IsA[*ports.NotAtRestError](err)
}

// AwaitServiceRunningOrRemoved waits until the deadline for a service to run its tasks or be removed, and reports
// whether that happened. why is shown as the reason for the wait. An interrupt ends the wait, since nothing is being
// changed.
func (t *Task) AwaitServiceRunningOrRemoved(ctx context.Context, name, why string, deadline time.Time) bool {
	isUp, isAnnounced := false, false
	// its only error is the context's
	_ = health.PollUntilSteady(ctx, t.Clock, deadline, t.Request.PollEvery, func() (bool, error) {
		if isUp = t.isRunningOrRemoved(ctx, name); isUp || t.IsStopRequested() {
			return true, nil
		}
		if !isAnnounced && t.Clock.Now().Before(deadline) {
			t.Note(t.Step, "%s. Waiting for the tasks of %s until %s, or until you interrupt", words.Capital(why), name,
				step.TimeOfDay(deadline))
		}
		isAnnounced = true
		return false, nil
	})
	return isUp
}

// isRunningOrRemoved reports whether a service runs its tasks or no longer exists.
func (t *Task) isRunningOrRemoved(ctx context.Context, name string) bool {
	up, _, err := t.RunsTasksAgain(ctx, name)
	return (err == nil && up) || runerr.IsA[*ports.NoServiceError](err)
}

// ResumeServicesAfterLockFailure scales up the services that an earlier run has left stopped, when this run can't get a
// repository's lock. A copy into that repository can take hours, and a run that has released the cluster lock no longer
// needs any service stopped.
func (r *ServiceScaler) ResumeServicesAfterLockFailure(ctx context.Context) {
	for _, s := range r.Plan.Steps {
		onlyScalesBack := s.GivesScaleBack() && s.Repository == ""
		if !r.Locks.HoldsCluster() || !onlyScalesBack || r.Journal.Done(s.ID) {
			continue
		}
		t := r.task(s)
		if resting, err := t.ScaleAllBackUp(ctx); len(resting) > 0 {
			t.Note(s, "%s may still be scaled to 0: %v", strings.Join(resting, ", "), err)
		} else {
			t.Note(s, "Scaled %s back up, which an earlier run had left at 0",
				strings.Join(s.Data.Services, ", "))
		}
	}
}

// ResumeServicesOfCrashedRun scales up the services that a crashed run has left stopped. That run seemed active at planning
// time, so the plan has no steps for them, but it must have died if this run holds the cluster lock. The next plan may
// be a day away.
func (r *ServiceScaler) ResumeServicesOfCrashedRun(ctx context.Context) {
	if !r.Locks.HoldsCluster() || r.Plan.Recovery != nil {
		return
	}
	// A run that began while no manager answered has no cluster lock, so it may still be active.
	isLockedWithoutCluster := func(repo state.Repository) bool { return repo.Lock != nil && !repo.Lock.Cluster }
	if slices.ContainsFunc(r.LatestObservation.Repositories, isLockedWithoutCluster) {
		return
	}
	r.resumeStoppedServicesOutsidePlan(ctx)
}

// ResumeServicesAfterRecovery scales up stopped services once a recovery has brought the swarm back. The plan could not see
// the services that a run had stopped before the loss of the quorum interrupted it.
func (r *ServiceScaler) ResumeServicesAfterRecovery(ctx context.Context) {
	if r.Plan.Recovery == nil || r.hasResumedAfterRecovery {
		return
	}
	if r.Locks.IsReplacingSwarm() || r.Observe(ctx) != nil || r.LatestObservation.Swarm == nil {
		return
	}
	if r.Locks.TakePendingClusterLock(ctx) != nil || !r.Locks.HoldsOrSkipsClusterLock() {
		return
	}
	r.hasResumedAfterRecovery = true
	r.resumeStoppedServicesOutsidePlan(ctx)
}

// resumeStoppedServicesOutsidePlan scales up the services that an earlier run has stopped, and that no step of the plan handles.
func (r *ServiceScaler) resumeStoppedServicesOutsidePlan(ctx context.Context) {
	names := slices.DeleteFunc(plan.AtRest(r.LatestObservation), func(name string) bool {
		return slices.ContainsFunc(r.Plan.Steps, func(s document.Step) bool {
			if s.Data != nil && slices.Contains(s.Data.Services, name) {
				return true
			}
			return s.RestoresData() && slices.Contains(s.DataRestore.Services, name)
		})
	})
	if len(names) == 0 {
		return
	}
	t := r.task(document.Step{Kind: document.Resume, Data: &document.DataWork{Services: names}, TimeoutSeconds: 60})
	text := "Scaled these services back up, which an interrupted run had left at 0: " + strings.Join(names, ", ")
	if resting, err := t.ScaleAllBackUp(ctx); len(resting) > 0 {
		text = fmt.Sprintf("an interrupted run may have left %s scaled to 0. The next plan scales them back up: %v",
			strings.Join(resting, ", "), err)
	}
	r.Emit(ports.Event{Type: ports.Note, Text: text})
	r.servicesResumedAfterCrashedRun = names
	r.TemporarilyConstrainedServices = append(r.TemporarilyConstrainedServices, names...)
}

// resumedTasksTimeout is how long the run waits for restarted services before it runs a check command.
const resumedTasksTimeout = 2 * time.Minute

// AwaitResumedBeforeCheckCommand waits, if next runs a check command, for the tasks of the services that a crashed run had left
// stopped. If the tasks do not start, the check command reports what is missing.
func (r *ServiceScaler) AwaitResumedBeforeCheckCommand(ctx context.Context, next document.Step) {
	if next.Kind != document.Check {
		return
	}
	t := r.task(document.Step{Kind: document.Resume, Data: &document.DataWork{Services: r.servicesResumedAfterCrashedRun}})
	late := r.Clock.Now().Add(resumedTasksTimeout)
	for _, name := range r.servicesResumedAfterCrashedRun {
		t.AwaitServiceRunningOrRemoved(ctx, name, "a check command runs next", late)
	}
	r.servicesResumedAfterCrashedRun = nil
}

// SwarmNodeForHome returns the swarm node that home refers to, or nil if the swarm has no such node.
func (r *ServiceScaler) SwarmNodeForHome(home state.Home) *state.SwarmNode {
	return lists.FindPointer(r.LatestObservation.Swarm.Nodes, home.Is)
}

// RemoveTemporaryNodeConstraints removes the temporary node constraint from the named services that are scaled back up. It calls
// complain for each service that can't be scheduled, or that runs on a node without its data.
func (t *Task) RemoveTemporaryNodeConstraints(ctx context.Context, names []string, complain func(text string) error) error {
	tied := func(name string) bool {
		s := t.LatestObservation.Swarm.Service(name)
		return s != nil && s.Home != ""
	}
	if t.LatestObservation.Swarm == nil {
		return ctx.Err()
	}
	hasWork := len(t.services.VolumeNodeByService) > 0 || slices.ContainsFunc(names, tied)
	if !hasWork || t.Observe(ctx) != nil || t.LatestObservation.Swarm == nil {
		return ctx.Err()
	}
	for _, name := range names {
		if !tied(name) {
			continue
		}
		s := t.LatestObservation.Swarm.Service(name)
		if s.Unplaced > 0 && len(s.RunsOn) == 0 {
			if err := complain(describeFinding(health.JudgeService(t.LatestObservation, name))); err != nil {
				return err
			}
			continue
		}
		if !s.ScaledBack { // another run has stopped the service since
			continue
		}
		call, cancel := context.WithTimeout(ctx, runstate.HostCallTimeout)
		err := t.services.Data.ResumeService(call, t.ServiceRequest(name))
		cancel()
		if err != nil {
			t.Note(t.Step, "%s stays tied to its node until the next plan: %v", name, err)
		}
	}
	return t.reportMisplacedServices(ctx, complain)
}

// describeFinding returns the message for a service's health finding, including the remedy.
func describeFinding(f health.Finding) string {
	return "the service " + f.Name + " " + f.Text() + " " + f.Remedy
}

// constrainedTasksTimeout is how long the end of a run waits for the tasks of constrained services that no step has
// waited for.
const constrainedTasksTimeout = time.Minute

// RemoveRemainingConstraints removes the temporary node constraints that remain at the end of a run, as after a
// recovery. It leaves a constraint to the next plan if the node has yet to join, or if the run has released the cluster
// lock.
func (r *ServiceScaler) RemoveRemainingConstraints(ctx context.Context) error {
	if r.Plan.Recovery != nil {
		for _, tie := range r.Plan.Recovery.Ties {
			r.TemporarilyConstrainedServices = lists.AppendIfAbsent(r.TemporarilyConstrainedServices, tie.Service)
		}
	}
	if len(r.TemporarilyConstrainedServices) == 0 || r.LatestObservation.Swarm == nil || !r.Locks.HoldsOrSkipsClusterLock() {
		return nil
	}
	t := r.task(document.Step{Kind: document.Resume, Data: &document.DataWork{Services: r.TemporarilyConstrainedServices}})
	late := r.Clock.Now().Add(constrainedTasksTimeout)
	for _, name := range r.TemporarilyConstrainedServices {
		if r.LatestObservation.Swarm == nil {
			return nil // no manager answers any more
		}
		s := r.LatestObservation.Swarm.Service(name)
		if s == nil || s.Home == "" {
			continue
		}
		if n := t.services.SwarmNodeForHome(s.Home); n != nil && n.Ready() && !r.HasAwaitedAllServices {
			t.AwaitServiceRunningOrRemoved(ctx, name, "the service is tied to the node that has its data", late)
		}
	}
	if r.FailRunForMisplacedService != nil {
		return t.RemoveTemporaryNodeConstraints(ctx, r.TemporarilyConstrainedServices, r.FailRunForMisplacedService)
	}
	return t.RemoveTemporaryNodeConstraints(ctx, r.TemporarilyConstrainedServices, t.EmitNote)
}

// reportMisplacedServices calls complain for each service that was last observed on another node than the one with its
// data. It records a pending check that the service returns to its data.
func (t *Task) reportMisplacedServices(ctx context.Context, complain func(text string) error) error {
	var debts []state.Debt
	for _, name := range slices.Sorted(maps.Keys(t.services.VolumeNodeByService)) {
		if t.services.HasOnlyDisposableDataByService[name] {
			continue
		}
		s, home := t.LatestObservation.Swarm.Service(name), t.services.SwarmNodeForHome(t.services.VolumeNodeByService[name])
		if s == nil || home == nil {
			continue
		}
		if current := t.SwarmNode(cluster.LoneNode(s)); current == nil || t.services.VolumeNodeByService[name].Is(current) {
			continue
		}
		node := cmp.Or(lists.Find(t.LatestObservation.Hosts, func(h state.Host) bool {
			return h.IsNode(home.ID)
		}).Name, home.Hostname)
		isOfAllSlots := func(volume string) bool { return s.Replicas <= 1 || !strings.Contains(volume, ".Task.Slot") }
		volumes := lists.Map(lists.Filter(s.OwnVolumes, isOfAllSlots), func(volume string) state.NodeVolume {
			return state.NodeVolume{
				Volume: state.ExpandTaskTemplate(volume, state.PlannedTask{Slot: 1, NodeID: home.ID}, home.Hostname),
				Node:   node,
			}
		})
		debts = append(debts, state.Debt{Name: name, Action: state.ActionRestarted, Replicas: 1, Volumes: volumes})
	}
	t.AddPendingChecks(ctx, debts...)
	for _, f := range health.Judge(t.LatestObservation, health.Expected{Owed: state.Owed{Debts: debts}}) {
		if f.State != health.WithoutData {
			continue
		}
		if err := complain(describeFinding(f)); err != nil {
			return err
		}
	}
	return nil
}
