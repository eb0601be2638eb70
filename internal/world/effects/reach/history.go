package reach

import (
	"context"
	"fmt"

	"github.com/requeen/requeen/internal/state"
)

// RecordRun has a host remember that its data is about to be stored in a backup or a WAL stream, and returns its history.
// An error is to be reported, but must not keep the data from being stored.
func (r *Reach) RecordRun(ctx context.Context, node, cluster, id string) (history *state.HostHistory, _ error) {
	ctx, cancel := context.WithTimeout(ctx, SlowEngineCallTimeout)
	defer cancel()
	h, err := r.Host(node)
	if err == nil {
		history, err = h.RecordRun(ctx, cluster, id, r.Now())
	}
	if err != nil {
		return nil, fmt.Errorf("%s has not recorded this run, so a return to a snapshot may go unnoticed: %w", node, err)
	}
	return history, nil
}
