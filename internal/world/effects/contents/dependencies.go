package contents

import (
	"context"
	"errors"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
)

// HeldDependencies returns the dependencies between a backup's applications, and who is on which network. A partial
// backup lacks the containers of other applications, so those come from complete, which may be nil. With an error it
// returns what it has found.
func (reader *Reader) HeldDependencies(ctx context.Context, repository string, b, complete *state.Backup) (map[string][]string, []state.Attachment, error) {
	objects, err := reader.ObjectsOf(ctx, repository, b.ID)
	if err != nil {
		return nil, nil, err
	}
	containers := map[string]engine.Definition{}
	err = reader.addDefinitions(ctx, containers, repository, b.ID, b.Containers)
	if complete != nil && !reader.Reach.Isolated {
		others := lists.Filter(complete.Containers, func(c state.BackupContainer) bool { return !state.Includes(b.Only, c.Application) })
		err = errors.Join(err, reader.addDefinitions(ctx, containers, repository, complete.ID, others))
	}
	return applications.Dependencies(engine.Workloads(objects, containers)), engine.Attachments(objects, containers), err
}

// addDefinitions adds those of some containers of a backup to a map.
func (reader *Reader) addDefinitions(ctx context.Context, to map[string]engine.Definition, repository, backup string, list []state.BackupContainer) error {
	if len(list) == 0 {
		return nil
	}
	stored, err := reader.heldDefinitions(ctx, repository, backup)
	for _, c := range list {
		to[c.ID()] = stored[c.ID()]
	}
	return err
}

// LiveDependencies is HeldDependencies for the swarm that a manager serves, and the containers of the observed hosts.
func (reader *Reader) LiveDependencies(ctx context.Context, manager string, hosts []state.Host) (map[string][]string, []state.Attachment, error) {
	objects, err := reach.FromEngine(ctx, reader.Reach, manager, specsTimeout, (*engine.Client).Objects)
	if err != nil {
		return nil, nil, err
	}
	containers := map[string]engine.Definition{}
	for _, h := range hosts {
		if h.Storage == nil {
			continue
		}
		plain := lists.Filter(h.Storage.Containers, func(c state.LocalContainer) bool { return c.IsStandalone() })
		read := reader.Definitions(ctx, lists.Map(plain, func(c state.LocalContainer) state.BackupContainer {
			return state.BackupContainer{Name: c.Name, Node: h.Name}
		}))
		if read == nil && len(plain) > 0 {
			err = errors.New("the containers of " + h.Name + " could not be inspected")
		}
		for name, d := range read {
			containers[state.ContainerID(name, h.Name)] = d
		}
	}
	return applications.Dependencies(engine.Workloads(objects, containers)), engine.Attachments(objects, containers), err
}
