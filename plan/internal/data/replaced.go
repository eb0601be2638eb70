package data

import (
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// ReplacedSources returns the sources of r whose destinations may have data that r replaces.
func (r Restore) ReplacedSources() []RestoredSource {
	return lists.Filter(r.Sources, func(d RestoredSource) bool {
		return r.ReplacesExistingData && !d.OnlyIfMissing && (d.IsDump() || d.mayReplaceFiles())
	})
}

// mayReplaceFiles reports whether the destination of d may have files. An idle volume is checked for them.
func (d RestoredSource) mayReplaceFiles() bool {
	if storage := d.Node.Host.Storage; storage != nil && d.Destination.Kind == state.DataVolume {
		if v := storage.Volume(d.Destination.Volume); v != nil && v.IsEmpty {
			return false
		}
	}
	return !d.IsDestinationEmpty()
}

// OverwritesDirectory reports whether restoring d replaces a directory on its node. It does not replace those that its
// backup stores separately.
func (d RestoredSource) OverwritesDirectory(path string) bool {
	return d.Destination.Path != "" && state.IsPathWithin(path, d.Destination.Path) &&
		!state.IsPathWithinAny(path, d.BackupRecord.NestedPaths())
}

// StoppedServices returns the sorted names of the services that are stopped before r replaces anything.
func (r Restore) StoppedServices() []string { return r.serviceNamesToStop() }
