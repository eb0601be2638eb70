package host

import (
	"context"
	"strings"

	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// WriteStateRecordCopy replaces the host's copy of a cluster's state record with text, which must be a single line.
func (h *Host) WriteStateRecordCopy(ctx context.Context, cluster, machineID, text string) error {
	if err := checkName("cluster", cluster); err != nil {
		return err
	}
	defer h.noteChangedRecords()
	return h.refused(h.Run(ctx, ssh.Command{
		Script: scripts.WriteStateRecordCopy, Args: []string{h.pool.stateDir(), machineID, cluster},
		Stdin: strings.NewReader(text + "\n"), Root: true,
	}))
}
