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

// Shape is what a port is told of the step.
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

// shapeID is in the form of the ID of a recovery: what it leaves in the swarm of an
// unlock key is gone on with by either.
func (t *Task) shapeID() string {
	return fmt.Sprintf("%s-%.6s", t.Plan.PlannedAt.UTC().Format(state.IDTime), digestHex(t.Request.Digest))
}

// Entry is the swarm's ID of the node that the step is about; "" is the host's own
// present one, which nobody knew when the plan was made.
func (t *Task) Entry() string {
	if t.Step.Entry == "" && t.Step.Kind != plan.UpdateNode && t.Step.Kind != plan.Join {
		return t.Step.NodeID
	}
	return t.Step.Entry
}

// called is what the step is on, in a word: the node as declared, else as the swarm
// calls it.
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

// Name is called with the ID of an entry that no node block declares: hostnames are
// not unique.
func (t *Task) Name() string {
	if name := t.called(); t.Step.Node != "" || t.Step.OnRepository() || name == t.Step.Entry {
		return name
	}
	return t.called() + " (" + t.Step.Entry + ")"
}

// digestHex is the digest without its prefix: the journal directory's name.
func digestHex(digest string) string { return strings.TrimPrefix(digest, "sha256:") }

// Through are the managers by which the step's change goes, the leader first and
// the step's own node last: it may be a manager no more once it is told.
func (t *Task) Through() []ports.Manager {
	return runstate.ThroughWithLast(t.Seen, func(h *state.Host) bool { return t.onNode() && (h.Name == t.Step.Node || h.Engine.NodeID == t.Entry()) })
}

// onNode tells whether the step is on its node, and not only goes through it.
func (t *Task) onNode() bool {
	return !t.Step.Kind.IsOnSwarm() && !t.Step.RestoresData() && !t.Step.BringsObjects()
}

// AskSwarm asks one question within callTimeout. Where no manager answers it looks for those that may.
func (t *Task) AskSwarm(ctx context.Context, question func(context.Context) (bool, string, error)) (bool, string, error) {
	call, cancel := context.WithTimeout(ctx, runstate.CallTimeout)
	defer cancel()
	done, seen, err := question(call)
	t.lookElsewhere(ctx, err)
	return done, seen, err
}

// TellSwarm has an effect through those that may take it: a leader that is demoted, or is
// lost, is followed by another.
func (t *Task) TellSwarm(ctx context.Context, doing string, act func(context.Context) error) error {
	var refused error
	return t.Insist(ctx, doing, func(ctx context.Context) error {
		t.lookElsewhere(ctx, refused)
		refused = act(ctx)
		return refused
	})
}

// Insist has an effect that does no harm when it is had twice. While no manager takes
// it, as before a new leader is elected, or the swarm is updating the service that is to be
// changed, it is asked for again until the step's time is over.
func (t *Task) Insist(ctx context.Context, doing string, act func(context.Context) error) error {
	return t.Acts(ctx, doing, func(ctx context.Context) error {
		for told := false; ; told = true {
			err := act(ctx)
			var updating *ports.UpdatingError
			if !errors.Is(err, ports.ErrNoManager) && !errors.As(err, &updating) || !t.Clock.Now().Before(t.Deadline) {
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
				return err // which says more than that its time is over
			} else if over != nil {
				return over
			}
			if err := t.Locks.MayAct(); err != nil {
				return err
			}
		}
	})
}

// lookElsewhere observes again where no manager answered.
func (t *Task) lookElsewhere(ctx context.Context, err error) {
	if !errors.Is(err, ports.ErrNoManager) {
		return
	}
	if st, err := t.Observer.Observe(ctx); err == nil {
		t.Seen = st
	}
}

// Acts runs an effect within the step's time and says where it failed.
func (t *Task) Acts(ctx context.Context, what string, act func(context.Context) error) error {
	call, cancel := t.Within(ctx)
	defer cancel()
	return t.Acted(ctx, what, act(call))
}

// Acted says where an effect failed.
func (t *Task) Acted(ctx context.Context, what string, err error) error {
	if err == nil || ctx.Err() != nil {
		return err
	}
	if runerr.IsA[*runerr.RunError](err) || runerr.IsA[*runerr.StaleError](err) || runerr.IsA[*runerr.LockLostError](err) {
		return err
	}
	d, _ := runerr.DiagnosticOf(err)
	if d.Code == "" { // which is no refusal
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

// withoutName is the text of an error for a message that names the step's node already.
func (t *Task) withoutName(err error) string {
	if len(t.Step.With) > 0 {
		return err.Error()
	}
	return strings.TrimPrefix(err.Error(), t.Step.Node+": ")
}

// on says of which node, where there is one.
func on(name string) string {
	if name == "" {
		return ""
	}
	return " on " + name
}
