package host

import (
	"context"
	"io"

	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// StagedData is a directory next to a restore's target, which holds the backup's files and is not in use.
type StagedData struct {
	Path      string
	host      *Host
	machineID string
}

// AddWAL unpacks a tar archive of WAL files into a directory.
func (s StagedData) AddWAL(ctx context.Context, directory string, archive io.Reader) error {
	args := []string{s.machineID, directory}
	return s.host.refused(s.host.Run(ctx, ssh.Command{Script: scripts.AddWAL, Args: args, Stdin: archive, Root: true, IsBulk: true}))
}

// prepareStagedData passes the files that an attempt has unpacked to r.Prepare.
func (h *Host) prepareStagedData(ctx context.Context, r DataRestore, attempt string) error {
	_, paths, err := h.dataCommand(ctx, r, nil, "locate", attempt)
	if err != nil {
		return err
	}
	return r.Prepare(ctx, StagedData{Path: paths[len(paths)-1], host: h, machineID: r.MachineID})
}
