package host

import (
	"context"
	"encoding/json"
	"errors"
	"io"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// CountSQLite counts the rows in the tables of SQLite files in dir. It runs the helper binary on the host.
func (h *Host) CountSQLite(ctx context.Context, dir string, files []string) (counts database.Counts, err error) {
	helper, err := h.EnsureHelper(ctx)
	if err != nil {
		return nil, err
	}
	args := append([]string{helper, "host-helper", "count", dir}, files...)
	output, err := h.Output(ctx, ssh.Command{Script: `exec "$@"`, Args: args, Root: true})
	if err == nil {
		err = json.Unmarshal([]byte(words.LastLine(output)), &counts)
	}
	return counts, err
}

// runCountSubcommand implements "host-helper count DIR FILE…", which prints the row counts of SQLite files as JSON.
func runCountSubcommand(args []string, stdout io.Writer) error {
	if len(args) < 2 {
		return errors.New("count needs a directory and files")
	}
	counts, err := database.CountSQLiteRows(args[0], args[1:], state.ExactRowCountLimit)
	if err != nil {
		return err
	}
	return json.NewEncoder(stdout).Encode(counts)
}
