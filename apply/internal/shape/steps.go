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
	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// Runner runs the steps of one plan that change a swarm's nodes and settings, or copy data for a move.
type Runner struct {
	*step.SharedRunState
	Services *scaling.ServiceScaler
	Restores *restore.Runner
	Shaper   ports.Shaper
	Hosts    ports.Hosts
}

// task holds the state of a running step that changes the swarm's nodes or settings.
type task struct {
	*step.Task
	runner   *Runner
	services *scaling.Task

	outsideSwarmSince time.Time // outsideSwarmSince is when the joining engine was first seen to be in no swarm.
	hasUnlocked       bool      // hasUnlocked is set once Unlock was called.
	// observationBeforeAddingManager is the observation from just before the step added a manager.
	observationBeforeAddingManager *state.State
}

type kind = step.Kind[*task]

func (r *Runner) newTask(t *step.Task) *task {
	return &task{Task: t, runner: r, services: r.Services.ForStep(t)}
}

func (r *Runner) task(s document.Step) *task { return r.newTask(r.NewTask(s)) }

// RegisterStepKinds registers the steps that change a cluster's nodes and settings in the table. All of them can be
// repeated, and their probes detect finished work, so a run can resume after an interruption at any point.
func (r *Runner) RegisterStepKinds(table step.ImplementationTable) {
	step.Register(table, document.ForShape, r.newTask, map[document.Kind]kind{
		document.Init:        withValidationAndRerunProbe(requiresFirstHost, createSwarmKind),
		document.Join:        withValidationAndRerunProbe(requiresJoinRole, withManagerSafeguards(joinNodeKind)),
		document.Promote:     withValidationAndRerunProbe(requiresNodeID, withManagerSafeguards(promoteKind)),
		document.Demote:      withValidationAndRerunProbe(requiresNodeID, demoteKind),
		document.Leave:       withValidationAndRerunProbe(requiresLeavingHost, leaveKind),
		document.RemoveNode:  withValidationAndRerunProbe(requiresNodeID, removeNodeKind),
		document.UpdateNode:  withValidationAndRerunProbe(requiresNodeChange, updateNodeKind),
		document.UpdateSwarm: withValidationAndRerunProbe(requiresSettings, updateSwarmKind),
		document.Rebalance:   withValidationAndRerunProbe(requiresService, rebalanceKind),
		document.TieService: withValidationAndRerunProbe(requiresConstraint,
			kind{CheckPreconditions: guardPlacement, Act: tieService}),
		document.AwaitServices: withValidationAndRerunProbe(requiresAwait, kind{Wait: awaitPlaced}),
		document.Start: withValidationAndRerunProbe(requiresReturningNode, kind{
			IsAlreadyDone:      probeComeBack,
			CheckPreconditions: guardComeBack,
			Act:                startAgain,
			Wait:               waitComeBack,
		}),
		document.Unlock: withValidationAndRerunProbe(requiresReturningNode, kind{
			IsAlreadyDone:      probeComeBack,
			CheckPreconditions: guardComeBack,
			Wait:               waitComeBack,
		}),
	})
	step.Register(table, document.ForData, r.newTask, map[document.Kind]kind{
		document.CopyAhead: {
			Validate:           restore.ValidateDataStep,
			CheckPreconditions: func(ctx context.Context, t *task) error { return r.Restores.GuardMoveStep(ctx, t.Task) },
			Act:                precopyToMoveTarget,
		},
	})
}

// withValidationAndRerunProbe adds payload validation to a step kind, and extends its probe so that a plan that was already
// applied is not applied again.
func withValidationAndRerunProbe(needs stepFieldRequirement, k kind) kind {
	probe := k.IsAlreadyDone
	k.Validate = needs.check
	k.IsAlreadyDone = func(ctx context.Context, t *task) (bool, string, error) {
		if probe != nil {
			// If the probe fails, the step runs anyway.
			done, seen, err := probe(ctx, t)
			isCancelled := err != nil && ctx.Err() != nil
			if (err == nil && done) || isCancelled {
				return done, seen, err
			}
		}
		switch {
		case !t.IsRerunOfFinishedPlan():
			return false, "", nil
		case t.isUndoneByLaterStep():
			return true, "This step was already done, and a later step of this plan has undone it", nil
		}
		return false, "", t.StalePlanError([]stale.Change{t.AlreadyAppliedChange()})
	}
	return k
}

