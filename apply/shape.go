package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

// addShapeKinds adds the steps that change a cluster's shape to the table. All of them
// can be begun anew, and the probe of each sees its effect, so that a run that was
// cut anywhere is gone on with by what is there.
func (r *runner) addShapeKinds(table kindTable) {
	addKinds(table, plan.ForShape, map[plan.Kind]kind{
		plan.Join:          shapeKind(saysRole, addingManager(joinNodeKind)),
		plan.Promote:       shapeKind(saysEntry, addingManager(promoteKind)),
		plan.Demote:        shapeKind(saysEntry, demoteKind),
		plan.Leave:         shapeKind(saysLeaving, leaveKind),
		plan.RemoveNode:    shapeKind(saysEntry, removeNodeKind),
		plan.UpdateNode:    shapeKind(saysChange, updateNodeKind),
		plan.UpdateSwarm:   shapeKind(saysSetting, updateSwarmKind),
		plan.Rebalance:     shapeKind(saysService, rebalanceKind),
		plan.TieService:    shapeKind(saysTie, kind{guard: guardPlacement, act: tieService}),
		plan.AwaitServices: shapeKind(saysWait, kind{wait: awaitPlaced}),
		plan.Start:         shapeKind(saysComing, kind{probe: probeComeBack, guard: guardComeBack, act: startAgain, wait: waitComeBack}),
		plan.Unlock:        shapeKind(saysComing, kind{probe: probeComeBack, guard: guardComeBack, wait: waitComeBack}),
	})
	addKinds(table, plan.ForData, map[plan.Kind]kind{
		plan.CopyAhead: {payload: dataPayload, guard: guardDataRestore, act: copyAhead},
	})
}

// shapeKind completes a kind with its payload, and with what the probes of all kinds have in common: a plan that was
// carried out is not carried out again.
func shapeKind(needs payload, k kind) kind {
	probe := k.probe
	k.payload = needs.check
	k.probe = func(ctx context.Context, t *task) (bool, string, error) {
		if probe != nil {
			// What can't be probed is found out by doing it.
			if done, seen, err := probe(ctx, t); err == nil && done || err != nil && ctx.Err() != nil {
				return done, seen, err
			}
		}
		switch {
		case !t.afresh():
			return false, "", nil
		case t.overtaken():
			return true, "it was carried out, and a later step of this plan has undone it", nil
		}
		return false, "", t.stale([]plan.Change{t.carriedOut()})
	}
	return k
}

var (
	joinNodeKind   = shaping{"Joining the swarm", "%s is in the swarm", guardJoin, Shaper.JoinNode, Shaper.NodeReady}.kind()
	promoteKind    = shaping{"Promoting the node", "%s is a reachable manager", guardPromote, Shaper.SetRole, Shaper.HasRole}.kind()
	removeNodeKind = shaping{"Removing the entry", "the entry of %s is gone", guardRemove, Shaper.RemoveNode, Shaper.IsRemoved}.kind()
	demoteKind     = shaping{"Demoting the manager", "%s is no manager any more", guardDemote, Shaper.SetRole, Shaper.HasRole}.kind()
	leaveKind      = shaping{"Leaving the swarm", "%s has left the swarm", guardLeave, Shaper.LeaveSwarm, Shaper.HasLeft}.kind()
)

// shaping is a change that is told once and then waited for.
type shaping struct {
	doing string // as the subject of "failed"
	until string // what is waited for, of the node
	guard func(context.Context, *task) error
	tell  func(Shaper, context.Context, Shape) error
	has   func(Shaper, context.Context, Shape) (bool, string, error)
}

func (s shaping) kind() kind {
	return kind{
		guard: s.guard,
		probe: func(ctx context.Context, t *task) (bool, string, error) { return t.ask(ctx, s.has) },
		act:   func(ctx context.Context, t *task) error { return t.tell(ctx, s.doing, s.tell) },
		wait: func(ctx context.Context, t *task) (string, error) {
			return t.awaitChange(ctx, fmt.Sprintf(s.until, t.name()), s.has)
		},
	}
}

