package cluster

import (
	"path"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// MovableSources returns the sources of a move's block. Of a found directory that applications share with others,
// they take only their own paths along.
func (c *Cluster) MovableSources(m *Move) (list []*Source) {
	taken := lists.Map(m.Applications, c.ApplicationOf) // a single service takes the paths of its stack
	for _, d := range c.SourcesOf(m.Block) {
		isWhole := slices.ContainsFunc(taken, func(name string) bool { return c.mountsWhole(name, d) })
		if len(m.Applications) == 0 || len(d.Owned) == 0 || !d.Found || isWhole || c.DataObstacle(d).Code != "" {
			list = append(list, d)
			continue
		}
		outer := state.BackupData{Kind: d.Kind, Name: d.Name, Path: d.Path}
		isMoved := func(o state.OwnedPath) bool {
			return slices.ContainsFunc(taken, func(name string) bool { return slices.Contains(o.Applications, name) }) && c.storesFilesAt(d, path.Join(d.Path, o.Path))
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
func (c *Cluster) storesFilesAt(d *Source, dir string) bool {
	block := c.Declared.Backup(d.Block)
	for _, s := range c.Inventory().Sources {
		if d.origin.Holds(s) && state.Within(s.Subject, dir) && s.DeclaredIn(*block) == nil && !c.Inventory().IsLeftOut(s, block.Applications) {
			return true
		}
	}
	return false
}
