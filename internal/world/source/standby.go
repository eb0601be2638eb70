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

// RefillPostgresStandbyFromPrimary refills a PostgreSQL standby from its primary. name is the standby's service or
// container, and req names the source that holds its data directory. A server that is not a standby is left unchanged.
func (r *Reader) RefillPostgresStandbyFromPrimary(ctx context.Context, req ports.DataRequest, name string) error {
	v, err := r.inspectVolume(ctx, req)
	if err != nil {
		return err
	}
	return r.withDataLocation(ctx, req, v, func(req ports.DataRequest, place dataLocation) error {
		servers, err := r.awaitPostgresServers(ctx, req, place, name)
		for _, db := range servers {
			if !db.server.Spread {
				e := engine.ExecRequest{
					Args: database.StandbyStatusOrRebuildCommand(db.server.Directory, true), Stdout: io.Discard,
				}
				_, refillErr := r.execInDatabaseContainer(ctx, req.Source.Node, db.server, e)
				err = cmp.Or(err, refillErr)
			}
		}
		return err
	})
}

// postgresStartTimeout is how long to wait for a running container to start its PostgreSQL server. A standby's container
// often waits for the primary first.
const postgresStartTimeout = time.Minute

// awaitPostgresServers waits until the named service or container runs a PostgreSQL server on a source, and returns
// these servers. It returns ports.ErrNoServer if none starts in time.
func (r *Reader) awaitPostgresServers(
	ctx context.Context, req ports.DataRequest, place dataLocation, name string,
) ([]foundDatabase, error) {
	for end := time.Now().Add(postgresStartTimeout); time.Now().Before(end); {
		list, _, err := r.findWritableDatabases(ctx, req, place)
		list = lists.Filter(list, func(db foundDatabase) bool { return db.Kind == state.PostgreSQL && db.Name == name })
		if err != nil || len(list) > 0 {
			return list, err
		}
		if wait.Sleep(ctx, time.Second) != nil {
			return nil, ctx.Err()
		}
	}
	return nil, ports.ErrNoServer
}

// queryPostgresReplication returns the current role and replication status of a PostgreSQL server. role is the role
// that the server had when it was backed up. In a drill, a standby whose primary is outside the sandbox yields
// ports.ErrNotAskable.
func (r *Reader) queryPostgresReplication(
	ctx context.Context, h host.Machine, server state.LocalDatabase, role string,
) (database.Standing, error) {
	var output strings.Builder
	e := engine.ExecRequest{Args: database.StandbyStatusOrRebuildCommand(server.Directory, false), Stdout: &output}
	_, err := r.execInDatabaseContainer(ctx, h.Target().Name, server, e)
	switch {
	case err == nil:
		return database.ParseReplicationStatus(output.String())
	case h.Target().Sandbox != nil && output.String() == database.PrimaryUnreachableOutput:
		return database.Standing{}, ports.ErrNotAskable
	case output.String() == database.StandbyStatusUnknownOutput:
		return database.Standing{}, fmt.Errorf("%w without a login to its standby (%s)",
			ports.ErrNotAskable, messageOrGuardRefusalDetail(err))
	case role == database.Primary: // A primary may answer the next time.
		return database.Standing{}, err
	}
	fault := "it does not follow its primary (" + messageOrGuardRefusalDetail(err) + ")"
	return database.Standing{Role: database.Secondary, IsFinal: true, Fault: fault}, nil
}
