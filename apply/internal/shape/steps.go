package shape

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/internal/restore"
	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/internal/scaling"
	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// Runner runs the steps of one plan that change a swarm's nodes and settings, or copy data for a move.
type Runner struct {
	*step.Shared
	Services *scaling.Services
	Restores *restore.Runner
	Shaper   ports.Shaper
	Hosts    ports.Hosts
}

// task holds the state of a running step that changes the swarm's nodes or settings.
type task struct {
	*step.Task
	runner   *Runner
	services *scaling.Task

	deadSince time.Time    // deadSince is when the joining engine was first seen to be in no swarm.
	unlocked  bool         // unlocked is set once Unlock was called.
	unchanged *state.State // unchanged is the observation from just before the step added a manager.
}

type kind = step.Kind[*task]

func (r *Runner) newTask(t *step.Task) *task {
	return &task{Task: t, runner: r, services: r.Services.For(t)}
}

func (r *Runner) task(s plan.Step) *task { return r.newTask(r.NewTask(s)) }

// AddKinds registers the steps that change a cluster's nodes and settings in the table. All of them can be repeated,
// and their probes detect finished work, so a run can resume after an interruption at any point.
func (r *Runner) AddKinds(table step.Table) {
	step.Add(table, plan.ForShape, r.newTask, map[plan.Kind]kind{
		plan.Init:          shapeKind(saysFirst, createSwarmKind),
		plan.Join:          shapeKind(saysRole, addingManager(joinNodeKind)),
		plan.Promote:       shapeKind(saysEntry, addingManager(promoteKind)),
		plan.Demote:        shapeKind(saysEntry, demoteKind),
		plan.Leave:         shapeKind(saysLeaving, leaveKind),
		plan.RemoveNode:    shapeKind(saysEntry, removeNodeKind),
		plan.UpdateNode:    shapeKind(saysChange, updateNodeKind),
		plan.UpdateSwarm:   shapeKind(saysSetting, updateSwarmKind),
		plan.Rebalance:     shapeKind(saysService, rebalanceKind),
		plan.TieService:    shapeKind(saysTie, kind{Guard: guardPlacement, Act: tieService}),
		plan.AwaitServices: shapeKind(saysWait, kind{Wait: awaitPlaced}),
		plan.Start:         shapeKind(saysComing, kind{Probe: probeComeBack, Guard: guardComeBack, Act: startAgain, Wait: waitComeBack}),
		plan.Unlock:        shapeKind(saysComing, kind{Probe: probeComeBack, Guard: guardComeBack, Wait: waitComeBack}),
	})
	step.Add(table, plan.ForData, r.newTask, map[plan.Kind]kind{
		plan.CopyAhead: {Payload: restore.DataPayload, Guard: func(ctx context.Context, t *task) error { return r.Restores.Guard(ctx, t.Task) }, Act: copyAhead},
	})
}

// shapeKind adds payload validation to a step kind, and extends its probe so that a plan that was already applied is
// not applied again.
func shapeKind(needs payload, k kind) kind {
	probe := k.Probe
	k.Payload = needs.check
	k.Probe = func(ctx context.Context, t *task) (bool, string, error) {
		if probe != nil {
			// If the probe fails, the step runs anyway.
			done, seen, err := probe(ctx, t)
			isCancelled := err != nil && ctx.Err() != nil
			if (err == nil && done) || isCancelled {
				return done, seen, err
			}
		}
		switch {
		case !t.Afresh():
			return false, "", nil
		case t.overtaken():
			return true, "it was carried out, and a later step of this plan has undone it", nil
		}
		return false, "", t.Stale([]plan.Change{t.CarriedOut()})
	}
	return k
}

