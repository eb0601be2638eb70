package applications

import (
	"slices"

	"github.com/requeen/requeen/internal/state"
)

// HasWritablePersistentMounts reports whether a service can write to a volume or data directory that outlasts its tasks.
func HasWritablePersistentMounts(a *state.Application) bool {
	return len(a.ClusterVolumes) > 0 || slices.ContainsFunc(a.Mounts, func(m state.DataMount) bool {
		return !m.ReadOnly && (m.Type == state.MountVolume || MayHoldApplicationData(m.Source, ""))
	})
}
