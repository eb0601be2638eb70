package contents

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/swarmobjects"
)

// heldDefinitions returns the containers of a backup by their IDs. It reads each backup once.
func (reader *Reader) heldDefinitions(ctx context.Context, repository, backup string) (map[string]engine.Definition, error) {
	stored := reader.Opened.containers.Get(backup)
	if stored != nil {
		return stored, nil
	}
	repo, err := reader.Reach.RepositoryToRestore(ctx, repository)
	if err != nil {
		return nil, err
	}
	defer func() { _ = repo.Close() }()
	if stored, err = StoredJSON[map[string]engine.Definition](ctx, repo, backup, state.ContainersObject, state.ContainersFile); err != nil {
		return nil, err
	}
	reader.Opened.containers.Set(backup, stored)
	return stored, nil
}

// ComparedContainers returns the specs of some containers of a backup, and of their namesakes on a node, in the order
// of ids. A container that is gone has an empty spec.
func (reader *Reader) ComparedContainers(ctx context.Context, repository, backup, node string, ids []string) (held, live []state.Spec, err error) {
	stored, err := reader.heldDefinitions(ctx, repository, backup)
	if err != nil {
		return nil, nil, err
	}
	names := lists.Map(ids, func(id string) string { name, _ := state.SplitContainerID(id); return name })
	err = reader.Reach.OnEngineFor(ctx, node, specsTimeout, func(ctx context.Context, c *engine.Client) error {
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
func (reader *Reader) DetachedNeighbours(ctx context.Context, repository, backup, node string, ids []string) (away []state.Attachment, err error) {
	stored, err := reader.heldDefinitions(ctx, repository, backup)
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
	_, live, err := reader.ComparedContainers(ctx, repository, backup, node, lists.Map(neighbours, state.Attachment.Part))
	for i, now := range live {
		if _, isConnected := now.Fields[engine.NetworkField+neighbours[i].Network]; now.Name != "" && !isConnected {
			neighbours[i].Node = node
			away = append(away, neighbours[i])
		}
	}
	return away, err
}

// VolumeCreated returns when a node's volume was created.
func (reader *Reader) VolumeCreated(ctx context.Context, node, name string) (at time.Time, err error) {
	return reach.FromEngine(ctx, reader.Reach, node, reach.CallTimeout, func(c *engine.Client, ctx context.Context) (time.Time, error) { return c.VolumeCreated(ctx, name) })
}

// Definitions returns those of one node's containers, nil where its engine does not answer.
func (reader *Reader) Definitions(ctx context.Context, list []state.BackupContainer) (read map[string]engine.Definition) {
	list = lists.Filter(list, func(c state.BackupContainer) bool { return !c.Missing })
	if len(list) == 0 {
		return nil
	}
	_ = reader.Reach.OnEngineFor(ctx, list[0].Node, reach.ForceTimeout, func(ctx context.Context, c *engine.Client) (err error) {
		read, err = c.Definitions(ctx, lists.Map(list, func(c state.BackupContainer) string { return c.Name }))
		return err
	})
	return read
}

// Lacks names what of one inventory is not in the other, "" if all is. More than
// was wanted is no lack: tasks of the restored services make networks and nodes
// come back.
func Lacks(have, want state.Inventory) string {
	var parts []string
	add := func(what string, have, want []string) {
		gone := lists.Filter(want, func(id string) bool { return !slices.Contains(have, id) })
		if len(gone) > 0 {
			parts = append(parts, fmt.Sprintf("%d of %d %s are not in the swarm (%s)", len(gone), len(want), what, strings.Join(first(gone, 5), ", ")))
		}
	}
	add("services", have.Services, want.Services)
	add("secrets", have.Secrets, want.Secrets)
	add("configs", have.Configs, want.Configs)
	add("networks", have.Networks, want.Networks)
	for _, id := range slices.Sorted(maps.Keys(want.Nodes)) {
		n, there := have.Nodes[id]
		switch {
		case !there:
			parts = append(parts, "node "+id+" is not in the swarm")
		case !maps.Equal(n.Labels, want.Nodes[id].Labels):
			parts = append(parts, "node "+id+" does not have its labels")
		}
	}
	return strings.Join(parts, "; ")
}

func first(list []string, n int) []string {
	if len(list) > n {
		return append(slices.Clone(list[:n]), "…")
	}
	return list
}
