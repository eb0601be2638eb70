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

// saveLimit bounds a save before a stop. A server that hangs must not prevent its own restore.
const saveLimit = 3 * time.Minute

// MemoryServer is a running server that keeps its data in memory, and is about to be stopped.
type MemoryServer struct {
	Name string // of its service or container

	reader *Reader
	node   string
	server state.LocalDatabase
	login  *database.Login // nil before Save
	since  string          // the engine's time before the save
	saved  time.Time       // zero unless Save has blocked the writes
}

// MemoryServer returns a server of a node. Nothing is contacted.
func (r *Reader) MemoryServer(node, name string, server state.LocalDatabase) *MemoryServer {
	return &MemoryServer{Name: name, reader: r, node: node, server: server}
}

// Save has the server write its data, and acknowledge no further write: clients that are not stopped may still send some.
func (m *MemoryServer) Save(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, saveLimit)
	defer cancel()
	var started engine.Started
	err := m.reader.doors.OnEngine(ctx, m.node, askLimit, func(ctx context.Context, c *engine.Client) (err error) {
		if m.since, err = c.SystemTime(ctx); err == nil {
			started, err = c.Started(ctx, m.server.Container)
		}
		return err
	})
	if err == nil {
		m.login = m.reader.login(ctx, m.node, m.server, started)
		err = m.run(ctx, m.login.SaveCommand())
	}
	if err == nil {
		m.saved = time.Now()
	}
	return m.loss(err)
}

// End shuts a saved server down once the engine stops its container. Below a shell no signal reaches the server, and
// the engine would wait for the whole grace period. A server that ended any sooner would be restarted.
func (m *MemoryServer) End(ctx context.Context) error {
	if m.saved.IsZero() {
		return nil
	}
	err := m.reader.doors.OnEngine(ctx, m.node, readLimit, func(ctx context.Context, c *engine.Client) error {
		return c.AwaitSignal(ctx, m.server.Container, m.since)
	})
	if err == nil {
		_ = m.run(ctx, m.login.ShutdownCommand()) // the command ends with its container
	}
	if err != nil || time.Since(m.saved) > database.WriteBlock {
		return m.loss(errors.New("it was not seen to stop while its writes were blocked"))
	}
	return nil
}

// Unblock lets a server that is not stopped after all accept writes again.
func (m *MemoryServer) Unblock(ctx context.Context) error {
	if m.login == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	return m.run(ctx, m.login.UnblockCommand())
}

func (m *MemoryServer) run(ctx context.Context, command []string) error {
	_, err := m.reader.inDatabase(ctx, m.node, m.server, engine.Exec{Args: command, Env: m.login.Env, Stdout: io.Discard})
	return err
}

// loss names the server in an error. It returns nil for a server whose log has its writes.
func (m *MemoryServer) loss(err error) error {
	if err == nil || m.server.AppendOnly {
		return nil
	}
	return fmt.Errorf("%s could not save its latest writes: %w", state.Database{Kind: m.server.Kind, Name: m.Name}.Words(), err)
}
