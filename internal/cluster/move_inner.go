package cluster

import (
	"path"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// MovableSources returns the sources of the move's backup block. If the moved applications share a discovered directory
// with others, their own paths inside it are returned instead of the directory.
func (mr *MoveResolver) MovableSources(m *Move) (list []*Source) {
	taken := lists.Map(m.Applications, mr.workloads.ApplicationOf) // a single service takes the paths of its stack
	for _, d := range mr.sources.OfBlock(m.Block) {
		isWhole := slices.ContainsFunc(taken, func(name string) bool { return mr.workloads.mountsWholeDirectory(name, d) })
		isDivisible := len(m.Applications) > 0 && len(d.OwnedPaths) > 0 && d.IsDiscovered
		if !isDivisible || isWhole || mr.sources.ReadObstacle(d).Code != "" {
			list = append(list, d)
			continue
		}
		outer := state.BackupData{Kind: d.Kind, Name: d.Name, Path: d.Path}
		isMoved := func(o state.OwnedPath) bool {
			isOwner := func(name string) bool { return slices.Contains(o.Applications, name) }
			return slices.ContainsFunc(taken, isOwner) && mr.backsUpUsedFilesUnder(d, path.Join(d.Path, o.Path))
		}
		for _, o := range state.OutermostPaths(lists.Filter(d.OwnedPaths, isMoved)) {
			inner, held := *d, outer.Inner(o)
			inner.Name, inner.Path, inner.Applications = held.Name, held.Path, slices.Concat(o.Applications, o.Neighbours)
			list = append(list, &inner)
		}
	}
	return list
}

// backsUpUsedFilesUnder reports whether the backup of the directory d includes files that an application uses at dir or below
// it.
func (mr *MoveResolver) backsUpUsedFilesUnder(d *Source, dir string) bool {
	block := mr.Declared.Backup(d.Block)
	for _, s := range mr.sources.Inventory().Sources {
		if !d.inventoryEntry.DirectoryArchiveContains(s) || !state.IsPathWithin(s.VolumePathOrImageReference, dir) {
			continue
		}
		if s.ExplicitlyDeclaringDataBlock(*block) == nil && !mr.sources.Inventory().IsExcluded(s, block.Applications) {
			return true
		}
	}
	return false
}
