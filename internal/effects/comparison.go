package effects

import (
	"context"
	"time"

	"github.com/requeen/requeen/internal/engine"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
)

// heldDefinitions returns the containers of a backup by their IDs. It reads each backup once.
func (w *World) heldDefinitions(ctx context.Context, repository, backup string) (map[string]engine.Definition, error) {
	w.mu.Lock()
	stored := w.heldContainers[backup]
	w.mu.Unlock()
	if stored != nil {
		return stored, nil
	}
	repo, err := w.repositoryToRestore(ctx, repository)
	if err != nil {
		return nil, err
	}
	defer func() { _ = repo.Close() }()
	if stored, err = storedJSON[map[string]engine.Definition](ctx, repo, backup, state.ContainersObject, state.ContainersFile); err != nil {
		return nil, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.heldContainers[backup] = stored
	return stored, nil
}

// ComparedContainers returns the specs of some containers of a backup, and of their namesakes on a node, in the order
// of ids. A container that is gone has an empty spec.
func (w *World) ComparedContainers(ctx context.Context, repository, backup, node string, ids []string) (held, live []state.Spec, err error) {
	stored, err := w.heldDefinitions(ctx, repository, backup)
	if err != nil {
		return nil, nil, err
	}
	names := lists.Map(ids, func(id string) string { name, _ := state.SplitContainerID(id); return name })
	err = w.onEngineFor(ctx, node, specsTimeout, func(ctx context.Context, c *engine.Client) error {
		now, err := c.Definitions(ctx, names)
		for i, name := range names {
			held, live = append(held, stored[ids[i]].Spec(name)), append(live, now[name].Spec(name))
		}
		return err
	})
	return held, live, err
}

// VolumeCreated returns when a node's volume was created.
func (w *World) VolumeCreated(ctx context.Context, node, name string) (at time.Time, err error) {
	err = w.onEngine(ctx, node, func(ctx context.Context, c *engine.Client) (err error) {
		at, err = c.VolumeCreated(ctx, name)
		return err
	})
	return at, err
}
