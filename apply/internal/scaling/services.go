// Package scaling stops services and gives them their scale back, with their images and on the nodes with their data.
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
	"github.com/requeen/requeen/apply/journal"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// Services is what a run knows of the services that it has scaled.
type Services struct {
	*step.Shared
	Data         ports.Data
	Applications ports.Applications
	ImageHolders ports.ImageHolders

	// Each node has volumes of its own. A service that was brought to rest is tied to the node that has its data
	// (state.HomeIn) until its tasks run there again.
	Homes     map[string]state.Home   // the nodes with their volumes, on which they are to start again
	SlotHomes map[string][]state.Home // the same for each slot of a service, in their order
	Tied      []string                // they have their scale back, and nobody has waited for their tasks
	Awaited   bool                    // a step has waited for all services
	Complain  func(text string) error // of the resume step of a restore into a living swarm, which fails for a service away from its data

	// OnlyDisposable tells, by service, that all of its data at Homes are disposable. It may then start elsewhere.
	OnlyDisposable map[string]bool

	scaledBack []string // a dead run had left them without tasks
	recovered  bool     // those of a recovered swarm have their scale back
	holders    holders
}

// Task acts on services for a step.
type Task struct {
	*step.Task
	all *Services
}

// For returns the actions on services for a step.
func (r *Services) For(t *step.Task) *Task { return &Task{t, r} }

func (r *Services) task(s plan.Step) *Task { return r.For(r.NewTask(s)) }

// ServiceShape is what a port is told of a service.
func (t *Task) ServiceShape(name string) ports.Shape {
	s := ports.Shape{Cluster: t.Plan.Cluster, SwarmID: t.Plan.SwarmID, Token: t.Locks.HighestLock(), Through: t.Through(), Engines: t.EngineNodes(), Service: name, Scale: t.Journal.Rested[name],
		Slots: t.all.SlotHomes[name]}
	if t.Step.Data == nil { // the data are restored, and are on its own nodes
		return s
	}
	for _, d := range t.Step.Data.Sources {
		if h := t.Seen.Host(d.Node); h != nil && h.Engine.NodeID != "" && !slices.Contains(s.DataOn, h.Engine.NodeID) {
			s.DataOn = append(s.DataOn, h.Engine.NodeID)
		}
	}
	return s
}

// TellService has an effect on a service through those managers that may take it.
func (t *Task) TellService(ctx context.Context, doing, name string, tell func(context.Context, ports.Shape) error) error {
	return t.TellSwarm(ctx, doing, func(ctx context.Context) error { return tell(ctx, t.ServiceShape(name)) })
}

// AdaptService changes one service, and returns what it has now. One that is gone needs no change.
func (t *Task) AdaptService(ctx context.Context, doing, name string, change ports.Adaptation) (changes []string, err error) {
	err = t.TellService(ctx, doing+" the service "+name, name, func(ctx context.Context, s ports.Shape) (err error) {
		change.Shape = s
		changes, err = t.all.Applications.AdaptService(ctx, change)
		return err
	})
	if runerr.IsA[*ports.NoServiceError](err) {
		return changes, nil
	}
	return changes, err
}

func (t *Task) QuiescedNow(ctx context.Context, name string) (bool, string, error) {
	return t.AskSwarm(ctx, func(ctx context.Context) (bool, string, error) {
		return t.all.Data.ServiceQuiesced(ctx, t.ServiceShape(name))
	})
}

func (t *Task) ResumedNow(ctx context.Context, name string) (bool, string, error) {
	return t.AskSwarm(ctx, func(ctx context.Context) (bool, string, error) {
		return t.all.Data.ServiceResumed(ctx, t.ServiceShape(name))
	})
}

// Resume gives a service its scale back, and forgets it: its owner may scale it to 0 afterwards.
func (t *Task) Resume(ctx context.Context, s ports.Shape) error {
	t.all.ReleaseHoldersLater(s.Service)
	if err := t.all.Data.ResumeService(ctx, s); err != nil || s.Scale == "" {
		return err
	}
	return t.Run.Record(journal.Record{Type: journal.Rested, Service: s.Service})
}

// Wake gives every service of the step its scale back, and names those that may be at rest
// still, with why.
func (t *Task) Wake(ctx context.Context) (resting []string, err error) {
	var failed []error
	for i, name := range t.Step.Data.Services {
		err := t.TellService(ctx, "Giving the service "+name+" its scale back", name, t.Resume)
		switch {
		case ctx.Err() != nil || t.Locks.MayAct() != nil:
			return append(resting, t.Step.Data.Services[i:]...), errors.Join(append(failed, ctx.Err(), t.Locks.MayAct())...)
		case runerr.IsA[*ports.NoServiceError](err):
			t.Note(t.Step, "the service %s is gone: there is no scale to give back", name)
		case err != nil && t.runsAgain(ctx, name):
			t.Note(t.Step, "%s has its scale back; the next plan removes a label that it still has: %v", name, err)
		case err != nil:
			resting, failed = append(resting, name), append(failed, fmt.Errorf("%s: %w", name, err))
		}
	}
	return resting, errors.Join(failed...)
}

