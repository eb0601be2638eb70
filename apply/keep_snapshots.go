package apply

import (
	"context"
	"slices"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// pruneSnapshots removes the incremental data that no backup needs. What it leaves only takes room, so it fails no step.
func (t *task) pruneSnapshots(ctx context.Context, released bool) {
	pruner, prunes := t.Archive.(ports.SnapshotPruner)
	if !prunes || t.mayAct() != nil {
		return
	}
	notes, err := whileMoving(ctx, t, func(call context.Context, tell func(StoreProgress)) ([]string, error) {
		return pruner.PruneSnapshots(call, t.step.Repository, released, tell)
	})
	for _, note := range notes {
		t.note(t.step, "%s", note)
	}
	if err != nil && ctx.Err() == nil {
		t.note(t.step, "%v", err)
	}
	t.deadline = t.Clock.Now().Add(t.step.Timeout()) // for what is left to do
}

// tidyAfter follows an incremental backup, whose block may have no keep rules and so no step that prunes.
func (t *task) tidyAfter(ctx context.Context, b state.Backup) {
	prunesLater := slices.ContainsFunc(t.plan.Steps, func(s plan.Step) bool {
		return s.Kind == plan.PruneBackups && s.Repository == t.step.Repository && s.ID > t.step.ID
	})
	if !prunesLater && slices.ContainsFunc(b.Stored, state.StoredObject.InRestic) {
		t.pruneSnapshots(ctx, false)
	}
}
