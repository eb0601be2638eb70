package restic

import (
	"context"
	"io"
	"net/http"
)

// Served is a repository as one restic process sees it.
type Served struct {
	Password string
	Handler  http.Handler
}

// InProcessProgram does the work of the restic executable in this process, as the simulator needs it. source is the
// repository of Command.CopySource.
type InProcessProgram func(ctx context.Context, c Command, repository, source Served) error

// InProcessConn is the connection that a RemoteRunner gets in a context with an InProcessProgram. It carries no bytes.
type InProcessConn struct {
	io.ReadWriter
	Handler http.Handler
}

type programKey struct{}

// WithInProcessProgram returns a context in which this package starts no restic process, and opens no socket.
func WithInProcessProgram(ctx context.Context, program InProcessProgram) context.Context {
	return context.WithValue(ctx, programKey{}, program)
}

func inProcessProgram(ctx context.Context) InProcessProgram {
	program, _ := ctx.Value(programKey{}).(InProcessProgram)
	return program
}

// CheckInstalled returns an ErrNotInstalled unless restic can run on this machine.
func CheckInstalled(ctx context.Context) (err error) {
	if inProcessProgram(ctx) == nil {
		_, err = ExecutablePath()
	}
	return err
}

func (r Repository) runInProcess(ctx context.Context, a Access, c Command, program InProcessProgram) (AddedData, error) {
	return r.withServer(ctx, a, func(ctx context.Context, s *server) error {
		if c.CopySource == nil {
			return program(ctx, c, Served{r.Password, s}, Served{})
		}
		_, err := c.CopySource.withServer(ctx, a.readOnly(), func(ctx context.Context, source *server) error {
			return program(ctx, c, Served{r.Password, s}, Served{c.CopySource.Password, source})
		})
		return err
	})
}
