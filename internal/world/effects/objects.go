package effects

import (
	"context"
	"errors"
	"slices"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/raftdir"
	"github.com/requeen/requeen/internal/world/swarmobjects"
)

var _ ports.Objects = (*World)(nil)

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

// objectsOf is heldObjects, once for each backup.
func (w *World) objectsOf(ctx context.Context, name, id string) (*swarmobjects.Objects, error) {
	w.mu.Lock()
	held := w.held[id]
	w.mu.Unlock()
	if held != nil {
		return held, nil
	}
	repo, err := w.repository(ctx, name)
	if err != nil {
		return nil, err
	}
	defer repo.Close()
	b, err := repo.Get(ctx, id)
	if err != nil {
		return nil, err
	}
	var key []byte
	if text, ok := w.o.ConfiguredKey(); ok {
		key = []byte(text)
	}
	held, err = heldObjects(ctx, repo, b, key)
	if err != nil && notOpened(err).Damaged {
		err = &DamagedError{err}
	}
	if err != nil {
		return nil, err
	}
	if w.o.Isolated {
		held, _ = engine.IsolateObjects(held)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.held[id] = held
	return held, nil
}

// Knows takes over which backups another world has opened to compare them; nil has opened none.
func (w *World) Knows(other *World) {
	if other != nil {
		w.held, w.heldContainers = other.held, other.heldContainers
	}
}

// DamagedError is of a backup that was read and does not open. One that could not be read now may be whole.
type DamagedError struct{ Err error }

func (e *DamagedError) Error() string { return e.Err.Error() }

// Unwrap gives why.
func (e *DamagedError) Unwrap() error { return e.Err }

// Compared opens a backup and asks the managers one after the other what the swarm holds beside it.
// secrets names those whose values are compared, see engine.Client.Compared.
func (w *World) Compared(ctx context.Context, repository, id, swarmID string, secrets func(held, live []state.Spec) map[string]string) (held, live []state.Spec, err error) {
	objects, err := w.objectsOf(ctx, repository, id)
	if err != nil {
		return nil, nil, err
	}
	live, _, err = specsOf(ctx, w.managers(""), swarmID, func(name string) (swarm string, list []state.Spec, err error) {
		err = w.onEngineFor(ctx, name, specsTimeout, func(ctx context.Context, c *engine.Client) error {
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
func (w *World) ComparedBackups(ctx context.Context, repository, id, swarmRepository, swarmBackup string) (held, restored []state.Spec, err error) {
	objects, err := w.objectsOf(ctx, repository, id)
	if err != nil {
		return nil, nil, err
	}
	swarm, err := w.objectsOf(ctx, swarmRepository, swarmBackup)
	if err != nil {
		return nil, nil, err
	}
	return objects.Specs(), swarm.Specs(), nil
}

// atATime is how many objects a manager is told of while the host's guard stands.
const atATime = 100

// BringBack gives the swarm what the backup holds, through a manager.
func (w *World) BringBack(ctx context.Context, o ports.ObjectsBack, told func(done int)) error {
	held, err := w.objectsOf(ctx, o.Repository, o.Backup)
	if err != nil {
		return err
	}
	var wanted []engine.Wanted
	for _, object := range o.Objects {
		wanted = append(wanted, engine.Wanted{ID: object.ID, As: object.As, Version: object.Version, Replaces: object.Replaces, OtherSubnet: object.OtherSubnet, Subnets: object.Subnets, Home: state.Home(object.Home), Image: object.Image})
	}
	done := 0
	for list := range slices.Chunk(slices.Concat(engine.OwnFirst(held, o.Kind, wanted)), atATime) {
		err := w.tells(ctx, o.Shape, func(ctx context.Context, c *engine.Client) error { return c.BringBack(ctx, held, o.Kind, list) })
		if errors.Is(err, engine.ErrTaken) {
			return &ports.NameTakenError{Text: err.Error()}
		}
		if err != nil {
			return err
		}
		done += len(list)
		told(done)
	}
	return nil
}
