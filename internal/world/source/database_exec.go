package source

import (
	"bytes"
	"cmp"
	"context"
	"errors"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
)

// A Docker exec takes four round trips. So while a batch's helper runs, it runs the short commands in containers.

// ContainerCommand asks the helper for a command without input in a database's container.
type ContainerCommand struct {
	Node, Socket, Container, User string
	Args, Env                     []string
	GuaranteesCompleteOutput      bool
}

// ContainerOutput is the result of a ContainerCommand.
type ContainerOutput struct {
	Stdout            []byte
	StderrText, Error string
}

// Run runs the command on the helper's host.
func (c ContainerCommand) Run(ctx context.Context, newAccess func(*host.Pool) ClusterAccess) (*ContainerOutput, error) {
	pool, err := host.NewLocalPool(c.Node, c.Socket)
	if err != nil {
		return nil, err
	}
	defer func() { _ = pool.Close() }()
	var stdout bytes.Buffer
	e := engine.ExecRequest{Args: c.Args, Env: c.Env, Stdout: &stdout, GuaranteesCompleteOutput: c.GuaranteesCompleteOutput}
	server := state.LocalDatabase{Container: c.Container, User: c.User}
	stderrText, err := New(newAccess(pool)).execInDatabaseContainer(ctx, c.Node, server, e)
	out := &ContainerOutput{Stdout: stdout.Bytes(), StderrText: stderrText}
	if err != nil {
		out.Error = err.Error()
	}
	return out, nil
}

// execThroughHelper is execInDatabaseContainer for a command without input, whose output fits into memory.
func (r *Reader) execThroughHelper(
	ctx context.Context, node string, server state.LocalDatabase, e engine.ExecRequest,
) (stderrText string, _ error) {
	socket, err := r.access.EngineSocket(ctx, node)
	if err != nil {
		return "", err
	}
	a, err := r.runningHelper.call(ctx, helperRequest{Exec: &ContainerCommand{
		Node: node, Socket: socket, Container: server.Container, User: server.User,
		Args: e.Args, Env: e.Env, GuaranteesCompleteOutput: e.GuaranteesCompleteOutput,
	}})
	if err != nil || a.Output == nil {
		return "", cmp.Or(err, errUnexpectedHelperResponse)
	}
	if _, err = e.Stdout.Write(a.Output.Stdout); a.Output.Error != "" {
		err = errors.New(a.Output.Error)
	}
	return a.Output.StderrText, err
}
