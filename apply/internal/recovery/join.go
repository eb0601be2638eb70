package recovery

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// probeJoined lets the host go, too: somebody may have joined it by hand while it was held, and its engine would
// not start again after a reboot.
func probeJoined(ctx context.Context, t *task) (bool, string, error) {
	if t.runner.earlyEffectsByStepID[t.Step.ID] != nil {
		return false, "", nil
	}
	joined, seen, err := t.runner.Recoverer.Joined(ctx, t.joinOperation())
	if err != nil || !joined {
		return false, seen, nil
	}
	return t.runner.Recoverer.Lift(ctx, t.recovererRequest(t.Step.Node)) == nil, seen, nil
}

// guardClocks refuses a host whose clock is far from its manager's: to it the certificate
// that it gets is not good yet or no more, and a join that fails erases the swarm directory
// (safety rules 2, 25).
func guardClocks(_ context.Context, t *task) error {
	h, m := t.LatestObservation.Host(t.Step.Node), t.LatestObservation.Host(t.joinOperation().Source)
	if h == nil || m == nil || h.Looked != state.Present || m.Looked != state.Present || (h.ClockSkew-m.ClockSkew).Abs() <= cluster.MaxSkew {
		return nil
	}
	return runerr.OfStep(t.Step, diag.ClockSkew, "The clocks of "+h.Name+" and the manager "+m.Name+" are too far apart",
		fmt.Sprintf("They differ by %s, so the join could fail. %s did not join.", (h.ClockSkew-m.ClockSkew).Abs().Round(time.Second), h.Name),
		"Correct both clocks (timedatectl set-ntp true on each), then continue: requeen apply", nil)
}

// joinOperation names the manager through which a host joins: the one out of
// which the cluster was made, else any that the swarm has.
func (t *task) joinOperation() ports.Operation {
	op := t.recovererRequest(t.Step.Node)
	if op.Source != "" || t.LatestObservation.Swarm == nil {
		return op
	}
	n := state.Leader(t.LatestObservation.Swarm.Nodes)
	for _, h := range t.LatestObservation.Hosts {
		if n != nil && h.Engine.NodeID == n.ID && h.Looked == state.Present {
			op.Source, op.SourceMachineID, op.Address = h.Name, h.MachineID, n.ManagerAddr
		}
	}
	return op
}

func joinSwarm(ctx context.Context, t *task) error {
	op := t.joinOperation()
	if op.Source == "" {
		return runerr.OfStep(t.Step, diag.NotHealthy, "No manager was found through which "+t.Step.Node+" can join",
			"The leader's host can't be reached.", "Bring it back, then run requeen apply again.", nil)
	}
	if _, _, err := net.SplitHostPort(op.Address); err != nil {
		return fmt.Errorf("%s: %q is not a valid manager address: %w", t.Step.Node, op.Address, err)
	}
	if t.runner.earlyEffectsByStepID[t.Step.ID] != nil {
		return nil
	}
	return t.RunActionWithDeadline(ctx, "Joining the swarm", t.joinWithFollowingWorkers)
}

func waitJoined(ctx context.Context, t *task) (string, error) {
	if early := t.takeEarlyEffect(); early != nil && early.isReady {
		return t.Routine.Mark(early.seen), nil
	}
	op := t.joinOperation()
	seen, err := t.PollWithDescription(ctx, t.Step.Node+" is in the swarm", func(ctx context.Context) (bool, string, error) {
		call, cancel := context.WithTimeout(ctx, runstate.HostCallTimeout)
		defer cancel()
		joined, text, err := t.observeJoinWithFollowingWorkers(call)
		if left, is := errors.AsType[*ports.NotJoinedError](err); is {
			return false, left.Error(), t.joinsAnew(ctx, op, left)
		}
		return t.SaveDescriptionUnlessDone(joined, text, err)
	})
	locked := op.Autolock || t.LatestObservation.Swarm != nil && t.LatestObservation.Swarm.Autolock
	if err != nil || !locked || op.Role != state.RoleManager {
		return seen, err
	}
	_, err = t.sealed(ctx, t.Step.Node+" has encrypted its node key again", []ports.Operation{op})
	return seen, err
}

// joinsAnew asks again for a join that the engine gave up: the swarm had no leader for a
// while, and an engine does not try again by itself.
func (t *task) joinsAnew(ctx context.Context, op ports.Operation, left *ports.NotJoinedError) error {
	if t.LastPollError == nil {
		t.Note(t.Step, "%v. Joining again", left)
	}
	call, cancel := t.WithStepDeadline(ctx)
	defer cancel()
	return t.runner.Recoverer.JoinSwarm(call, op)
}

