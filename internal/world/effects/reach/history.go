package reach

import (
	"context"

	"github.com/requeen/requeen/internal/state"
)

// RecordRun has a host remember that its data is about to be stored in a backup or a WAL stream, and returns the record for
// the repository. It returns nil if the host does not take it, which must not keep the data from being stored: only a
// return to a snapshot from before this run then goes unnoticed.
func (r *Reach) RecordRun(ctx context.Context, node, cluster, id string) *state.StoringRun {
	h, err := r.Host(node)
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, SlowEngineCallTimeout)
	defer cancel()
	history, err := h.RecordRun(ctx, cluster, id, r.Now())
	if err != nil {
		return nil
	}
	run := history.Runs[len(history.Runs)-1]
	return &state.StoringRun{Node: node, Lineage: history.Lineage, Serial: run.Serial, At: run.At}
}