var (
	joinNodeKind   = shaping{"Joining the swarm", "%s is in the swarm", guardJoin, ports.Shaper.JoinNode, ports.Shaper.NodeReady}.kind()
	promoteKind    = shaping{"Promoting the node", "%s is a reachable manager", guardPromote, ports.Shaper.SetRole, ports.Shaper.HasRole}.kind()
	removeNodeKind = shaping{"Removing the entry", "the entry of %s is gone", guardRemove, ports.Shaper.RemoveNode, ports.Shaper.IsRemoved}.kind()
	demoteKind     = shaping{"Demoting the manager", "%s is no manager any more", guardDemote, ports.Shaper.SetRole, ports.Shaper.HasRole}.kind()
	leaveKind      = shaping{"Leaving the swarm", "%s has left the swarm", guardLeave, ports.Shaper.LeaveSwarm, ports.Shaper.HasLeft}.kind()
)

// shaping describes a change to a node that is requested once and then polled until it is complete.
type shaping struct {
	doing string // doing names the action in error messages, as in "Joining the swarm failed".
	until string // until formats the awaited condition from the node's name.
	guard func(context.Context, *task) error
	tell  func(ports.Shaper, context.Context, ports.Shape) error // tell requests the change.
	// has reports whether the change is complete.
	has func(ports.Shaper, context.Context, ports.Shape) (bool, string, error)
}

func (s shaping) kind() kind {
	return kind{
		Guard: s.guard,
		Probe: func(ctx context.Context, t *task) (bool, string, error) { return t.ask(ctx, s.has) },
		Act:   func(ctx context.Context, t *task) error { return t.tell(ctx, s.doing, s.tell) },
		Wait: func(ctx context.Context, t *task) (string, error) {
			return t.awaitChange(ctx, fmt.Sprintf(s.until, t.Name()), s.has)
		},
	}
}

// awaitChange polls until the step's change is complete, or the swarm has given up on it.
func (t *task) awaitChange(ctx context.Context, what string, has func(ports.Shaper, context.Context, ports.Shape) (bool, string, error)) (string, error) {
	return t.PollSeen(ctx, what, func(ctx context.Context) (bool, string, error) {
		done, seen, err := t.ask(ctx, has)
		return done, seen, t.gaveUp(err)
	})
}

// asWorker is how long a running engine gets after its demotion to obtain a worker certificate. That takes 6 s, and
// only the engine itself can report it (docs/background/engine-versions.md).
const asWorker = 30 * time.Second

// awaitWorker waits until a manager that this plan has demoted has had time to obtain a worker certificate. A node that
// is removed earlier rejoins the Raft group as an unlisted member. The swarm then needs a larger quorum, and can lose
// it for no visible reason.
func (t *task) awaitWorker(ctx context.Context) error {
	at := slices.IndexFunc(t.Plan.Steps, func(s plan.Step) bool { return s.Kind == plan.Demote && t.runner.task(s).Entry() == t.Entry() })
	if n := t.Listed(t.Entry()); at < 0 || n != nil && n.Down() { // no node is listed during a leader election
		return nil
	}
	until := t.Journal.Outcomes[t.Plan.Steps[at].ID].At.Add(asWorker)
	return t.Poll(ctx, t.Name()+" has the certificate of a worker", func(context.Context) (bool, error) {
		return !t.Clock.Now().Before(until), nil
	})
}

// ask checks once whether the step's change is complete, and returns a description of what it saw.
func (t *task) ask(ctx context.Context, has func(ports.Shaper, context.Context, ports.Shape) (bool, string, error)) (bool, string, error) {
	return t.NoteSeen(t.AskSwarm(ctx, func(ctx context.Context) (bool, string, error) { return has(t.runner.Shaper, ctx, t.Shape()) }))
}

// tell requests the step's change from the Shaper port, and retries while no manager accepts it.
func (t *task) tell(ctx context.Context, doing string, tell func(ports.Shaper, context.Context, ports.Shape) error) error {
	return t.TellSwarm(ctx, doing, func(ctx context.Context) error { return tell(t.runner.Shaper, ctx, t.Shape()) })
}

