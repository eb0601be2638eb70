package source

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/database"
	"github.com/requeen/requeen/internal/engine"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
)

// RefillStandby fills the PostgreSQL of a service or container from its primary, if it is a standby and runs on the request's source.
func (r *Reader) RefillStandby(ctx context.Context, req ports.DataRequest, name string) error {
	v, err := r.volumeOf(ctx, req)
	if err != nil {
		return err
	}
	return r.inPlace(ctx, req, v, func(req ports.DataRequest, place dataPlace) error {
		servers, err := r.awaitServers(ctx, req, place, name)
		for _, db := range servers {
			if !db.server.Spread {
				err = cmp.Or(err, r.inStandby(ctx, req.Source.Node, db.server, true))
			}
		}
		return err
	})
}

// serverPatience is how long a container may run before it starts its server. That of a standby often waits for its primary.
const serverPatience = time.Minute

// awaitServers returns the PostgreSQL servers of a service or container in a place, once there is one.
func (r *Reader) awaitServers(ctx context.Context, req ports.DataRequest, place dataPlace, name string) ([]foundDatabase, error) {
	for end := time.Now().Add(serverPatience); time.Now().Before(end); {
		list, _, err := r.databasesIn(ctx, req, place)
		if list = lists.Filter(list, func(db foundDatabase) bool { return db.Kind == state.PostgreSQL && db.Name == name }); err != nil || len(list) > 0 {
			return list, err
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(time.Second):
		}
	}
	return nil, ports.ErrNoServer
}

// CheckStandby returns why the PostgreSQL of a service or container does not follow its primary, if it is a standby on that node.
func (r *Reader) CheckStandby(ctx context.Context, node, name string) error {
	h, err := r.doors.Host(node)
	if err != nil {
		return err
	}
	found, err := h.Databases(ctx, "")
	for _, server := range lists.Filter(found.Servers, func(s state.LocalDatabase) bool { return s.Kind == state.PostgreSQL }) {
		var started engine.Started
		err = cmp.Or(err, r.doors.OnEngine(ctx, node, askLimit, func(ctx context.Context, c *engine.Client) (err error) {
			started, err = c.Started(ctx, server.Container)
			return err
		}))
		if cmp.Or(started.Service, started.Name) == name {
			err = cmp.Or(err, r.inStandby(ctx, node, server, false))
		}
	}
	return err
}

// inStandby runs a database.StandbyCommand. In a drill, a primary at an address outside the sandbox is no failure.
func (r *Reader) inStandby(ctx context.Context, node string, server state.LocalDatabase, refills bool) error {
	var output strings.Builder
	_, err := r.inDatabase(ctx, node, server, engine.Exec{Args: database.StandbyCommand(server.Directory, refills), Stdout: &output})
	if h, unknown := r.doors.Host(node); unknown == nil && h.Target().Sandbox != nil && output.String() == database.Unreachable {
		return nil
	}
	return err
}
