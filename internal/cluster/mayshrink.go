package cluster

import (
	"slices"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// resolveShrinking completes Shrinking by the applications block and by labels, and sets MayShrink.
func (c *Cluster) resolveShrinking(s *Source, b *schema.Backup) {
	if s.Kind != state.DataVolume && s.Kind != state.DataDirectory {
		return
	}
	if b.Applications != nil {
		more := c.Inventory().ShrinkingOf(schema.Data{Kind: s.Kind, Name: s.Name, Node: s.Node, Volume: s.Volume, Path: s.Path}, b.Applications)
		s.Shrinking.IsWhole, s.Shrinking.Files = s.Shrinking.IsWhole || more.IsWhole, slices.Concat(s.Shrinking.Files, more.Files)
	}
	named := state.BackupData{Kind: s.Kind, Name: s.Name, Volume: s.Volume, Path: s.Path}
	if s.IsAnonymous {
		named.Anonymous = s.Volume
	}
	s.MayShrink = s.Shrinking.IsWhole || named.HasLogOrCacheName() && !c.hasInstance(s)
}

// hasInstance reports whether a source has a database's data directory now, or had one in its newest copy.
func (c *Cluster) hasInstance(s *Source) bool {
	isServed := slices.ContainsFunc(s.Databases, func(db state.Database) bool { return database.Named(db.Kind).HasInstances() })
	return isServed || len(c.lastCopy(s.ID(), s.Node).Instances) > 0
}