func takeOver(ctx context.Context, t *task) error {
	return t.changeEntry(ctx, "Restoring labels and availability")
}

func removeEntry(ctx context.Context, t *task) error {
	return t.changeEntry(ctx, "Removing the old entry")
}

func rotateJoinTokens(ctx context.Context, t *task) error {
	return t.RetryWhileSwarmBusy(ctx, "Creating new join tokens", func(ctx context.Context) error {
		return t.runner.Recoverer.RotateJoinTokens(ctx, t.joinOperation())
	})
}

// letStart starts the engines of the first rung, or lets go the one whose
// directory was replaced.
func letStart(ctx context.Context, t *task) error {
	if t.Plan.Recovery.Rung != document.RungStart {
		return t.RunActionWithDeadline(ctx, "Starting Docker", func(ctx context.Context) error { return t.runner.Recoverer.Lift(ctx, t.recovererRequest(t.Step.Node)) })
	}
	err := t.RunActionWithDeadline(ctx, "Starting Docker", func(ctx context.Context) error {
		return t.runner.Recoverer.StartEngines(ctx, t.recovererRequestPerNode())
	})
	if run, is := errors.AsType[*runerr.RunError](err); is {
		run.Diag.Remedy += t.withoutEngines(ctx)
	}
	return err
}

// withoutEngines says how the swarm is had without engines that can't be made to start: as long
// as their state lies in its place every plan starts them. Where no manager's engine runs, as after
// an upgrade that broke all of them, that state is all that there is, and it stays where it is.
func (t *task) withoutEngines(ctx context.Context) (text string) {
	if t.Observe(ctx) != nil || !slices.ContainsFunc(t.LatestObservation.Hosts, runsManager) {
		return ""
	}
	for _, op := range t.recovererRequestPerNode() {
		dir := op.Host.SwarmDir.Path
		if op.Host.Looked != state.Present || op.Host.Service.Runs() || dir == "" {
			continue
		}
		when := fmt.Sprintf("If Docker can't be started on %s", op.Node)
		if t.runner.mayBeAhead(op.Host) {
			when = fmt.Sprintf("%s may have writes that no running manager has. Get Docker to start there, with its "+
				"previous version if an upgrade broke it. Only if you can afford to lose those writes", op.Node)
		}
		text += fmt.Sprintf(" %s, plan without it: mv -T %s %s on %s, then requeen apply.",
			when, words.Argument(dir), words.Argument(dir+".left"), op.Node)
	}
	return text
}

func runsManager(h state.Host) bool {
	return h.SwarmDir.HasRaft && h.Service.Runs()
}

// mayBeAhead tells whether the log of a manager that is down reaches further than that of each one
// which runs, as where those had been off for long. A quorum that answers has every write.
func (r *Runner) mayBeAhead(down state.Host) bool {
	return r.LatestObservation.Swarm == nil && !slices.ContainsFunc(r.LatestObservation.Hosts, func(h state.Host) bool {
		have, log := h.SwarmDir.Raft, down.SwarmDir.Raft
		return runsManager(h) && have != nil && log != nil && (have.Term > log.Term || have.Term == log.Term && have.Index >= log.Index)
	})
}

func unlockTogether(ctx context.Context, t *task) error {
	return t.RunActionWithDeadline(ctx, "Unlocking", func(ctx context.Context) error {
		return t.runner.Recoverer.UnlockEngines(ctx, t.recovererRequestPerNode())
	})
}

// lastUp is the last step that starts or unlocks engines for the recovery.
func lastUp(p *document.Plan) (last int) {
	for _, s := range p.Steps {
		if s.OfRecovery() && s.Kind.StartsEngine() {
			last = s.ID
		}
	}
	return last
}

// waitLeader waits for a leader where the step is the last of the first rung that
// brings engines up.
func waitLeader(ctx context.Context, t *task) (string, error) {
	if t.Plan.Recovery.Rung != document.RungStart || t.Step.ID != lastUp(t.Plan) {
		return t.Routine.Mark("Docker is running on " + t.Step.Node), nil
	}
	return t.PollWithDescription(ctx, "a leader answers", func(ctx context.Context) (bool, string, error) {
		for _, op := range t.recovererRequestPerNode() {
			call, cancel := context.WithTimeout(ctx, runstate.HostCallTimeout)
			_, text, err := t.runner.Recoverer.Leads(call, op)
			cancel()
			if err == nil && text != "" {
				return true, text, nil
			}
		}
		return false, "", nil
	})
}
