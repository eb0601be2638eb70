package host

import (
	"context"
	"io"

	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// StagedData is a directory next to a restore's target, which holds the backup's files and is not in use.
type StagedData struct {
	Path string
	// AddWAL unpacks a tar archive of WAL files into a directory.
	AddWAL func(ctx context.Context, directory string, archive io.Reader) error
}

// prepareStagedData passes the files that an attempt has unpacked to r.Prepare.
func (h *Host) prepareStagedData(ctx context.Context, r DataRestore, attempt string) error {
	_, paths, err := h.dataCommand(ctx, r, nil, "locate", attempt)
	if err != nil {
		return err
	}
	addWAL := func(ctx context.Context, directory string, archive io.Reader) error {
		args := []string{r.MachineID, directory}
		return h.refused(h.Run(ctx, ssh.Command{Script: scripts.AddWAL, Args: args, Stdin: archive, Root: true, IsBulk: true}))
	}
	return r.Prepare(ctx, StagedData{Path: paths[len(paths)-1], AddWAL: addWAL})
}
