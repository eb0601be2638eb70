package backup

import (
	"context"
	"errors"
	"fmt"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/repository/repoerr"
)

// StoreData is StoreTogether of one source.
func (room *Room) StoreData(ctx context.Context, req ports.DataRequest, progress func(ports.StoreProgress)) (ports.StoredData, error) {
	result := room.StoreTogether(ctx, []ports.DataRequest{req}, func(_ int, p ports.StoreProgress) { progress(p) })[0]
	return result.Stored, result.Err
}

// StoreTogether stores sources of one node.
func (room *Room) StoreTogether(ctx context.Context, list []ports.DataRequest, progress func(int, ports.StoreProgress)) []ports.DataResult {
	results := room.Reach.Sources.StoreTogether(ctx, list, progress)
	for i, r := range results {
		if errors.Is(r.Err, repoerr.ErrNoSpace) {
			results[i].Err = fmt.Errorf("%w: %w", ports.ErrRepositoryFull, r.Err)
		}
	}
	return results
}
