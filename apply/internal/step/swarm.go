package step

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// Shape returns the request that ports get for the step, which identifies its cluster, its node and the desired change.
func (t *Task) Shape() ports.Shape {
	s := ports.Shape{ID: t.shapeID(), Cluster: t.Plan.Cluster, SwarmID: t.Plan.SwarmID, Node: t.Step.Node, Entry: t.Entry(),
		Token: t.Locks.HighestLock(), Through: t.Through(), Engines: t.EngineNodes(), Service: t.Step.Service, Routine: t.Routine,
		Mark: fmt.Sprintf("%.12s-%d", digestHex(t.Request.Digest), t.Step.ID)}
	s.Host = t.Host(t.Step.Node)
	switch s.Role = t.Step.Role(); t.Step.Kind.Effect() {
	case document.NodeJoins:
		s.Availability = t.Step.Join.Availability
	case document.EngineStarts:
		s.Role = cmp.Or(t.Listed(t.Step.NodeID), &state.SwarmNode{Role: state.RoleWorker}).Role
	}
	if change := t.Step.Change; change != nil {
		s.Availability, s.Labels = change.Availability, change.Labels
	}
	if settings := t.Step.Settings; settings != nil {
		s.Settings = *settings
	}
	if to := t.Step.KeyTo; to != nil {
		s.KeyTo = *to
	}
	return s
}

// shapeID returns an ID for the run in the format of a recovery's ID, so that either kind of run can continue an unlock
// key rotation that the other has left in the swarm.
func (t *Task) shapeID() string {
	return fmt.Sprintf("%s-%.6s", t.Plan.PlannedAt.UTC().Format(state.IDTime), digestHex(t.Request.Digest))
}

// Entry returns the swarm node ID that the step acts on. "" stands for the host's current ID, which was unknown when
// the plan was made.
func (t *Task) Entry() string {
	if t.Step.Entry == "" && t.Step.Kind != plan.UpdateNode && t.Step.Kind != plan.Join {
		return t.Step.NodeID
	}
	return t.Step.Entry
}

// called returns a short name for the step's target: its repository, its declared node, or else the swarm node's
// hostname or ID.
func (t *Task) called() string {
	if t.Step.OnRepository() {
		return t.Step.Repository
	}
	if t.Step.Node != "" {
		return t.Step.Node
	}
	if n := t.Listed(t.Step.Entry); n != nil && n.Hostname != "" {
		return n.Hostname
	}
	return t.Step.Entry
}

// Name returns the name of the step's target for messages. For an undeclared node it adds the node ID, because
// hostnames are not unique.
func (t *Task) Name() string {
	if name := t.called(); t.Step.Node != "" || t.Step.OnRepository() || name == t.Step.Entry {
		return name
	}
	return t.called() + " (" + t.Step.Entry + ")"
}

// digestHex returns a digest without its "sha256:" prefix, which is also the name of the journal's directory.
func digestHex(digest string) string { return strings.TrimPrefix(digest, "sha256:") }

// Through returns the managers that can take the step's API calls, the leader first. The step's own node comes last,
// because the change may demote it.
func (t *Task) Through() []ports.Manager {
	return runstate.ThroughWithLast(t.Seen, func(h *state.Host) bool { return t.onNode() && (h.Name == t.Step.Node || h.Engine.NodeID == t.Entry()) })
}

// onNode reports whether the step changes its node, rather than only using the node to reach the swarm.
func (t *Task) onNode() bool {
	return !t.Step.Kind.IsOnSwarm() && !t.Step.RestoresData() && !t.Step.BringsObjects()
}

// AskSwarm runs one query, limited by runstate.CallTimeout. If no manager answers, it observes again to find other
// managers for the next query.
func (t *Task) AskSwarm(ctx context.Context, question func(context.Context) (bool, string, error)) (bool, string, error) {
	call, cancel := context.WithTimeout(ctx, runstate.CallTimeout)
	defer cancel()
	done, seen, err := question(call)
	t.lookElsewhere(ctx, err)
	return done, seen, err
}

