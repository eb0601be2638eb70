package ssh

import (
	"context"
	"time"
)

// furtherLogin is how long a further login may take. A key may wait for a touch.
const furtherLogin = 15 * time.Second

// SeparateBulk has each later command with IsBulk log in by itself. On a shared connection every other command would
// wait behind the megabytes that ssh has queued, which takes seconds on a slow link.
func (h *Host) SeparateBulk() { h.separatesBulk.Store(true) }

// launchApart starts a bulk command over a connection of its own. It returns nil where that is not wanted or fails:
// the command has not run then, and it and all later ones share the master.
func (h *Host) launchApart(ctx context.Context, m *master, c Command) *Session {
	if m == nil || !c.IsBulk || !h.separatesBulk.Load() {
		return nil
	}
	if s, err := h.launch(ctx, nil, c); err == nil {
		late := time.AfterFunc(furtherLogin, func() { _ = s.cmd.Cancel() })
		defer late.Stop()
		if s.begins() {
			return s
		}
	}
	h.separatesBulk.Store(false)
	return nil
}
