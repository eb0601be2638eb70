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

// memorySaveTimeout limits how long an in-memory database may take to save its data before it is stopped. A server that
// hangs must not prevent its own restore.
const memorySaveTimeout = 3 * time.Minute

// MemoryServer controls a running database server that keeps its data in memory, such as Redis, so that the server can
// be stopped without losing writes.
type MemoryServer struct {
	Name string // Name is the name of the server's service or container.

	reader               *Reader
	node                 string
	server               state.LocalDatabase
	login                *database.Login // login is nil until SaveAndBlockWrites has looked up the credentials.
	daemonTimeBeforeSave string          // daemonTimeBeforeSave is the Docker daemon's time just before the save.
	// savedAt is the time at which SaveAndBlockWrites blocked the writes, or zero if it has not.
	savedAt time.Time
}

// MemoryServer returns a controller for an in-memory database server on a node. It makes no connection.
func (r *Reader) MemoryServer(node, name string, server state.LocalDatabase) *MemoryServer {
	return &MemoryServer{Name: name, reader: r, node: node, server: server}
}

// SaveAndBlockWrites makes the server write its data to disk and block further writes, since clients that are not being
// stopped may still send some.
func (m *MemoryServer) SaveAndBlockWrites(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, memorySaveTimeout)
	defer cancel()
	var started engine.ContainerLaunchInfo
	access := m.reader.access
	err := access.WithEngineClient(ctx, m.node, engineQueryTimeout, func(ctx context.Context, c *engine.Client) (err error) {
		if m.daemonTimeBeforeSave, err = c.SystemTime(ctx); err == nil {
			started, err = c.InspectLaunchInfo(ctx, m.server.Container)
		}
		return err
	})
	if err == nil {
		m.login = m.reader.findLogin(ctx, m.node, m.server, started)
		err = m.execInContainer(ctx, m.login.SaveCommand())
	}
	if err == nil {
		m.savedAt = time.Now()
	}
	return m.lostWritesError(err)
}

// ShutDownWhenSignalled waits until the Docker daemon signals the container to stop, and then shuts down a server that
// SaveAndBlockWrites has saved. A server that runs under a shell never gets the signal, so the daemon would wait for
// the whole grace period. A server that exited any earlier would be restarted.
func (m *MemoryServer) ShutDownWhenSignalled(ctx context.Context) error {
	if m.savedAt.IsZero() {
		return nil
	}
	err := m.reader.access.WithEngineClient(ctx, m.node, engineReadTimeout, func(ctx context.Context, c *engine.Client) error {
		return c.AwaitSignalOrExit(ctx, m.server.Container, m.daemonTimeBeforeSave)
	})
	if err == nil {
		_ = m.execInContainer(ctx, m.login.ShutdownCommand()) // The command is killed with its container.
	}
	if err != nil || time.Since(m.savedAt) > database.WriteBlockDuration {
		return m.lostWritesError(errors.New("it was not seen to stop while its writes were blocked"))
	}
	return nil
}

// UnblockWrites lets the server accept writes again, in case it is not stopped after all.
func (m *MemoryServer) UnblockWrites(ctx context.Context) error {
	if m.login == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	return m.execInContainer(ctx, m.login.UnblockWritesCommand())
}

func (m *MemoryServer) execInContainer(ctx context.Context, command []string) error {
	e := engine.ExecRequest{Args: command, Env: m.login.Env, Stdout: io.Discard}
	_, err := m.reader.execInDatabaseContainer(ctx, m.node, m.server, e)
	return err
}

// lostWritesError wraps err in an error which says that the server could not save its latest writes. It returns nil if
// err is nil, or if the server's append-only log already holds the writes.
func (m *MemoryServer) lostWritesError(err error) error {
	if err == nil || m.server.AppendOnly {
		return nil
	}
	db := state.Database{Kind: m.server.Kind, Name: m.Name}
	return fmt.Errorf("%s could not save its latest writes: %w", db.Words(), err)
}
