package document

import (
	"slices"

	"github.com/requeen/requeen/internal/state"
)

// FormerData lists data that the restores of a copy set aside on one host.
type FormerData struct {
	// Paths hold what earlier restores have set aside.
	Paths []string `json:"paths,omitempty"`
	// Restores are the host's IDs for this plan's restores that replace data. The host chooses the paths for those.
	Restores []string `json:"restores,omitempty"`
}

// Includes reports whether the list has the data that a host has set aside.
func (f FormerData) Includes(a state.SetAside) bool {
	return slices.Contains(f.Paths, a.Path) || slices.Contains(f.Restores, a.Restore)
}

// IDOnHost returns the ID under which the host records the restore of the source, as in state.HostRestore.
func (d *DataRestore) IDOnHost() string { return d.ID + "." + state.SourceKeyOnHost(d.Kind+"."+d.Name) }