// gaveUp marks an error as final if waiting can't fix it: the swarm has stopped a service's update, or a joining engine
// has been in no swarm for a while. It returns nil while that engine may still join, and other errors unchanged.
func (t *task) gaveUp(err error) error {
	if stopped, is := errors.AsType[*ports.UpdateStoppedError](err); is {
		return step.Final(runerr.OfStep(t.Step, "", "The swarm does not finish the update of the service "+stopped.Service, words.Sentence(words.Capital(stopped.Error())),
			"Look at its tasks (docker service ps "+stopped.Service+"), fix what they say, then docker service update --force "+stopped.Service+" and run requeen apply again.", err))
	}
	var left *ports.NotJoinedError
	if !errors.As(err, &left) {
		t.deadSince = time.Time{}
		return err
	}
	if t.deadSince.IsZero() {
		t.deadSince = t.Clock.Now()
	}
	if t.Clock.Now().Sub(t.deadSince) < runstate.DeadAfter {
		return nil
	}
	return step.Final(runerr.OfStep(t.Step, "", t.Step.Node+" did not get into the swarm", words.Sentence(words.Capital(left.Error()))+" A join that fails leaves nothing of a swarm on the host.",
		"Fix what the engine says (journalctl -u "+t.Host(t.Step.Node).Service.Typed()+" on "+t.Step.Node+" says more), then run requeen apply again: it joins it anew.", err))
}

// overtaken reports whether a later step of the plan removes the step's node or replaces its labels. The step's effect
// is then no longer visible after the plan was applied.
func (t *task) overtaken() bool {
	return slices.ContainsFunc(t.Plan.Steps, func(s plan.Step) bool {
		switch entry := t.runner.task(s).Entry(); {
		case s.ID <= t.Step.ID || !s.Shapes():
			return false
		case s.Kind == plan.UpdateNode && t.Step.Kind == plan.UpdateNode:
			isSameNode := s.Node == t.Step.Node && entry == t.Entry()
			return isSameNode && s.Change.Labels != nil && t.Step.Change.Labels != nil
		default:
			return s.Kind == plan.RemoveNode && t.Entry() != "" && entry == t.Entry()
		}
	})
}

// payload describes the fields that a step kind requires.
type payload struct {
	what string               // what names the required information in the error message.
	said func(plan.Step) bool // said reports whether a step has the required fields.
}

var (
	saysEntry   = payload{"which entry it is for", func(s plan.Step) bool { return s.Entry != "" || s.NodeID != "" }}
	saysFirst   = payload{"on which host the plan begins", func(s plan.Step) bool { return s.Node != "" && s.ID == 1 }}
	saysLeaving = payload{"which host leaves", func(s plan.Step) bool { return s.Node != "" && saysEntry.said(s) }}
	saysComing  = payload{"which node comes back", func(s plan.Step) bool { return s.Node != "" && s.NodeID != "" }}
	saysChange  = payload{"what is to change of which node", func(s plan.Step) bool { return s.Change != nil && (s.Entry != "" || s.Node != "") }}
	saysSetting = payload{"what is to change", func(s plan.Step) bool { return s.Settings != nil }}
	saysService = payload{"which service it is for", func(s plan.Step) bool { return s.Service != "" }}
	saysTie     = payload{"which service it ties", func(s plan.Step) bool { return s.Tie != nil && s.Tie.Service != "" }}
	saysWait    = payload{"which services it waits for", func(s plan.Step) bool { return s.Await != nil }}
	saysRole    = payload{"which host joins, in which role", func(s plan.Step) bool {
		return s.Node != "" && s.Join != nil && (s.Join.Role == state.RoleManager || s.Join.Role == state.RoleWorker)
	}}
)

// check returns an error if a step lacks the required fields, or joins a host in a way that only a recovery may.
func (needs payload) check(s plan.Step) error {
	switch {
	case !needs.said(s):
		return fmt.Errorf("step %d (%s %s) does not say %s", s.ID, s.Kind, s.Node, needs.what)
	case s.Join != nil && s.Join.Keep:
		return fmt.Errorf("step %d (%s %s): only a recovery joins a host with the certificates that it has", s.ID, s.Kind, s.Node)
	}
	return nil
}

// shapeNotReady returns the error for a node or settings step whose preparation has failed.
func shapeNotReady(s plan.Step, err error) error {
	return runerr.Unready(s, err, fmt.Sprintf("Step %d, %s, can't be made ready", s.ID, s.Kind), runerr.FixAndApply, "Nothing was changed by this try.")
}
