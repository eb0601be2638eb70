package source

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
)

// inMemoryDatabaseSaveTimeout limits how long an in-memory database may take to save its data before it is stopped. A server that
// hangs must not prevent its own restore.
const inMemoryDatabaseSaveTimeout = 3 * time.Minute

// InMemoryDatabaseServer controls a running database server that keeps its data in memory, such as Redis, so that the server can
// be stopped without losing writes.
type InMemoryDatabaseServer struct {
	WorkloadName string // WorkloadName is the name of the server's service or container.

	reader               *Reader
	node                 string
	server               state.LocalDatabase
	login                *database.ServerCommandBuilder // login is nil until SaveAndBlockWrites has looked up the credentials.
	daemonTimeBeforeSave string                         // daemonTimeBeforeSave is the Docker daemon's time just before the save.
	// writesBlockedAt is the time at which SaveAndBlockWrites blocked the writes, or zero if it has not.
	writesBlockedAt time.Time
}

// InMemoryDatabaseServer returns a controller for an in-memory database server on a node. It makes no connection.
func (r *Reader) InMemoryDatabaseServer(node, name string, server state.LocalDatabase) *InMemoryDatabaseServer {
	return &InMemoryDatabaseServer{WorkloadName: name, reader: r, node: node, server: server}
}

// SaveAndBlockWrites makes the server write its data to disk and block further writes, since clients that are not being
// stopped may still send some.
func (m *InMemoryDatabaseServer) SaveAndBlockWrites(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, inMemoryDatabaseSaveTimeout)
	defer cancel()
	var started engine.ContainerLaunchInfo
	access := m.reader.access
	err := access.WithEngineClient(ctx, m.node, engineQueryTimeout, func(ctx context.Context, c *engine.Client) (err error) {
		if m.daemonTimeBeforeSave, err = c.SystemTimeRFC3339(ctx); err == nil {
			started, err = c.InspectLaunchInfo(ctx, m.server.Container)
		}
		return err
	})
	if err == nil {
		m.login = m.reader.findDatabaseLogin(ctx, m.node, m.server, started)
		err = m.execInContainer(ctx, m.login.BlockWritesAndSaveCommand())
	}
	if err == nil {
		m.writesBlockedAt = time.Now()
	}
	return m.errorIfWritesMayBeLost(err)
}

// ShutDownWhenSignalled waits until the Docker daemon signals the container to stop, and then shuts down a server that
// SaveAndBlockWrites has saved. A server that runs under a shell never gets the signal, so the daemon would wait for
// the whole grace period. A server that exited any earlier would be restarted.
func (m *InMemoryDatabaseServer) ShutDownWhenSignalled(ctx context.Context) error {
	if m.writesBlockedAt.IsZero() {
		return nil
	}
	err := m.reader.access.WithEngineClient(ctx, m.node,
		engineDataReadTimeout, func(ctx context.Context, c *engine.Client) error {
			return c.AwaitContainerSignalOrExit(ctx, m.server.Container, m.daemonTimeBeforeSave)
		})
	if err == nil {
		_ = m.execInContainer(ctx, m.login.ShutdownCommand()) // The command is killed with its container.
	}
	if err != nil || time.Since(m.writesBlockedAt) > database.WriteBlockDuration {
		return m.errorIfWritesMayBeLost(errors.New("it was not seen to stop while its writes were blocked"))
	}
	return nil
}

// UnblockWrites lets the server accept writes again, in case it is not stopped after all.
func (m *InMemoryDatabaseServer) UnblockWrites(ctx context.Context) error {
	if m.login == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	return m.execInContainer(ctx, m.login.UnblockWritesCommand())
}

func (m *InMemoryDatabaseServer) execInContainer(ctx context.Context, command []string) error {
	e := engine.ExecRequest{Args: command, Env: m.login.Env, Stdout: io.Discard}
	_, err := m.reader.execInDatabaseContainer(ctx, m.node, m.server, e)
	return err
}

// errorIfWritesMayBeLost wraps err in an error which says that the server could not save its latest writes. It returns nil if
// err is nil, or if the server's append-only log already holds the writes.
func (m *InMemoryDatabaseServer) errorIfWritesMayBeLost(err error) error {
	if err == nil || m.server.AppendOnly {
		return nil
	}
	db := state.Database{Kind: m.server.Kind, Name: m.WorkloadName}
	return fmt.Errorf("%s could not save its latest writes: %w", db.Words(), err)
}
