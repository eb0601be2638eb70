package source

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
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
				_, unfilled := r.inDatabase(ctx, req.Source.Node, db.server, engine.Exec{Args: database.StandbyCommand(db.server.Directory, true), Stdout: io.Discard})
				err = cmp.Or(err, unfilled)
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
		if wait.Sleep(ctx, time.Second) != nil {
			return nil, ctx.Err()
		}
	}
	return nil, ports.ErrNoServer
}

// askPostgreSQL returns the standing of a server that had a role at its backup.
// In a drill, a standby whose primary is outside the sandbox can't be asked.
func (r *Reader) askPostgreSQL(ctx context.Context, h host.Machine, server state.LocalDatabase, role string) (database.Standing, error) {
	var output strings.Builder
	_, err := r.inDatabase(ctx, h.Target().Name, server, engine.Exec{Args: database.StandbyCommand(server.Directory, false), Stdout: &output})
	switch {
	case err == nil:
		return database.ParseStanding(output.String())
	case h.Target().Sandbox != nil && output.String() == database.Unreachable:
		return database.Standing{}, ports.ErrNotAskable
	case output.String() == database.Unknown:
		return database.Standing{}, fmt.Errorf("%w without a login to its standby (%s)", ports.ErrNotAskable, causeOf(err))
	case role == database.Primary: // it may answer the next time
		return database.Standing{}, err
	}
	return database.Standing{Role: database.Secondary, IsFinal: true, Fault: "it does not follow its primary (" + causeOf(err) + ")"}, nil
}
