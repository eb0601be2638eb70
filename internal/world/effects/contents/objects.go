package contents

import (
	"context"
	"errors"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/raftdir"
	"github.com/requeen/requeen/internal/world/swarmobjects"
)

// heldObjects opens the swarm's archive of a backup on a private copy, and gives what it holds with
// all values, which stay in memory.
func heldObjects(ctx context.Context, repo *repository.Repository, b state.Backup, unlockKey []byte) (held *swarmobjects.Objects, err error) {
	err = readSwarm(ctx, repo, b, unlockKey, func(dir string, key []byte) (err error) {
		held, err = raftdir.Objects(ctx, dir, key, b.ServerNames()...)
		return err
	})
	if err != nil {
		return nil, err
	}
	return held.Awake(), nil
}

// ObjectsOf is heldObjects, once for each backup.
func (reader *Reader) ObjectsOf(ctx context.Context, name, id string) (*swarmobjects.Objects, error) {
	held := reader.Opened.objects.Get(id)
	if held != nil {
		return held, nil
	}
	repo, err := reader.Reach.OpenRepositoryWithView(ctx, name)
	if err != nil {
		return nil, err
	}
	defer repo.Close()
	b, err := repo.GetBackup(ctx, id)
	if err != nil {
		return nil, err
	}
	var key []byte
	if text, ok := reader.Reach.ConfiguredUnlockKey(); ok {
		key = []byte(text)
	}
	held, err = heldObjects(ctx, repo, b, key)
	if err != nil && notOpened(err).Damaged {
		err = &DamagedError{err}
	}
	if err != nil {
		return nil, err
	}
	if reader.Reach.InDrillSandbox {
		held, _ = engine.IsolateObjectsForDrill(held)
	}
	if copyOf := reader.Reach.CopyOf; copyOf != nil {
		held.AdaptToCopy(copyOf, len(reader.Reach.Nodes))
	}
	reader.Opened.objects.Set(id, held)
	return held, nil
}

// DamagedError is of a backup that was read and does not open. One that could not be read now may be whole.
type DamagedError struct{ Err error }

func (e *DamagedError) Error() string { return e.Err.Error() }

// Unwrap gives why.
func (e *DamagedError) Unwrap() error { return e.Err }

// Compared opens a backup and asks the managers one after the other what the swarm holds beside it.
// secrets names those whose values are compared, see engine.Client.Compared.
func (reader *Reader) Compared(ctx context.Context, repository, id, swarmID string, secrets func(held, live []state.Spec) map[string]string) (held, live []state.Spec, err error) {
	objects, err := reader.ObjectsOf(ctx, repository, id)
	if err != nil {
		return nil, nil, err
	}
	live, _, err = specsOf(ctx, reader.Reach.Managers(""), swarmID, func(name string) (swarm string, list []state.Spec, err error) {
		err = reader.Reach.OnEngineFor(ctx, name, specsTimeout, func(ctx context.Context, c *engine.Client) error {
			info, err := c.Info(ctx)
			if err != nil {
				return err
			}
			if swarm = info.ClusterID; swarmID != "" && swarm != swarmID {
				return errors.New("it is in another swarm")
			}
			held, list, err = c.Compared(ctx, objects, secrets)
			return err
		})
		return swarm, list, err
	})
	return held, live, err
}

// ComparedBackups is Compared for a swarm that is still to be restored from another backup.
func (reader *Reader) ComparedBackups(ctx context.Context, repository, id, swarmRepository, swarmBackup string) (held, restored []state.Spec, err error) {
	objects, err := reader.ObjectsOf(ctx, repository, id)
	if err != nil {
		return nil, nil, err
	}
	swarm, err := reader.ObjectsOf(ctx, swarmRepository, swarmBackup)
	if err != nil {
		return nil, nil, err
	}
	return objects.Specs(), swarm.Specs(), nil
}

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
	if complete != nil && !reader.Reach.InDrillSandbox {
		others := lists.Filter(complete.Containers, func(c state.BackupContainer) bool { return !state.IncludesApplication(b.Only, c.Application) })
		err = errors.Join(err, reader.addDefinitions(ctx, containers, repository, complete.ID, others))
	}
	return applications.InferApplicationDependencies(engine.Workloads(objects, containers)), engine.NetworkAttachments(objects, containers), err
}

// addDefinitions adds those of some containers of a backup to a map.
func (reader *Reader) addDefinitions(ctx context.Context, to map[string]engine.Definition, repository, backup string, list []state.BackupContainer) error {
	if len(list) == 0 {
		return nil
	}
	stored, err := reader.backedUpContainerDefinitions(ctx, repository, backup)
	for _, c := range list {
		to[c.ID()] = stored[c.ID()]
	}
	return err
}

// LiveDependencies is HeldDependencies for the swarm that a manager serves, and the containers of the observed hosts.
func (reader *Reader) LiveDependencies(ctx context.Context, manager string, hosts []state.Host) (map[string][]string, []state.Attachment, error) {
	objects, err := reach.QueryEngine(ctx, reader.Reach, manager, specsTimeout, (*engine.Client).Objects)
	if err != nil {
		return nil, nil, err
	}
	containers := map[string]engine.Definition{}
	for _, h := range hosts {
		if h.Storage == nil {
			continue
		}
		plain := lists.Filter(h.Storage.Containers, func(c state.LocalContainer) bool { return c.IsStandalone() })
		read := reader.LiveContainerDefinitions(ctx, lists.Map(plain, func(c state.LocalContainer) state.BackupContainer {
			return state.BackupContainer{Name: c.Name, Node: h.Name}
		}))
		if read == nil && len(plain) > 0 {
			err = errors.New("the containers of " + h.Name + " could not be inspected")
		}
		for name, d := range read {
			containers[state.ContainerID(name, h.Name)] = d
		}
	}
	return applications.InferApplicationDependencies(engine.Workloads(objects, containers)), engine.NetworkAttachments(objects, containers), err
}

// CopiedWorkloads examines the definitions that a copy gets from a backup. complete is as in HeldDependencies. For a
// cluster that is no copy it returns nothing.
func (reader *Reader) CopiedWorkloads(
	ctx context.Context, repository string, b, complete *state.Backup,
) (state.CopiedWorkloads, error) {
	if reader.Reach.CopyOf == nil {
		return state.CopiedWorkloads{}, nil
	}
	objects, err := reader.ObjectsOf(ctx, repository, b.ID)
	if err != nil {
		return state.CopiedWorkloads{}, err
	}
	containers := map[string]engine.Definition{}
	if complete != nil && b.IsPartial() {
		err = reader.addDefinitions(ctx, containers, repository, complete.ID, complete.Containers)
	}
	err = errors.Join(err, reader.addDefinitions(ctx, containers, repository, b.ID, b.Containers))
	return engine.CopiedWorkloads(objects, containers), err
}
