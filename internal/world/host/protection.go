package host

import (
	"bytes"
	"context"
	"encoding/json"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// WriteAppliedProtection replaces the host's record of the backup settings that were last applied for a cluster.
func (h *Host) WriteAppliedProtection(ctx context.Context, cluster, machineID string, record state.AppliedProtection) error {
	if err := checkName("cluster", cluster); err != nil {
		return err
	}
	line, err := json.Marshal(record)
	if err != nil {
		return err
	}
	defer h.noteChangedRecords()
	return h.refused(h.Run(ctx, ssh.Command{
		Script: scripts.WriteAppliedBackupSettings, Args: []string{h.pool.stateDir(), machineID, cluster},
		Stdin: bytes.NewReader(append(line, '\n')), Root: true,
	}))
}

// parseAppliedBackupSettings parses a host's record of the last applied backup settings. It returns nil if the record is
// absent or damaged.
//
// nil means unknown, not unchanged. A plan then uses the record of another manager or of a schedule. Without any
// record, the plan compares the configuration with the manifests, counts the backups that keep would delete, and lists
// the old settings as not known.
func parseAppliedBackupSettings(line string) *state.AppliedProtection {
	record := new(state.AppliedProtection)
	if json.Unmarshal([]byte(line), record) != nil || record.At.IsZero() {
		return nil
	}
	return record
}

// parseScheduleBackupSettings parses the backup settings in a schedule's meta file. It returns nil if they are damaged.
func parseScheduleBackupSettings(line string) (p *state.Protection) {
	if json.Unmarshal([]byte(line), &p) != nil {
		return nil
	}
	return p
}
