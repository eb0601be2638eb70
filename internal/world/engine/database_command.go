package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/requeen/requeen/internal/state"
)

// RunAsDatabaseUser runs a shell command in a server's container, as the server's user. If the command fails, the error
// has its error output.
func (c *Client) RunAsDatabaseUser(ctx context.Context, server state.LocalDatabase, command []string, stdout io.Writer) error {
	var stderr strings.Builder
	status, err := c.Exec(ctx, ExecRequest{
		Container: server.Container, User: server.User, Args: command,
		Stdout: stdout, Stderr: &stderr, GuaranteesCompleteOutput: true,
	})
	if err != nil || status == 0 {
		return err
	}
	said := strings.Join(strings.Fields(stderr.String()), " ")
	return errors.New(cmp.Or(said, fmt.Sprintf("its tools ended with status %d", status)))
}