// runsAgain tells whether a service is seen to have its scale.
func (t *Task) runsAgain(ctx context.Context, name string) bool {
	_, _, err := t.QuiescedNow(ctx, name)
	return runerr.IsA[*ports.NotAtRestError](err)
}

// ComesUp waits until a service is seen to have its tasks, or is gone, and says why it does. Nothing is
// being changed, so that an interrupt ends the wait.
func (t *Task) ComesUp(ctx context.Context, name, why string, late time.Time) bool {
	isUp, isAnnounced := false, false
	_ = health.Poll(ctx, t.Clock, late, t.Request.PollEvery, func() (bool, error) { // its only error is the context's
		if isUp = t.isUp(ctx, name); isUp || t.StopAsked() {
			return true, nil
		}
		if !isAnnounced && t.Clock.Now().Before(late) {
			t.Note(t.Step, "%s; the tasks of %s are waited for until %s, or an interrupt", why, name, step.TimeOfDay(late))
		}
		isAnnounced = true
		return false, nil
	})
	return isUp
}

// isUp tells whether a service is seen to have its tasks, or is gone.
func (t *Task) isUp(ctx context.Context, name string) bool {
	up, _, err := t.ResumedNow(ctx, name)
	return (err == nil && up) || runerr.IsA[*ports.NoServiceError](err)
}

// RestartLeftByEarlierRun gives services their scale back that an earlier run has left at rest, where this
// one is refused for the lock of a repository: a copy into it can take hours, and a run that
// gave the cluster's lock back needs no service at rest any more.
func (r *Services) RestartLeftByEarlierRun(ctx context.Context) {
	for _, s := range r.Plan.Steps {
		if !r.Locks.HoldsCluster() || !s.GivesScaleBack() || s.Repository != "" || r.Journal.Done(s.ID) {
			continue
		}
		t := r.task(s)
		if resting, err := t.Wake(ctx); len(resting) > 0 {
			t.Note(s, "%s may be at rest still: %v", strings.Join(resting, ", "), err)
		} else {
			t.Note(s, "%s: the scale that an earlier run took is given back, whatever else this run can do", strings.Join(s.Data.Services, ", "))
		}
	}
}

// RestartLeftByDeadRun gives services their scale back that are at rest for nobody any more, since this run
// has the cluster's lock. Whoever took their tasks has died, and the plan leaves them to that run,
// which passed for one at work when it was made. The next plan may be a day away.
func (r *Services) RestartLeftByDeadRun(ctx context.Context) {
	older := func(repo state.Repository) bool { return repo.Lock != nil && !repo.Lock.Cluster } // a run that knows no other lock
	if !r.Locks.HoldsCluster() || r.Data == nil || r.Plan.Recovery != nil || slices.ContainsFunc(r.Seen.Repositories, older) {
		return
	}
	r.wakeAtRest(ctx)
}

// RestartAfterRecovery gives services their scale back once a recovery has brought the swarm back. When it was
// planned nobody could see those that a run had brought to rest which was cut as the quorum was lost.
func (r *Services) RestartAfterRecovery(ctx context.Context) {
	if r.Plan.Recovery == nil || r.recovered || r.Data == nil || r.Locks.ReplacesSwarm() || r.Observe(ctx) != nil || r.Seen.Swarm == nil {
		return
	}
	if r.Locks.ClaimCluster(ctx) != nil || !r.Locks.OwnsCluster() {
		return
	}
	r.recovered = true
	r.wakeAtRest(ctx)
}

// wakeAtRest gives the services their scale back that are at rest, and that no step of the plan is for.
func (r *Services) wakeAtRest(ctx context.Context) {
	names := slices.DeleteFunc(plan.AtRest(r.Seen), func(name string) bool {
		return slices.ContainsFunc(r.Plan.Steps, func(s plan.Step) bool {
			return s.Data != nil && slices.Contains(s.Data.Services, name) || s.RestoresData() && slices.Contains(s.DataRestore.Services, name)
		})
	})
	if len(names) == 0 {
		return
	}
	t := r.task(plan.Step{Kind: plan.Resume, Data: &plan.DataWork{Services: names}, TimeoutSeconds: 60})
	text := "a run has died that had brought services to rest; they have their scale back: " + strings.Join(names, ", ")
	if resting, err := t.Wake(ctx); len(resting) > 0 {
		text = fmt.Sprintf("%s may be at rest since a run died, and the next plan gives them their scale back: %v", strings.Join(resting, ", "), err)
	}
	r.Emit(ports.Event{Type: ports.Note, Text: text})
	r.scaledBack, r.Tied = names, append(r.Tied, names...)
}

// wokenPatience is how long a command that judges the swarm waits for services that were at rest.
const wokenPatience = 2 * time.Minute

