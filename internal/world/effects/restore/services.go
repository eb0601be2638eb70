package restore

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
)

// Connect attaches a service or a standalone container to a network, unless it is attached already. It implements
// ports.Applications.
func (e *Effects) Connect(ctx context.Context, s ports.Shape, a state.Attachment) error {
	if a.Node == "" {
		return e.Reach.Change(ctx, s, func(ctx context.Context, c *engine.Client) error {
			return c.ConnectServiceToNetwork(ctx, a)
		})
	}
	return e.Scaling.OnEngineAfterGuardCheck(ctx, s, func(ctx context.Context, c *engine.Client) error {
		return c.ConnectContainerToNetwork(ctx, a)
	})
}

// DetachedTasks returns the names of a node's running task containers that have lost all their networks, by service. It
// implements ports.Applications.
func (e *Effects) DetachedTasks(ctx context.Context, node string) (names map[string][]string, err error) {
	return reach.QueryEngine(ctx, e.Reach, node, reach.EngineCallTimeout, (*engine.Client).TasksWithoutNetworkEndpoints)
}

// StopTasks kills the named task containers on s.Node. It implements ports.Applications.
func (e *Effects) StopTasks(ctx context.Context, s ports.Shape, names []string) error {
	return e.Scaling.OnEngineAfterGuardCheck(ctx, s, func(ctx context.Context, c *engine.Client) error {
		return c.KillContainers(ctx, names)
	})
}

// mountInspectionTimeout is the timeout for inspecting the mounts of all containers on a node, which may still be starting.
const mountInspectionTimeout = time.Minute

// LiveMounts returns the selected mounts of a node's running containers, as the containers' own processes see them. It
// implements ports.Applications.
func (e *Effects) LiveMounts(
	ctx context.Context, node, machineID string, isWanted func(state.LiveMount) bool,
) ([]state.LiveMount, error) {
	mounts, err := reach.QueryEngine(ctx, e.Reach, node, mountInspectionTimeout,
		func(c *engine.Client, ctx context.Context) ([]state.LiveMount, error) {
			return c.RunningContainerMounts(ctx, isWanted)
		})
	if err != nil || len(mounts) == 0 {
		return nil, err
	}
	h, err := e.Reach.Host(node)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, mountInspectionTimeout)
	defer cancel()
	return h.InspectLiveMounts(ctx, machineID, mounts)
}

// AdaptService updates a service's placement constraints, image and volumes for a restore, and returns a description of
// each change.
func (e *Effects) AdaptService(ctx context.Context, a ports.Adaptation) (changes []string, err error) {
	err = e.Reach.Change(ctx, a.Shape, func(ctx context.Context, c *engine.Client) (err error) {
		changes, err = c.AdaptService(ctx, a.Service, engine.ServiceChanges{
			NodeSuccessors: a.Successors, FormerImage: a.FormerImage, NewImage: a.Image, DroppedConstraints: a.Dropped,
			NamedVolumes: a.Volumes, StopPermanently: a.Stop, RequiredNode: a.Tie, ForceRestart: a.Restart,
		})
		return err
	})
	return changes, reach.NoService(a.Shape, err)
}

// swarmObjectsPerGuard is the number of swarm objects that are restored each time the host's guard is taken.
const swarmObjectsPerGuard = 100

// BringBack creates or updates swarm objects, such as services, networks and secrets, from their definitions in a
// backup. After each batch it calls progress with the number of objects done.
func (e *Effects) BringBack(ctx context.Context, o ports.ObjectsBack, progress func(done int)) error {
	if copyOf := e.Reach.CopyOf; copyOf != nil && len(copyOf.UnsetReplacements()) > 0 { // in a resumed run
		return errors.New("the copy_of block reads an environment variable that is not set")
	}
	held, err := e.Contents.ObjectsOf(ctx, o.Repository, o.Backup)
	if err != nil {
		return err
	}
	var wanted []engine.Wanted
	for _, object := range o.Objects {
		wanted = append(wanted, engine.Wanted{
			ID: object.ID, As: object.As, Version: object.Version, Replaces: object.Replaces,
			OtherSubnet: object.OtherSubnet, Subnets: object.Subnets,
			Home: state.Home(object.Home), Constraints: object.Constraints, Image: object.Image,
		})
	}
	done := 0
	for list := range slices.Chunk(slices.Concat(engine.OwnFirst(held, o.Kind, wanted)), swarmObjectsPerGuard) {
		err := e.Reach.Change(ctx, o.Shape, func(ctx context.Context, c *engine.Client) error {
			return c.BringBack(ctx, held, o.Kind, list)
		})
		if errors.Is(err, engine.ErrUpdating) { // a step that updates a service has only that one object
			return &ports.UpdatingError{Service: o.Objects[0].Name}
		}
		if errors.Is(err, engine.ErrTaken) {
			return &ports.NameTakenError{Text: err.Error()}
		}
		if err != nil {
			return err
		}
		done += len(list)
		progress(done)
	}
	return nil
}

// RefillStandby replaces the data of a PostgreSQL standby with a fresh copy from its primary. It implements
// ports.DataRestorer.
func (e *Effects) RefillStandby(ctx context.Context, d ports.DataRestore, name string) error {
	source := state.BackupData{Kind: d.Kind, Name: d.Name, Node: d.Node, Volume: d.Volume, Path: d.Path}
	return e.Reach.Sources.RefillPostgresStandbyFromPrimary(ctx, ports.DataRequest{Source: source, Host: d.Host}, name)
}

// ReloadReplica implements ports.DataRestorer.
func (e *Effects) ReloadReplica(ctx context.Context, replica, primary ports.MemberAt) error {
	return e.Reach.Sources.ReloadMariaDBReplica(ctx, replica, primary)
}

// CountRows implements ports.DataRestorer.
func (e *Effects) CountRows(ctx context.Context, req ports.DataRequest) ([]state.Contents, error) {
	return e.Reach.Sources.CountLiveRows(ctx, req)
}

// AskMember queries one member of a replicated database on a node, and returns its replication status. It implements
// ports.DataRestorer.
func (e *Effects) AskMember(ctx context.Context, node string, m state.Membership) (database.Standing, error) {
	return e.Reach.Sources.AskMember(ctx, node, m)
}
