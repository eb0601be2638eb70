package effects

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
)

var _ ports.Containers = (*World)(nil)

// containersTimeout bounds the work on a node's containers, with the pulls of their images.
const containersTimeout = 2 * time.Hour

// nodesAtOnce is how many engines are asked for definitions side by side.
const nodesAtOnce = 16

// putContainers stores the definitions of the manifest's containers. Those of an engine that does not answer become
// Missing, and those that are gone leave the manifest.
func (w *World) putContainers(ctx context.Context, writer *repository.Writer, manifest *state.Backup) error {
	if len(manifest.Containers) == 0 {
		return nil
	}
	byNode := words.Alike(manifest.Containers, func(c state.BackupContainer) string { return c.Node })
	read := parallel.Map(byNode, nodesAtOnce, func(list []state.BackupContainer) map[string]engine.Definition { return w.definitions(ctx, list) })
	manifest.Containers = nil
	definitions := map[string]engine.Definition{}
	for i, list := range byNode {
		for _, c := range list {
			d, isThere := read[i][c.Name]
			if c.Missing = c.Missing || read[i] == nil; !c.Missing && isThere {
				definitions[c.ID()] = d
			}
			if c.Missing || isThere {
				manifest.Containers = append(manifest.Containers, c)
			}
		}
	}
	text, err := json.MarshalIndent(definitions, "", "  ")
	if err != nil {
		return err
	}
	return putFiles(ctx, writer, manifest, state.ContainersObject, archive.File{Name: state.ContainersFile, Data: append(text, '\n'), Mode: 0o600})
}

// definitions returns those of one node's containers, nil where its engine does not answer.
func (w *World) definitions(ctx context.Context, list []state.BackupContainer) (read map[string]engine.Definition) {
	list = lists.Filter(list, func(c state.BackupContainer) bool { return !c.Missing })
	if len(list) == 0 {
		return nil
	}
	_ = w.onEngineFor(ctx, list[0].Node, forceTimeout, func(ctx context.Context, c *engine.Client) (err error) {
		read, err = c.Definitions(ctx, lists.Map(list, func(c state.BackupContainer) string { return c.Name }))
		return err
	})
	return read
}

// onContainers calls f once the host's guard has let the run pass. The guard can't stand for as long as f may take.
func (w *World) onContainers(ctx context.Context, s ports.Shape, f func(context.Context, *engine.Client) error) error {
	guard := host.Guard{Cluster: s.Cluster, Token: s.Token, MachineID: s.Host.MachineID}
	if err := w.guardedEngine(ctx, s.Node, guard, func(context.Context, *engine.Client) error { return nil }); err != nil {
		return err
	}
	return w.onEngineFor(ctx, s.Node, containersTimeout, f)
}

// StopContainers stops containers outside the swarm.
func (w *World) StopContainers(ctx context.Context, s ports.Shape, names []string) error {
	return w.onContainers(ctx, s, func(ctx context.Context, c *engine.Client) error {
		return stoppedContainers{w, s.Node, c}.stop(ctx, names)
	})
}

// StartContainers starts containers outside the swarm.
func (w *World) StartContainers(ctx context.Context, s ports.Shape, names []string) (map[string]string, error) {
	problems := map[string]string{}
	return problems, w.onContainers(ctx, s, func(ctx context.Context, c *engine.Client) error {
		failures, err := stoppedContainers{w, s.Node, c}.start(ctx, names, s.ID)
		for name, failure := range failures {
			if problems[name] = diag.Hide(failure.Error()); engineSilent(failure) {
				err = failure
			}
		}
		return cmp.Or(err, ctx.Err())
	})
}

// ContainerStates returns how containers outside the swarm stand.
func (w *World) ContainerStates(ctx context.Context, node string, names []string) (states map[string]state.ContainerState, err error) {
	err = w.onEngine(ctx, node, func(ctx context.Context, c *engine.Client) (err error) {
		states, err = c.ContainerStates(ctx, names)
		return err
	})
	return states, err
}

// ReadyContainers gets the images and networks of containers that are to be made.
func (w *World) ReadyContainers(ctx context.Context, r ports.ContainerRestore) (map[string]string, error) {
	list, err := w.recreations(ctx, r)
	if err != nil {
		return nil, err
	}
	problems := map[string]string{}
	return problems, w.onEngineFor(ctx, r.Node, containersTimeout, func(ctx context.Context, c *engine.Client) error {
		for i, one := range list {
			err := c.StageContainer(ctx, one, r.List[i].LoadsImage)
			if engineSilent(err) || ctx.Err() != nil {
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
func (w *World) MakeContainers(ctx context.Context, r ports.ContainerRestore) ([]ports.ContainerMade, error) {
	list, err := w.recreations(ctx, r)
	if err != nil {
		return nil, err
	}
	made := make([]ports.ContainerMade, len(list))
	return made, w.onContainers(ctx, r.Shape, func(ctx context.Context, c *engine.Client) error {
		c.Hostnames = w.hostnamesOn(r.Node)
		if err := c.NameRecreations(ctx, list); err != nil {
			return err
		}
		var starting []engine.Recreation
		for _, i := range ownersFirst(list) {
			aside, err := c.Recreate(ctx, list[i])
			if engineSilent(err) || ctx.Err() != nil {
				return cmp.Or(err, ctx.Err())
			}
			if made[i].Aside = aside; err != nil {
				made[i].Problem = diag.Hide(err.Error())
			} else if r.List[i].Start {
				starting = append(starting, list[i])
			}
		}
		return stoppedContainers{w, r.Node, c}.keep(ctx, starting)
	})
}

func (w *World) recreations(ctx context.Context, r ports.ContainerRestore) ([]engine.Recreation, error) {
	h, err := w.host(r.Node)
	if err != nil {
		return nil, err
	}
	repo, err := w.repositoryToRestore(ctx, r.Repository)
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
			return nil, damaged(b.ID, b.Problem.Text)
		}
		definitions, err := storedJSON[map[string]engine.Definition](ctx, repo, b.ID, state.ContainersObject, state.ContainersFile)
		if err != nil {
			return nil, err
		}
		if w.o.Isolated {
			for id, d := range definitions {
				definitions[id], _ = d.Isolated()
			}
		}
		for i, c := range r.List {
			held := b.Container(c.Source)
			switch {
			case c.Backup != b.ID:
			case held == nil:
				return nil, damaged(b.ID, "it does not hold "+c.Source)
			default:
				list[i] = engine.Recreation{Definition: definitions[c.Source], Name: c.Name, Image: held.Image, RestoreID: r.RestoreID, Volumes: c.Volumes,
					NodeNetworks: engine.NetworksOf(definitions, held.Node), Login: h.RegistryLogin,
					NodeHostname: lists.Find(b.Nodes, func(n state.BackupNode) bool { return n.Name == held.Node }).Hostname}
			}
		}
	}
	return list, nil
}

// ownersFirst returns the indexes of a list, each after those of its owners.
func ownersFirst(list []engine.Recreation) (order []int) {
	isVisited := make([]bool, len(list))
	var visit func(i int)
	visit = func(i int) {
		if i < 0 || isVisited[i] {
			return
		}
		isVisited[i] = true
		for _, owner := range slices.Sorted(maps.Values(list[i].Owners)) {
			visit(slices.IndexFunc(list, func(o engine.Recreation) bool { return o.Name == owner }))
		}
		order = append(order, i)
	}
	for i := range list {
		visit(i)
	}
	return order
}