// AwaitBeforeCheck waits for the tasks of the services that this run has given their scale back. Where they do
// not come, the command that is next says what is missing.
func (r *Services) AwaitBeforeCheck(ctx context.Context, next plan.Step) {
	if next.Kind != plan.Check {
		return
	}
	t := r.task(plan.Step{Kind: plan.Resume, Data: &plan.DataWork{Services: r.scaledBack}})
	late := r.Clock.Now().Add(wokenPatience)
	for _, name := range r.scaledBack {
		t.ComesUp(ctx, name, "a command judges the swarm next", late)
	}
	r.scaledBack = nil
}

// HomeNode is the node of a home, nil where the swarm does not have it.
func (r *Services) HomeNode(home state.Home) *state.SwarmNode {
	return lists.Pointer(r.Seen.Swarm.Nodes, home.Is)
}

// Untie frees services whose tasks run again where their data are, and records which do not.
func (t *Task) Untie(ctx context.Context, names []string, complain func(text string) error) error {
	tied := func(name string) bool {
		s := t.Seen.Swarm.Service(name)
		return s != nil && s.Home != ""
	}
	if t.Seen.Swarm == nil || len(t.all.Homes) == 0 && !slices.ContainsFunc(names, tied) || t.Observe(ctx) != nil || t.Seen.Swarm == nil {
		return ctx.Err()
	}
	for _, name := range names {
		if !tied(name) {
			continue
		}
		s := t.Seen.Swarm.Service(name)
		if s.Unplaced > 0 && len(s.RunsOn) == 0 {
			if err := complain(describe(health.Service(t.Seen, name))); err != nil {
				return err
			}
			continue
		}
		if !s.ScaledBack { // another run has brought it to rest since
			continue
		}
		call, cancel := context.WithTimeout(ctx, runstate.CallTimeout)
		err := t.all.Data.ResumeService(call, t.ServiceShape(name))
		cancel()
		if err != nil {
			t.Note(t.Step, "%s stays tied to its node until the next plan: %v", name, err)
		}
	}
	return t.reportStrays(ctx, complain)
}

// describe returns a finding with its remedy.
func describe(f health.Finding) string {
	return "the service " + f.Name + " " + f.Text() + " " + f.Remedy
}

// untiePatience is how long the end of a run waits for services that nobody has waited for.
const untiePatience = time.Minute

// UntieFromNodes unties the services that nobody has waited for, as after a recovery. Where that can't be yet,
// since their node is still to join, or where others may act on the cluster again, the next plan does it.
func (r *Services) UntieFromNodes(ctx context.Context) error {
	for _, tie := range cmp.Or(r.Plan.Recovery, &plan.Recovery{}).Ties {
		r.Tied = lists.AppendNew(r.Tied, tie.Service)
	}
	if len(r.Tied) == 0 || r.Seen.Swarm == nil || !r.Locks.OwnsCluster() {
		return nil
	}
	t := r.task(plan.Step{Kind: plan.Resume, Data: &plan.DataWork{Services: r.Tied}})
	late := r.Clock.Now().Add(untiePatience)
	for _, name := range r.Tied {
		if r.Seen.Swarm == nil {
			return nil // no manager answers any more
		}
		s := r.Seen.Swarm.Service(name)
		if s == nil || s.Home == "" {
			continue
		}
		if n := t.all.HomeNode(s.Home); n != nil && n.Ready() && !r.Awaited {
			t.ComesUp(ctx, name, "it is tied to the node that has its data", late)
		}
	}
	if r.Complain != nil {
		return t.Untie(ctx, r.Tied, r.Complain)
	}
	return t.Untie(ctx, r.Tied, t.Mention)
}

// reportStrays records which services have started on another node than the one that has their data, as the
// swarm was seen last. The run owes each its way back.
func (t *Task) reportStrays(ctx context.Context, complain func(text string) error) error {
	var debts []state.Debt
	for _, name := range slices.Sorted(maps.Keys(t.all.Homes)) {
		if t.all.OnlyDisposable[name] {
			continue
		}
		s, home := t.Seen.Swarm.Service(name), t.all.HomeNode(t.all.Homes[name])
		if s == nil || home == nil || t.Listed(cluster.LoneNode(s)) == nil || t.all.Homes[name].Is(t.Listed(cluster.LoneNode(s))) {
			continue
		}
		node := cmp.Or(lists.Find(t.Seen.Hosts, func(h state.Host) bool { return h.IsNode(home.ID) }).Name, home.Hostname)
		isOfAllSlots := func(volume string) bool { return s.Replicas <= 1 || !strings.Contains(volume, ".Task.Slot") }
		volumes := lists.Map(lists.Filter(s.OwnVolumes, isOfAllSlots), func(volume string) state.NodeVolume {
			return state.NodeVolume{Volume: state.FillTask(volume, state.PlannedTask{Slot: 1, NodeID: home.ID}, home.Hostname), Node: node}
		})
		debts = append(debts, state.Debt{Name: name, Action: state.DebtRestarted, Replicas: 1, Volumes: volumes})
	}
	t.Owe(ctx, debts...)
	for _, f := range health.Judge(t.Seen, health.Expected{Owed: state.Owed{Debts: debts}}) {
		if f.State != health.WithoutData {
			continue
		}
		if err := complain(describe(f)); err != nil {
			return err
		}
	}
	return nil
}