var (
	joinNodeKind = polledNodeChange{"Joining the swarm", "%s is in the swarm", guardJoin, ports.Shaper.JoinNode,
		ports.Shaper.NodeReady}.kind()
	promoteKind = polledNodeChange{"Promoting the node", "%s is a reachable manager", guardPromote, ports.Shaper.SetRole,
		ports.Shaper.HasRole}.kind()
	removeNodeKind = polledNodeChange{"Removing the entry", "the entry of %s is gone", guardRemove, ports.Shaper.RemoveNode,
		ports.Shaper.IsRemoved}.kind()
	demoteKind = polledNodeChange{"Demoting the manager", "%s is no longer a manager", guardDemote, ports.Shaper.SetRole,
		ports.Shaper.HasRole}.kind()
	leaveKind = polledNodeChange{"Leaving the swarm", "%s has left the swarm", guardLeave, ports.Shaper.LeaveSwarm,
		ports.Shaper.HasLeft}.kind()
)

// polledNodeChange describes a change to a node that is requested once and then polled until it is complete.
type polledNodeChange struct {
	actionName      string // actionName names the action in error messages, as in "Joining the swarm failed".
	conditionFormat string // conditionFormat formats the awaited condition from the node's name.
	guard           func(context.Context, *task) error
	sendRequest     func(ports.Shaper, context.Context, ports.Shape) error // sendRequest requests the change.
	// isDone reports whether the change is complete.
	isDone func(ports.Shaper, context.Context, ports.Shape) (bool, string, error)
}

func (s polledNodeChange) kind() kind {
	return kind{
		CheckPreconditions: s.guard,
		IsAlreadyDone: func(ctx context.Context, t *task) (bool, string, error) {
			return t.checkChangeComplete(ctx, s.isDone)
		},
		Act: func(ctx context.Context, t *task) error {
			return t.requestChangeWithRetry(ctx, s.actionName, s.sendRequest)
		},
		Wait: func(ctx context.Context, t *task) (string, error) {
			return t.awaitChange(ctx, fmt.Sprintf(s.conditionFormat, t.TargetDisplayName()), s.isDone)
		},
	}
}

// awaitChange polls until the step's change is complete, or the swarm has given up on it.
func (t *task) awaitChange(
	ctx context.Context,
	what string,
	has func(ports.Shaper, context.Context, ports.Shape) (bool, string, error),
) (string, error) {
	return t.PollWithDescription(ctx, what, func(ctx context.Context) (bool, string, error) {
		done, seen, err := t.checkChangeComplete(ctx, has)
		return done, seen, t.markNonRetryableIfWaitFutile(err)
	})
}

// workerCertificateDelay is how long a running engine gets after its demotion to obtain a worker certificate. That
// takes 6 s, and only the engine itself can report it (internal/world/engine/README.md).
const workerCertificateDelay = 30 * time.Second

// awaitWorkerCertificate waits until a manager that this plan has demoted has had time to obtain a worker certificate.
// A node that is removed earlier rejoins the Raft group as an unlisted member. The swarm then needs a larger quorum,
// and can lose it for no visible reason.
func (t *task) awaitWorkerCertificate(ctx context.Context) error {
	at := slices.IndexFunc(t.Plan.Steps, func(s document.Step) bool {
		return s.Kind == document.Demote && t.runner.task(s).TargetNodeID() == t.TargetNodeID()
	})
	if n := t.SwarmNode(t.TargetNodeID()); at < 0 || n != nil && n.Down() { // no node is listed during a leader election
		return nil
	}
	until := t.Journal.Outcomes[t.Plan.Steps[at].ID].At.Add(workerCertificateDelay)
	return t.Poll(ctx, t.TargetDisplayName()+" has the certificate of a worker", func(context.Context) (bool, error) {
		return !t.Clock.Now().Before(until), nil
	})
}

// checkChangeComplete checks once whether the step's change is complete, and returns a description of what it saw.
func (t *task) checkChangeComplete(
	ctx context.Context,
	has func(ports.Shaper, context.Context, ports.Shape) (bool, string, error),
) (bool, string, error) {
	return t.SaveDescriptionUnlessDone(t.QueryOnceAndRefreshManagers(ctx, func(ctx context.Context) (bool, string, error) {
		return has(t.runner.Shaper, ctx, t.PortRequest())
	}))
}

// requestChangeWithRetry requests the step's change from the Shaper port, and retries while no manager accepts it.
func (t *task) requestChangeWithRetry(
	ctx context.Context,
	doing string,
	tell func(ports.Shaper, context.Context, ports.Shape) error,
) error {
	return t.ChangeSwarmWithRetry(ctx, doing, func(ctx context.Context) error {
		return tell(t.runner.Shaper, ctx, t.PortRequest())
	})
}