// awaitChange waits until the step's change is there, or the swarm has given it up.
func (t *task) awaitChange(ctx context.Context, what string, has func(Shaper, context.Context, Shape) (bool, string, error)) (string, error) {
	return t.pollSeen(ctx, what, func(ctx context.Context) (bool, string, error) {
		done, seen, err := t.ask(ctx, has)
		return done, seen, t.gaveUp(err)
	})
}

// asWorker is how long an engine that runs has, from its demotion on, to get the certificate of a
// worker. It takes 6 s, and nobody but that engine tells (docs/background/engine-versions.md).
const asWorker = 30 * time.Second

// awaitWorker waits until a manager that this plan has demoted is a worker by its certificate, too.
// Removed before that, it joins the raft again as a member that no list has: the swarm then needs a
// larger quorum, and loses it with nobody knowing why.
func (t *task) awaitWorker(ctx context.Context) error {
	at := slices.IndexFunc(t.plan.Steps, func(s plan.Step) bool { return s.Kind == plan.Demote && t.task(s).entry() == t.entry() })
	if n := t.listed(t.entry()); at < 0 || n != nil && n.Down() { // unlisted while the others elect a leader
		return nil
	}
	until := t.journal.Outcomes[t.plan.Steps[at].ID].At.Add(asWorker)
	return t.poll(ctx, t.name()+" has the certificate of a worker", func(context.Context) (bool, error) {
		return !t.Clock.Now().Before(until), nil
	})
}

// shape is what a port is told of the step.
func (t *task) shape() Shape {
	s := Shape{ID: t.shapeID(), Cluster: t.plan.Cluster, SwarmID: t.plan.SwarmID, Node: t.step.Node, Entry: t.entry(),
		Token: t.highestLock(), Through: t.through(), Engines: t.engineNodes(), Service: t.step.Service, Routine: t.routine,
		Mark: fmt.Sprintf("%.12s-%d", digestHex(t.req.Digest), t.step.ID)}
	s.Host = t.host(t.step.Node)
	switch t.step.Kind {
	case plan.Join:
		s.Role, s.Availability = t.step.Join.Role, t.step.Join.Availability
	case plan.Promote:
		s.Role = state.RoleManager
	case plan.Start, plan.Unlock:
		s.Role = state.RoleWorker
		if n := t.listed(t.step.NodeID); n != nil {
			s.Role = n.Role
		}
	case plan.Demote:
		s.Role = state.RoleWorker
	}
	if change := t.step.Change; change != nil {
		s.Availability, s.Labels = change.Availability, change.Labels
	}
	if settings := t.step.Settings; settings != nil {
		s.Settings = *settings
	}
	if to := t.step.KeyTo; to != nil {
		s.KeyTo = *to
	}
	return s
}

// shapeID is in the form of the ID of a recovery: what it leaves in the swarm of an
// unlock key is gone on with by either.
func (t *task) shapeID() string {
	return fmt.Sprintf("%s-%.6s", t.plan.PlannedAt.UTC().Format(state.IDTime), digestHex(t.req.Digest))
}

// entry is the swarm's ID of the node that the step is about; "" is the host's own
// present one, which nobody knew when the plan was made.
func (t *task) entry() string {
	if t.step.Entry == "" && t.step.Kind != plan.UpdateNode && t.step.Kind != plan.Join {
		return t.step.NodeID
	}
	return t.step.Entry
}

// called is what the step is on, in a word: the node as declared, else as the swarm
// calls it.
func (t *task) called() string {
	if t.step.OnRepository() {
		return t.step.Repository
	}
	if t.step.Node != "" {
		return t.step.Node
	}
	if n := t.listed(t.step.Entry); n != nil && n.Hostname != "" {
		return n.Hostname
	}
	return t.step.Entry
}

