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

// ReadyContainers gets the images and networks of containers that are to be made.
func (room *Effects) ReadyContainers(ctx context.Context, r ports.ContainerRestore) (map[string]string, error) {
	list, err := room.recreations(ctx, r)
	if err != nil {
		return nil, err
	}
	problems := map[string]string{}
	return problems, room.Reach.OnEngineFor(ctx, r.Node, scaling.ContainersTimeout, func(ctx context.Context, c *engine.Client) error {
		for i, one := range list {
			err := c.StageContainer(ctx, one, r.List[i].LoadsImage)
			if reach.EngineSilent(err) || ctx.Err() != nil {
				return cmp.Or(err, ctx.Err())
			}
			if err != nil {
				problems[one.Name] = diag.Hide(err.Error())
			}
		}
		return nil
	})
}

// MakeContainers makes containers of backups, each after those whose namespaces or volumes it shares.
func (room *Effects) MakeContainers(ctx context.Context, r ports.ContainerRestore) ([]ports.ContainerMade, error) {
	list, err := room.recreations(ctx, r)
	if err != nil {
		return nil, err
	}
	made := make([]ports.ContainerMade, len(list))
	return made, room.Scaling.OnContainers(ctx, r.Shape, func(ctx context.Context, c *engine.Client) error {
		c.Hostnames = room.Reach.HostnamesOn(r.Node)
		if err := c.NameRecreations(ctx, list); err != nil {
			return err
		}
		var starting []engine.Recreation
		for _, i := range scaling.OwnersFirst(list) {
			aside, err := c.Recreate(ctx, list[i])
			if reach.EngineSilent(err) || ctx.Err() != nil {
				return cmp.Or(err, ctx.Err())
			}
			if made[i].Aside = aside; err != nil {
				made[i].Problem = diag.Hide(err.Error())
			} else if r.List[i].Start {
				starting = append(starting, list[i])
			}
		}
		return room.Scaling.Containers(r.Node, c).Keep(ctx, starting)
	})
}

func (room *Effects) recreations(ctx context.Context, r ports.ContainerRestore) ([]engine.Recreation, error) {
	h, err := room.Reach.Host(r.Node)
	if err != nil {
		return nil, err
	}
	repo, err := room.Reach.RepositoryToRestore(ctx, r.Repository)
	if err != nil {
		return nil, err
	}
	defer func() { _ = repo.Close() }()
	list := make([]engine.Recreation, len(r.List))
	for _, some := range words.Alike(r.List, func(c ports.ContainerWork) string { return c.Backup }) {
		b, err := repo.Get(ctx, some[0].Backup)
		if err != nil {
			return nil, err
		}
		if b.Problem != nil {
			return nil, contents.Damaged(b.ID, b.Problem.Text)
		}
		definitions, err := contents.StoredJSON[map[string]engine.Definition](ctx, repo, b.ID, state.ContainersObject, state.ContainersFile)
		if err != nil {
			return nil, err
		}
		if room.Reach.Isolated {
			for id, d := range definitions {
				definitions[id], _ = d.Isolated()
			}
		}
		for i, c := range r.List {
			held := b.Container(c.Source)
			switch {
			case c.Backup != b.ID:
			case held == nil:
				return nil, contents.Damaged(b.ID, "it does not hold "+c.Source)
			default:
				list[i] = engine.Recreation{Definition: definitions[c.Source], Name: c.Name, Image: held.Image, RestoreID: r.RestoreID, Volumes: c.Volumes,
					NodeNetworks: engine.NetworksOf(definitions, held.Node), Login: h.RegistryLogin,
					NodeHostname: lists.Find(b.Nodes, func(n state.BackupNode) bool { return n.Name == held.Node }).Hostname}
			}
		}
	}
	return list, nil
}
