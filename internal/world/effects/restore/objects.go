package restore

import (
	"context"
	"errors"
	"slices"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
)

// atATime is how many objects a manager is told of while the host's guard stands.
const atATime = 100

// BringBack gives the swarm what the backup holds, through a manager.
func (room *Room) BringBack(ctx context.Context, o ports.ObjectsBack, told func(done int)) error {
	held, err := room.Contents.ObjectsOf(ctx, o.Repository, o.Backup)
	if err != nil {
		return err
	}
	var wanted []engine.Wanted
	for _, object := range o.Objects {
		wanted = append(wanted, engine.Wanted{ID: object.ID, As: object.As, Version: object.Version, Replaces: object.Replaces, OtherSubnet: object.OtherSubnet, Subnets: object.Subnets, Home: state.Home(object.Home), Image: object.Image})
	}
	done := 0
	for list := range slices.Chunk(slices.Concat(engine.OwnFirst(held, o.Kind, wanted)), atATime) {
		err := room.Reach.Change(ctx, o.Shape, func(ctx context.Context, c *engine.Client) error { return c.BringBack(ctx, held, o.Kind, list) })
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
