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

// CountSQLite has the helper count the rows in SQLite files of a directory.
func (h *Host) CountSQLite(ctx context.Context, dir string, files []string) (counts database.Counts, err error) {
	helper, err := h.EnsureHelper(ctx)
	if err != nil {
		return nil, err
	}
	output, err := h.Output(ctx, ssh.Command{Script: `exec "$@"`, Args: append([]string{helper, "host-helper", "count", dir}, files...), Root: true})
	if err == nil {
		err = json.Unmarshal([]byte(words.LastLine(output)), &counts)
	}
	return counts, err
}

func countMain(args []string, stdout io.Writer) error {
	if len(args) < 2 {
		return errors.New("count needs a directory and files")
	}
	counts, err := database.CountSQLite(args[0], args[1:], state.CountLimit)
	if err != nil {
		return err
	}
	return json.NewEncoder(stdout).Encode(counts)
}