// markNonRetryableIfWaitFutile marks an error as non-retryable if waiting can't fix it: the swarm has stopped a service's update,
// or a joining engine has been in no swarm for a while. It returns nil while that engine may still join, and other
// errors unchanged.
func (t *task) markNonRetryableIfWaitFutile(err error) error {
	if stopped, is := errors.AsType[*ports.UpdateStoppedError](err); is {
		return step.NonRetryable(runerr.OfStep(t.Step, "",
			"Swarm has stopped the update of service "+stopped.Service,
			words.Sentence(words.Capital(stopped.Error())),
			"Check its tasks (docker service ps "+stopped.Service+
				"), fix their errors, then docker service update --force "+stopped.Service+
				" and run requeen apply again.", err))
	}
	var left *ports.NotJoinedError
	if !errors.As(err, &left) {
		t.outsideSwarmSince = time.Time{}
		return err
	}
	if t.outsideSwarmSince.IsZero() {
		t.outsideSwarmSince = t.Clock.Now()
	}
	if t.Clock.Now().Sub(t.outsideSwarmSince) < runstate.SystemdUnitInactiveGracePeriod {
		return nil
	}
	return step.NonRetryable(runerr.OfStep(t.Step, "", t.Step.Node+" could not join the swarm",
		words.Sentence(words.Capital(left.Error()))+" A failed join leaves no swarm state on the host.",
		"Find the cause in Docker's log (journalctl -u "+t.LastObservedHost(t.Step.Node).Service.Typed()+" on "+t.Step.Node+
			") and fix it, then run requeen apply again to retry the join.", err))
}

// isUndoneByLaterStep reports whether a later step of the plan removes the step's node or replaces its labels. The
// step's effect is then no longer visible after the plan was applied.
func (t *task) isUndoneByLaterStep() bool {
	return slices.ContainsFunc(t.Plan.Steps, func(s document.Step) bool {
		switch entry := t.runner.task(s).TargetNodeID(); {
		case s.ID <= t.Step.ID || !s.Shapes():
			return false
		case s.Kind == document.UpdateNode && t.Step.Kind == document.UpdateNode:
			isSameNode := s.Node == t.Step.Node && entry == t.TargetNodeID()
			return isSameNode && s.Change.Labels != nil && t.Step.Change.Labels != nil
		default:
			return s.Kind == document.RemoveNode && t.TargetNodeID() != "" && entry == t.TargetNodeID()
		}
	})
}

// stepFieldRequirement describes the fields that a step kind requires.
type stepFieldRequirement struct {
	description string                   // description names the required information in the error message.
	isMet       func(document.Step) bool // isMet reports whether a step has the required fields.
}

var (
	requiresNodeID = stepFieldRequirement{"which entry it is for", func(s document.Step) bool {
		return s.Entry != "" || s.NodeID != ""
	}}
	requiresFirstHost = stepFieldRequirement{"on which host the plan begins", func(s document.Step) bool {
		return s.Node != "" && s.ID == 1
	}}
	requiresLeavingHost = stepFieldRequirement{"which host leaves", func(s document.Step) bool {
		return s.Node != "" && requiresNodeID.isMet(s)
	}}
	requiresReturningNode = stepFieldRequirement{"which node comes back", func(s document.Step) bool {
		return s.Node != "" && s.NodeID != ""
	}}
	requiresNodeChange = stepFieldRequirement{"what to change on which node", func(s document.Step) bool {
		return s.Change != nil && (s.Entry != "" || s.Node != "")
	}}
	requiresSettings   = stepFieldRequirement{"what to change", func(s document.Step) bool { return s.Settings != nil }}
	requiresService    = stepFieldRequirement{"which service it is for", func(s document.Step) bool { return s.Service != "" }}
	requiresConstraint = stepFieldRequirement{"which service it ties", func(s document.Step) bool {
		return s.Tie != nil && s.Tie.Service != ""
	}}
	requiresAwait    = stepFieldRequirement{"which services it waits for", func(s document.Step) bool { return s.Await != nil }}
	requiresJoinRole = stepFieldRequirement{"which host joins, in which role", func(s document.Step) bool {
		return s.Node != "" && s.Join != nil && (s.Join.Role == state.RoleManager || s.Join.Role == state.RoleWorker)
	}}
)

// check returns an error if a step lacks the required fields, or joins a host in a way that only a recovery may.
func (needs stepFieldRequirement) check(s document.Step) error {
	switch {
	case !needs.isMet(s):
		return fmt.Errorf("step %d (%s %s) does not say %s", s.ID, s.Kind, s.Node, needs.description)
	case s.Join != nil && s.Join.Keep:
		return fmt.Errorf("step %d (%s %s): only a recovery joins a host with the certificates that it has", s.ID,
			s.Kind, s.Node)
	}
	return nil
}

// nodeStepPreparationError returns the error for a node or settings step whose preparation has failed.
func nodeStepPreparationError(s document.Step, err error) error {
	return runerr.Unready(s, err, fmt.Sprintf("Step %d (%s) can't be prepared", s.ID, s.Kind), runerr.FixAndApply,
		"This attempt changed nothing.")
}
