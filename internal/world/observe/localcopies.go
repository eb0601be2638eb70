package observe

import (
	"context"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/state"
)

// copyTime is how long a host may take to count the files of its copies.
const copyTime = 2 * time.Second

// localCopies returns a host's state.Storage.Copies. It asks the host only if there is something to count.
func (l *look) localCopies(ctx context.Context, m machine, swarm *state.Swarm, h *state.Host) []state.LocalCopy {
	places := applications.CopyPlaces(swarm, h)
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
		call, cancel := bounded(ctx, copyTime+sizeSlack)
		defer cancel()
		for i, measured := range m.MeasureCopies(call, dirs, copyTime) {
			if dirs[i] != "" {
				copies[i] = measured
			}
		}
	}
	for i, p := range places {
		// The entries of a copy that is half set aside may yet be moved back.
		copies[i].ID, copies[i].IsEmpty = p.ID, copies[i].IsEmpty && !h.IsSettingAside(p.ID)
	}
	return copies
}
