package data

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
)

// describeSetAsideReaders names the applications whose bind mounts will contain the files that the restore of a directory
// sets aside, or returns "". Those lie beside the directory, or inside it if it is a mount point. A mount of the root
// directory does not count, because it shows all other data too.
func describeSetAsideReaders(d RestoredSource) string {
	place := d.Destination.Path
	if place == "" || d.Node == nil {
		return ""
	}
	isMountPoint := d.BackupRecord.Layout != nil && d.BackupRecord.Layout.Mount == d.BackupRecord.Layout.Real
	showsSetAside := func(m state.DataMount) bool {
		source := cmp.Or(m.Device, m.Source)
		return source != "/" && state.IsPathWithin(place, source) && (source != place || isMountPoint)
	}
	var readers []string
	for _, c := range state.ObservedContainers(d.Node.Host.Storage) {
		if slices.ContainsFunc(c.Mounts, showsSetAside) {
			readers = lists.AppendIfAbsent(readers, cmp.Or(c.Service, c.Name))
		}
	}
	if len(readers) == 0 {
		return ""
	}
	slices.Sort(readers)
	return fmt.Sprintf("The old files stay inside a mount of %s, where a process that runs as root can read them "+
		"until you delete them", words.List(readers))
}
