package apply

import (
	"context"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/internal/restore"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

// tieService keeps a service on the node with its data while nodes change.
func tieService(ctx context.Context, t *task) error {
	_, err := t.adaptService(ctx, "Changing the constraints of", t.step.Tie.Service, ports.Adaptation{Tie: &t.step.Tie.Home})
	return err
}

// awaitPlaced waits for the services that the changes of nodes have started, and unties those that run.
func awaitPlaced(ctx context.Context, t *task) (string, error) {
	tally, err := awaitAll(ctx, t)
	if err != nil {
		return "", err
	}
	return tally, t.untie(ctx, t.step.Await.Services, t.mention)
}

// adaptService changes one service, and returns what it has now. One that is gone needs no change.
func (t *task) adaptService(ctx context.Context, doing, name string, change ports.Adaptation) (changes []string, err error) {
	err = t.tellService(ctx, doing+" the service "+name, name, func(ctx context.Context, s Shape) (err error) {
		change.Shape = s
		changes, err = t.Applications.AdaptService(ctx, change)
		return err
	})
	if isA[*NoServiceError](err) {
		return changes, nil
	}
	return changes, err
}

// beginsPlacement reports whether the step is the first that changes where tasks run, and has not begun.
func (t *task) beginsPlacement() bool {
	return t.plan.Fingerprint.Placed != nil && lists.Find(t.plan.Steps, plan.Step.ChangesPlacement).ID == t.step.ID && !t.journal.Intended(t.step.ID)
}

// guardPlacement is the guard of a step that needs an observation only for otherPlacement.
func guardPlacement(ctx context.Context, t *task) error {
	if !t.beginsPlacement() {
		return t.stillHolds(ctx)
	}
	return t.guarded(ctx, func() []plan.Change { return nil })
}

// otherPlacement refuses the first change of a node if the plan's forecast is outdated: a service with mounts has come
// to one of the nodes that change or has lost its node, or one that is to be tied has left.
func (t *task) otherPlacement() []plan.Change {
	if !t.beginsPlacement() {
		return nil
	}
	was, now := t.plan.Fingerprint.Placed, t.plan.Fingerprint.PlacedIn(t.seen.Swarm)
	var moved []string
	for _, placed := range slices.Concat(was, now) {
		name, _, _ := strings.Cut(placed, "@")
		isTied := slices.ContainsFunc(t.plan.Steps, func(s plan.Step) bool { return s.Tie != nil && s.Tie.Service == name })
		if !slices.Contains(was, placed) || isTied && !slices.Contains(now, placed) {
			moved = lists.AppendNew(moved, name)
		}
	}
	if len(moved) == 0 {
		return nil
	}
	return t.mine(plan.ServicesMoved, "The tasks of %s have changed their nodes since the plan was made, so its steps could part them from their data", words.Some(moved))
}

// restartStuck replaces the tasks that stay pending although a node fits. The swarm's scheduler forgets a pending task
// once its service has been updated, even in a label.
func (t *task) restartStuck(ctx context.Context, list []*restore.Watch) {
	for _, w := range list {
		if t.Applications == nil || !w.NeedsRestart(t.Clock.Now()) {
			continue
		}
		if _, err := t.adaptService(ctx, "Replacing the tasks of", w.Name, ports.Adaptation{Restart: true}); err != nil {
			t.note(t.step, "the pending tasks of %s can't be replaced: %s", w.Name, oneText(err))
		}
	}
}
