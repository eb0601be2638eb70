package source

import (
	"cmp"
	"context"
	"strings"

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
		list, _, err := r.databasesIn(ctx, req, place)
		for _, db := range list {
			if db.Kind == state.PostgreSQL && db.Name == name && !db.server.Spread {
				err = cmp.Or(err, r.inStandby(ctx, req.Source.Node, db.server, true))
			}
		}
		return err
	})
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