// name is called with the ID of an entry that no node block declares: hostnames are
// not unique.
func (t *task) name() string {
	if name := t.called(); t.step.Node != "" || t.step.OnRepository() || name == t.step.Entry {
		return name
	}
	return t.called() + " (" + t.step.Entry + ")"
}

// ask looks once whether the step's change is there.
func (t *task) ask(ctx context.Context, has func(Shaper, context.Context, Shape) (bool, string, error)) (bool, string, error) {
	return t.noteSeen(t.askSwarm(ctx, func(ctx context.Context) (bool, string, error) { return has(t.Shaper, ctx, t.shape()) }))
}

// askSwarm asks one question within callTimeout. Where no manager answers it looks for those that may.
func (t *task) askSwarm(ctx context.Context, question func(context.Context) (bool, string, error)) (bool, string, error) {
	call, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	done, seen, err := question(call)
	t.lookElsewhere(ctx, err)
	return done, seen, err
}

// tell has the step's effect.
func (t *task) tell(ctx context.Context, doing string, tell func(Shaper, context.Context, Shape) error) error {
	return t.tellSwarm(ctx, doing, func(ctx context.Context) error { return tell(t.Shaper, ctx, t.shape()) })
}

// tellSwarm has an effect through those that may take it: a leader that is demoted, or is
// lost, is followed by another.
func (t *task) tellSwarm(ctx context.Context, doing string, act func(context.Context) error) error {
	var refused error
	return t.insist(ctx, doing, func(ctx context.Context) error {
		t.lookElsewhere(ctx, refused)
		refused = act(ctx)
		return refused
	})
}

// insist has an effect that does no harm when it is had twice. While no manager takes
// it, as before a new leader is elected, or the swarm is updating the service that is to be
// changed, it is asked for again until the step's time is over.
func (t *task) insist(ctx context.Context, doing string, act func(context.Context) error) error {
	return t.acts(ctx, doing, func(ctx context.Context) error {
		for told := false; ; told = true {
			err := act(ctx)
			var updating *UpdatingError
			if !errors.Is(err, ErrNoManager) && !errors.As(err, &updating) || !t.Clock.Now().Before(t.deadline) {
				return err
			}
			if !told {
				why := "no manager takes it now"
				if updating != nil {
					why = "an update is under way"
				}
				t.note(t.step, "%s; it is asked again until %s: %v", why, clock(t.deadline), err)
			}
			if over := t.sleep(ctx, t.req.PollEvery); errors.Is(over, context.DeadlineExceeded) {
				return err // which says more than that its time is over
			} else if over != nil {
				return over
			}
			if err := t.mayAct(); err != nil {
				return err
			}
		}
	})
}

// lookElsewhere observes again where no manager answered.
func (t *task) lookElsewhere(ctx context.Context, err error) {
	if !errors.Is(err, ErrNoManager) {
		return
	}
	if st, err := t.Observer.Observe(ctx); err == nil {
		t.seen = st
	}
}

// gaveUp makes an error final that no waiting mends: an engine that has been seen
// for a while to join no swarm, and an update that the swarm has stopped.
func (t *task) gaveUp(err error) error {
	var stopped *UpdateStoppedError
	if errors.As(err, &stopped) {
		return final(stepError(t.step, "", "The swarm does not finish the update of the service "+stopped.Service, words.Sentence(words.Capital(stopped.Error())),
			"Look at its tasks (docker service ps "+stopped.Service+"), fix what they say, then docker service update --force "+stopped.Service+" and run requeen apply again.", err))
	}
	var left *NotJoinedError
	if !errors.As(err, &left) {
		t.deadSince = time.Time{}
		return err
	}
	if t.deadSince.IsZero() {
		t.deadSince = t.Clock.Now()
	}
	if t.Clock.Now().Sub(t.deadSince) < deadAfter {
		return nil
	}
	return final(stepError(t.step, "", t.step.Node+" did not get into the swarm", words.Sentence(words.Capital(left.Error()))+" A join that fails leaves nothing of a swarm on the host.",
		"Fix what the engine says (journalctl -u "+t.host(t.step.Node).Service.Typed()+" on "+t.step.Node+" says more), then run requeen apply again: it joins it anew.", err))
}

