package effects

import (
	"context"
	"errors"

	"github.com/requeen/requeen/internal/applications"
	"github.com/requeen/requeen/internal/engine"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/swarmobjects"
)

// HeldDependencies returns the dependencies between a backup's applications. With an error it returns those that it found.
func (w *World) HeldDependencies(ctx context.Context, repository string, b *state.Backup) (map[string][]string, error) {
	objects, err := w.objectsOf(ctx, repository, b.ID)
	if err != nil {
		return nil, err
	}
	var containers map[string]engine.Definition
	if len(b.Containers) > 0 {
		repo, failure := w.repository(ctx, repository)
		if failure != nil {
			return nil, failure
		}
		defer func() { _ = repo.Close() }()
		containers, err = storedJSON[map[string]engine.Definition](ctx, repo, b.ID, state.ContainersObject, state.ContainersFile)
	}
	return applications.Dependencies(engine.Workloads(objects, containers)), err
}

// LiveDependencies is HeldDependencies for the swarm that a manager serves, and the containers of the observed hosts.
func (w *World) LiveDependencies(ctx context.Context, manager string, hosts []state.Host) (map[string][]string, error) {
	var objects *swarmobjects.Objects
	err := w.onEngineFor(ctx, manager, specsTimeout, func(ctx context.Context, c *engine.Client) (err error) {
		objects, err = c.Objects(ctx)
		return err
	})
	if err != nil {
		return nil, err
	}
	containers := map[string]engine.Definition{}
	for _, h := range hosts {
		if h.Storage == nil {
			continue
		}
		plain := lists.Filter(h.Storage.Containers, func(c state.LocalContainer) bool { return c.IsStandalone() })
		read := w.definitions(ctx, lists.Map(plain, func(c state.LocalContainer) state.BackupContainer {
			return state.BackupContainer{Name: c.Name, Node: h.Name}
		}))
		if read == nil && len(plain) > 0 {
			err = errors.New("the containers of " + h.Name + " could not be inspected")
		}
		for name, d := range read {
			containers[state.ContainerID(name, h.Name)] = d
		}
	}
	return applications.Dependencies(engine.Workloads(objects, containers)), err
}
