package observe

import (
	"context"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/state"
)

// measureLocalCopiesTimeout is how long a host may take to measure its local copies of the services' data.
const measureLocalCopiesTimeout = 2 * time.Second

// measureLocalCopies returns the size and last change of a host's local copies of the services' data, for
// state.Storage.Copies. It contacts the host only if there is a copy that is not known to be empty.
func (l *look) measureLocalCopies(ctx context.Context, m machine, swarm *state.Swarm, h *state.Host) []state.LocalCopy {
	places := applications.InactiveCopyLocations(swarm, h)
	if len(places) == 0 {
		return nil
	}
	copies, dirs := make([]state.LocalCopy, len(places)), make([]string, len(places))
	for i, p := range places {
		if seen := h.Storage.Path(p.Directory); seen != nil && seen.Kind == state.PathEmpty {
			copies[i].IsEmpty = true
		} else {
			dirs[i] = p.Directory
		}
	}
	if slices.Max(dirs) != "" {
		call, cancel := bounded(ctx, measureLocalCopiesTimeout+sizeMeasurementGracePeriod)
		defer cancel()
		for i, measured := range m.MeasureDirectories(call, dirs, measureLocalCopiesTimeout) {
			if dirs[i] != "" {
				copies[i] = measured
			}
		}
	}
	for i, p := range places {
		copies[i].ID = p.SourceID
		// A copy that is only partly set aside does not count as empty, because its entries may yet be moved back.
		copies[i].IsEmpty = copies[i].IsEmpty && !h.IsSettingAside(p.SourceID)
	}
	return copies
}
