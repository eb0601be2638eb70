package applytest

import (
	"context"

	"github.com/requeen/requeen/internal/state"
)

// SyncDisks is ports.DiskSyncer's.
func (p *Process) SyncDisks(_ context.Context, hosts []state.Host) error {
	return p.w.call("SyncDisks", hosts[0].Name, noEffect)
}
