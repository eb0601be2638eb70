package cluster

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/state"
)

// CanDetectRecreatedVolume reports whether the creation time of a volume on the node shows if it is still the one that a
// backup has read.
func (n *Node) CanDetectRecreatedVolume(held state.BackupData) bool {
	isSameHost := held.Machine == state.MachineMark(n.Host.MachineID)
	// Older engines report the last change instead.
	knowsCreation := state.IsNewerEngineMajorMinor(n.Host.Engine.Version, "23.0")
	wasRestoredSince := slices.ContainsFunc(n.RestoresOf(held.ID()), func(o state.HostRestore) bool {
		return o.ID >= held.TakenAt.Format(state.IDTime)
	})
	return isSameHost && knowsCreation && !held.TakenAt.IsZero() && !wasRestoredSince
}

// HasVolumeCreatedAfter reports whether the node was observed to have the named volume, with a later creation time.
func (n *Node) HasVolumeCreatedAfter(name string, at time.Time) bool {
	if n.Host.Storage == nil {
		return false
	}
	v := n.Host.Storage.Volume(name)
	return v != nil && v.CreatedAt.After(at)
}
