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

// backedUpContainerDefinitions returns the definitions of the standalone containers in a backup, by container ID. It
// caches the result for each backup.
func (reader *Reader) backedUpContainerDefinitions(
	ctx context.Context, repository, backup string,
) (map[string]engine.Definition, error) {
	stored := reader.Opened.containers.Get(backup)
	if stored != nil {
		return stored, nil
	}
	repo, err := reader.Reach.OpenRepositoryForRestore(ctx, repository)
	if err != nil {
		return nil, err
	}
	defer func() { _ = repo.Close() }()
	stored, err = ReadStoredJSON[map[string]engine.Definition](ctx, repo, backup,
		state.ContainerDefinitionsArchiveName, state.ContainerDefinitionsFileName)
	if err != nil {
		return nil, err
	}
	if reader.Reach.CopyOf != nil {
		for id, d := range stored {
			stored[id] = d.ForCopy()
		}
	}
	reader.Opened.containers.Set(backup, stored)
	return stored, nil
}

// BackedUpAndLiveContainerSpecs returns the specs that the given containers have in a backup, and the specs of the live
// containers with the same names on a node. Both lists are in the order of ids. A container that does not exist has an
// empty spec.
func (reader *Reader) BackedUpAndLiveContainerSpecs(
	ctx context.Context, repository, backup, node string, ids []string,
) (backedUp, live []state.Spec, err error) {
	stored, err := reader.backedUpContainerDefinitions(ctx, repository, backup)
	if err != nil {
		return nil, nil, err
	}
	names := lists.Map(ids, func(id string) string { name, _ := state.SplitContainerID(id); return name })
	err = reader.Reach.OnEngineFor(ctx, node, specsTimeout, func(ctx context.Context, c *engine.Client) error {
		now, err := c.ContainerDefinitionsByName(ctx, names)
		for i, name := range names {
			backedUp = append(backedUp, stored[ids[i]].ComparableSpec(name))
			live = append(live, now[name].ComparableSpec(name))
		}
		return err
	})
	return backedUp, live, err
}

// LostNetworkAttachments returns the network attachments that other applications' containers, such as a proxy, have lost.
// In the backup they were attached to a Compose project network of one of the containers in ids, and they now exist on
// the node without that network.
func (reader *Reader) LostNetworkAttachments(
	ctx context.Context, repository, backup, node string, ids []string,
) (lost []state.Attachment, err error) {
	stored, err := reader.backedUpContainerDefinitions(ctx, repository, backup)
	all := engine.NetworkAttachments(&swarmobjects.Objects{}, stored)
	neighbours := lists.Filter(all, func(a state.Attachment) bool {
		return !slices.Contains(ids, a.Part()) && slices.ContainsFunc(all, func(own state.Attachment) bool {
			isOwnNetwork := slices.Contains(ids, own.Part()) && strings.HasPrefix(own.Network+"_", own.Application+"_")
			isSameNetwork := a.Network == own.Network && a.Node == own.Node
			return isOwnNetwork && isSameNetwork && a.Application != own.Application
		})
	})
	if len(neighbours) == 0 {
		return nil, err
	}
	neighbourIDs := lists.Map(neighbours, state.Attachment.Part)
	_, live, err := reader.BackedUpAndLiveContainerSpecs(ctx, repository, backup, node, neighbourIDs)
	for i, now := range live {
		if _, isConnected := now.Fields[engine.NetworkFieldPrefix+neighbours[i].Network]; now.Name != "" && !isConnected {
			neighbours[i].Node = node
			lost = append(lost, neighbours[i])
		}
	}
	return lost, err
}

// VolumeCreationTime returns the time at which a volume on a node was created.
func (reader *Reader) VolumeCreationTime(ctx context.Context, node, name string) (at time.Time, err error) {
	return reach.QueryEngine(ctx, reader.Reach, node, reach.EngineCallTimeout,
		func(c *engine.Client, ctx context.Context) (time.Time, error) { return c.VolumeCreated(ctx, name) })
}

// LiveContainerDefinitions returns the current definitions of the listed containers, by name. All containers must be on
// one node, and those marked Missing are skipped. It returns nil if that node's engine does not respond.
func (reader *Reader) LiveContainerDefinitions(
	ctx context.Context, list []state.BackupContainer,
) (read map[string]engine.Definition) {
	list = lists.Filter(list, func(c state.BackupContainer) bool { return !c.Missing })
	if len(list) == 0 {
		return nil
	}
	_ = reader.Reach.OnEngineFor(ctx, list[0].Node, reach.SlowEngineCallTimeout,
		func(ctx context.Context, c *engine.Client) (err error) {
			read, err = c.ContainerDefinitionsByName(ctx, lists.Map(list, func(c state.BackupContainer) string { return c.Name }))
			return err
		})
	return read
}

// DescribeMissingObjects describes the swarm objects and node labels that are in want but not in have, or returns "" if
// nothing is missing. Additional objects are ignored, because the tasks of restored services bring networks and nodes
// back.
func DescribeMissingObjects(have, want state.Inventory) string {
	var parts []string
	add := func(what string, have, want []string) {
		gone := lists.Filter(want, func(id string) bool { return !slices.Contains(have, id) })
		if len(gone) > 0 {
			parts = append(parts, fmt.Sprintf("%d of %d %s are not in the swarm (%s)",
				len(gone), len(want), what, strings.Join(truncateWithEllipsis(gone, 5), ", ")))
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

func truncateWithEllipsis(list []string, n int) []string {
	if len(list) > n {
		return append(slices.Clone(list[:n]), "…")
	}
	return list
}
