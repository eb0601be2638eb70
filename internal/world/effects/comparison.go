package effects

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/swarmobjects"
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

// DetachedNeighbours returns the containers of other applications, such as a proxy, that were on the own networks of some
// containers' projects, and exist on the node without that network.
func (w *World) DetachedNeighbours(ctx context.Context, repository, backup, node string, ids []string) (away []state.Attachment, err error) {
	stored, err := w.heldDefinitions(ctx, repository, backup)
	all := engine.Attachments(&swarmobjects.Objects{}, stored)
	neighbours := lists.Filter(all, func(a state.Attachment) bool {
		return !slices.Contains(ids, a.Part()) && slices.ContainsFunc(all, func(own state.Attachment) bool {
			isOwnNetwork := slices.Contains(ids, own.Part()) && strings.HasPrefix(own.Network+"_", own.Application+"_")
			return isOwnNetwork && a.Network == own.Network && a.Node == own.Node && a.Application != own.Application
		})
	})
	if len(neighbours) == 0 {
		return nil, err
	}
	_, live, err := w.ComparedContainers(ctx, repository, backup, node, lists.Map(neighbours, state.Attachment.Part))
	for i, now := range live {
		if _, isConnected := now.Fields[engine.NetworkField+neighbours[i].Network]; now.Name != "" && !isConnected {
			neighbours[i].Node = node
			away = append(away, neighbours[i])
		}
	}
	return away, err
}

// VolumeCreated returns when a node's volume was created.
func (w *World) VolumeCreated(ctx context.Context, node, name string) (at time.Time, err error) {
	err = w.onEngine(ctx, node, func(ctx context.Context, c *engine.Client) (err error) {
		at, err = c.VolumeCreated(ctx, name)
		return err
	})
	return at, err
}
