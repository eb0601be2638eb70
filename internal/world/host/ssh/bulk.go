package ssh

import (
	"context"
	"time"
)

// bulkLoginTimeout is how long the additional login for a bulk transfer may take. A hardware key may be waiting for a
// touch.
const bulkLoginTimeout = 15 * time.Second

// UseSeparateBulkConnections makes each later command with IsBulk open its own SSH connection. On the shared
// connection, every other command would wait behind the megabytes that ssh has queued, which takes seconds on a slow
// link.
func (h *Host) UseSeparateBulkConnections() { h.separatesBulk.Store(true) }

// tryStartOnBulkConnection starts a bulk command over its own SSH connection. It returns nil if the command is not to have
// one, or if the login fails. The command has not run in that case. After a failed login, all later commands use the
// shared connection too.
func (h *Host) tryStartOnBulkConnection(ctx context.Context, m *master, c Command) *Session {
	wantsOwnConnection := c.IsBulk && h.separatesBulk.Load()
	if m == nil || !wantsOwnConnection {
		return nil
	}
	if s, err := h.launch(ctx, nil, c); err == nil {
		late := time.AfterFunc(bulkLoginTimeout, func() { _ = s.cmd.Cancel() })
		defer late.Stop()
		if s.begins() {
			return s
		}
	}
	h.separatesBulk.Store(false)
	return nil
}
