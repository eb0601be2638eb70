package cluster

import (
	"path"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// MovableSources returns the sources of a move's block. Of a found directory that applications share with others,
// they take only their own paths along.
func (mr *MoveResolver) MovableSources(m *Move) (list []*Source) {
	taken := lists.Map(m.Applications, mr.workloads.ApplicationOf) // a single service takes the paths of its stack
	for _, d := range mr.sources.OfBlock(m.Block) {
		isWhole := slices.ContainsFunc(taken, func(name string) bool { return mr.workloads.mountsWholeDirectory(name, d) })
		if len(m.Applications) == 0 || len(d.Owned) == 0 || !d.Found || isWhole || mr.sources.ReadObstacle(d).Code != "" {
			list = append(list, d)
			continue
		}
		outer := state.BackupData{Kind: d.Kind, Name: d.Name, Path: d.Path}
		isMoved := func(o state.OwnedPath) bool {
			return slices.ContainsFunc(taken, func(name string) bool { return slices.Contains(o.Applications, name) }) && mr.storesFilesAt(d, path.Join(d.Path, o.Path))
		}
		for _, o := range state.Outermost(lists.Filter(d.Owned, isMoved)) {
			inner, held := *d, outer.Inner(o)
			inner.Name, inner.Path, inner.Applications = held.Name, held.Path, slices.Concat(o.Applications, o.Neighbours)
			list = append(list, &inner)
		}
	}
	return list
}

// storesFilesAt reports whether the copy of a directory has files in use at a path or below it.
func (mr *MoveResolver) storesFilesAt(d *Source, dir string) bool {
	block := mr.Declared.Backup(d.Block)
	for _, s := range mr.sources.Inventory().Sources {
		if d.origin.Holds(s) && state.Within(s.Subject, dir) && s.DeclaredIn(*block) == nil && !mr.sources.Inventory().IsLeftOut(s, block.Applications) {
			return true
		}
	}
	return false
}