// TellSwarm runs an idempotent change of the swarm like Insist. It observes again before each retry, because a demoted
// or lost leader is succeeded by another.
func (t *Task) TellSwarm(ctx context.Context, doing string, act func(context.Context) error) error {
	var refused error
	return t.Insist(ctx, doing, func(ctx context.Context) error {
		t.lookElsewhere(ctx, refused)
		refused = act(ctx)
		return refused
	})
}

// Insist runs an idempotent action. It retries until the step's deadline while no manager accepts the action, as during
// an election, or while the swarm is updating the service to be changed.
func (t *Task) Insist(ctx context.Context, doing string, act func(context.Context) error) error {
	return t.Acts(ctx, doing, func(ctx context.Context) error {
		for told := false; ; told = true {
			err := act(ctx)
			var updating *ports.UpdatingError
			isTemporary := errors.Is(err, ports.ErrNoManager) || errors.As(err, &updating)
			if !isTemporary || !t.Clock.Now().Before(t.Deadline) {
				return err
			}
			if !told {
				why := "no manager takes it now"
				if updating != nil {
					why = "an update is under way"
				}
				t.Note(t.Step, "%s; it is asked again until %s: %v", why, TimeOfDay(t.Deadline), err)
			}
			if over := t.Sleep(ctx, t.Request.PollEvery); errors.Is(over, context.DeadlineExceeded) {
				return err // more informative than the timeout
			} else if over != nil {
				return over
			}
			if err := t.Locks.MayAct(); err != nil {
				return err
			}
		}
	})
}

// lookElsewhere observes the cluster again if err is ports.ErrNoManager, to find managers that answer.
func (t *Task) lookElsewhere(ctx context.Context, err error) {
	if !errors.Is(err, ports.ErrNoManager) {
		return
	}
	if st, err := t.Observer.Observe(ctx); err == nil {
		t.Seen = st
	}
}

// Acts runs an action within the step's deadline, and wraps its error like Acted.
func (t *Task) Acts(ctx context.Context, what string, act func(context.Context) error) error {
	call, cancel := t.Within(ctx)
	defer cancel()
	return t.Acted(ctx, what, act(call))
}

// Acted turns the error of an action into a step failure that names the action, the node and a remedy. It returns err
// unchanged if it is nil or already an error of the run, or if the context has ended.
func (t *Task) Acted(ctx context.Context, what string, err error) error {
	if err == nil || ctx.Err() != nil {
		return err
	}
	if runerr.IsA[*runerr.RunError](err) || runerr.IsA[*runerr.StaleError](err) || runerr.IsA[*runerr.LockLostError](err) {
		return err
	}
	d, _ := runerr.DiagnosticOf(err)
	if d.Code == "" { // an error with a code is a refusal, not a crash
		if crash := t.crash(ctx); crash != nil {
			return crash
		}
	}
	detail := strings.TrimSpace(words.Sentence(d.Summary) + " " + words.Sentence(d.Detail))
	if detail == "" {
		detail = words.Sentence(t.withoutName(err))
	}
	remedy := d.Remedy
	if remedy == "" {
		remedy = "Fix what the message names, then continue: requeen apply"
	}
	if t.Step.BringsBack() {
		remedy += t.leaveDown()
	}
	if t.Standing != nil {
		detail += " " + t.Standing()
	}
	return runerr.OfStep(t.Step, d.Code, what+" failed"+on(t.Name()), strings.TrimSpace(detail), remedy, err)
}

// withoutName returns an error's text without the leading node name, for a message that already names the step's node.
func (t *Task) withoutName(err error) string {
	if len(t.Step.With) > 0 {
		return err.Error()
	}
	return strings.TrimPrefix(err.Error(), t.Step.Node+": ")
}

// on returns " on " and the name, or "" if the name is empty.
func on(name string) string {
	if name == "" {
		return ""
	}
	return " on " + name
}