// electionPatience is how long a swarm may be without a leader until that counts as
// lost (safety rule 27).
const electionPatience = 120 * time.Second

// awaitLeader waits, where a run is gone on with that changes the cluster's shape or backs
// it up, until a manager answers: the leader may have been demoted right before the cut, and
// another be elected only now.
func (r *runner) awaitLeader(ctx context.Context) error {
	if !r.result.Resumed || !r.Shapes() && !r.swarmLost() || r.seen.Swarm != nil {
		return nil
	}
	r.emit(Event{Type: Note, Text: "no manager answers for the swarm now; another may be about to lead it, so an election is waited for"})
	from := r.Clock.Now()
	if first := r.seen.FirstLookedAt; !first.IsZero() && first.Before(from) {
		from = first // this command has waited before
	}
	for late := from.Add(electionPatience); r.seen.Swarm == nil && r.Clock.Now().Before(late); {
		if r.stopAsked() {
			return ErrInterrupted
		}
		if err := r.sleep(ctx, max(r.req.PollEvery, time.Second)); err != nil {
			return err
		}
		if err := r.look(ctx); err != nil {
			return err
		}
	}
	return nil
}

// overtaken tells whether a later step of the plan removes the entry that the step is
// on, or gives it other labels: of what the step has made, once the plan was carried
// out, nothing is there to be seen.
func (t *task) overtaken() bool {
	return slices.ContainsFunc(t.plan.Steps, func(s plan.Step) bool {
		switch entry := t.task(s).entry(); {
		case s.ID <= t.step.ID || !s.Shapes():
			return false
		case s.Kind == plan.UpdateNode && t.step.Kind == plan.UpdateNode:
			return s.Node == t.step.Node && entry == t.entry() && s.Change.Labels != nil && t.step.Change.Labels != nil
		default:
			return s.Kind == plan.RemoveNode && t.entry() != "" && entry == t.entry()
		}
	})
}

// payload is what a step has to say of what it is to do, and whether one says it.
type payload struct {
	what string
	said func(plan.Step) bool
}

var (
	saysEntry   = payload{"which entry it is for", func(s plan.Step) bool { return s.Entry != "" || s.NodeID != "" }}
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

// check refuses a step that does not say what it is to do.
func (needs payload) check(s plan.Step) error {
	switch {
	case !needs.said(s):
		return fmt.Errorf("step %d (%s %s) does not say %s", s.ID, s.Kind, s.Node, needs.what)
	case s.Join != nil && s.Join.Keep:
		return fmt.Errorf("step %d (%s %s): only a recovery joins a host with the certificates that it has", s.ID, s.Kind, s.Node)
	}
	return nil
}

// carriesOut refuses a plan that there are no ports for.
func carriesOut(p Ports, pl *plan.Plan) error {
	if pl.Recovery != nil && p.Recoverer == nil {
		return errors.New("nothing here can carry a recovery out")
	}
	if restoresData(pl) && p.Recoverer == nil {
		return errors.New("nothing here can restore data")
	}
	for _, s := range pl.Steps {
		if s.Shapes() && p.Shaper == nil {
			return errors.New("nothing here can change a cluster's shape")
		}
		if s.BringsObjects() && p.Objects == nil {
			return errors.New("nothing here can bring objects back")
		}
		needsApplications := s.Kind == plan.LoadImage || s.Kind == plan.Adapt || s.Tie != nil
		if needsApplications && p.Applications == nil {
			return errors.New("nothing here can load images or adapt services")
		}
		hasContainers := len(s.Containers) > 0 || s.Await != nil && len(s.Await.Containers) > 0
		if hasContainers && p.Containers == nil {
			return errNoContainers
		}
		if s.Schedules() && p.Scheduler == nil {
			return errors.New("nothing here can put a schedule on a host")
		}
	}
	return nil
}
