package restore

import (
	"cmp"
	"context"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/contents"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/effects/scaling"
	"github.com/requeen/requeen/internal/world/engine"
)

// ReadyContainers pulls the images and prepares the networks of the standalone containers that a restore will create.
// It returns an error message for each container that could not be prepared, by name.
func (e *Effects) ReadyContainers(ctx context.Context, r ports.ContainerRestore) (map[string]string, error) {
	list, err := e.readBackedUpDefinitions(ctx, r)
	if err != nil {
		return nil, err
	}
	problems := map[string]string{}
	timeout := scaling.ContainerOperationTimeout
	return problems, e.Reach.OnEngineFor(ctx, r.Node, timeout, func(ctx context.Context, c *engine.Client) error {
		for i, one := range list {
			err := c.PrepareNetworksAndImage(ctx, one, r.List[i].LoadsImage)
			if reach.IsEngineUnresponsive(err) || ctx.Err() != nil {
				return cmp.Or(err, ctx.Err())
			}
			if err != nil {
				problems[one.Name] = diag.Hide(err.Error())
			}
		}
		return nil
	})
}

// MakeContainers creates standalone containers from their definitions in backups, without starting them, and returns
// the outcome for each. A container is created after those whose namespaces or volumes it shares.
func (e *Effects) MakeContainers(ctx context.Context, r ports.ContainerRestore) ([]ports.ContainerMade, error) {
	list, err := e.readBackedUpDefinitions(ctx, r)
	if err != nil {
		return nil, err
	}
	made := make([]ports.ContainerMade, len(list))
	return made, e.Scaling.OnEngineAfterGuardCheck(ctx, r.Shape, func(ctx context.Context, c *engine.Client) error {
		var starting []engine.ContainerRecreation
		for _, i := range scaling.CreationOrderIndexes(list) {
			aside, err := c.RecreateContainer(ctx, list[i])
			if reach.IsEngineUnresponsive(err) || ctx.Err() != nil {
				return cmp.Or(err, ctx.Err())
			}
			made[i].Aside = aside
			if err != nil {
				made[i].Problem = diag.Hide(err.Error())
			} else if r.List[i].Start {
				starting = append(starting, list[i])
			}
		}
		return e.Scaling.ContainerControllerOn(r.Node, c).SaveDefinitions(ctx, starting)
	})
}

// readBackedUpDefinitions reads from the backups what is needed to recreate each container in r.List, and returns the
// results in the same order.
func (e *Effects) readBackedUpDefinitions(ctx context.Context, r ports.ContainerRestore) ([]engine.ContainerRecreation, error) {
	h, err := e.Reach.Host(r.Node)
	if err != nil {
		return nil, err
	}
	repo, err := e.Reach.OpenRepositoryForRestore(ctx, r.Repository)
	if err != nil {
		return nil, err
	}
	defer func() { _ = repo.Close() }()
	list := make([]engine.ContainerRecreation, len(r.List))
	for _, some := range words.GroupBy(r.List, func(c ports.ContainerWork) string { return c.Backup }) {
		b, err := repo.GetBackup(ctx, some[0].Backup)
		if err != nil {
			return nil, err
		}
		if b.Problem != nil {
			return nil, contents.DamagedBackupError(b.ID, b.Problem.Text)
		}
		definitions, err := contents.ReadStoredJSON[map[string]engine.Definition](ctx, repo, b.ID,
			state.ContainerDefinitionsArchiveName, state.ContainerDefinitionsFileName)
		if err != nil {
			return nil, err
		}
		for id, d := range definitions {
			if e.Reach.InDrillSandbox {
				definitions[id], _ = d.IsolateForDrill()
			} else if e.Reach.CopyOf != nil {
				definitions[id] = d.ForCopy()
			}
		}
		for i, c := range r.List {
			held := b.Container(c.Source)
			switch {
			case c.Backup != b.ID:
			case held == nil:
				return nil, contents.DamagedBackupError(b.ID, "it does not hold "+c.Source)
			default:
				node := lists.Find(b.Nodes, func(n state.BackupNode) bool { return n.Name == held.Node })
				list[i] = engine.ContainerRecreation{
					Definition: definitions[c.Source], Name: c.Name, Image: held.Image, RestoreID: r.RestoreID,
					Volumes: c.Volumes, NodeNetworks: engine.LocalNetworksOfNode(definitions, held.Node),
					Login: h.RegistryLogin, NodeHostname: node.Hostname,
				}
			}
		}
	}
	return list, nil
}
