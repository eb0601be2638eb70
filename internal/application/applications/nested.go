package applications

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// mergeNestedSources decides, for each source that lies inside another listed directory, whether that directory's copy
// includes it or leaves it out. It returns the sources that need a copy of their own.
func mergeNestedSources(list []Source) []Source {
	var paths []*Source
	for i := range list {
		if list[i].hostPath() != "" {
			paths = append(paths, &list[i])
		}
	}
	slices.SortStableFunc(paths, func(a, b *Source) int { return len(a.hostPath()) - len(b.hostPath()) })
	var kept []*Source // The innermost directory comes first.
	included := map[string]bool{}
	for _, inner := range paths {
		outer := lists.Find(kept, func(s *Source) bool {
			return s.canIncludeInBackup(inner) || s.enclosesOnSameShare(inner)
		})
		switch {
		case outer == nil:
		case outer.enclosesOnSameShare(inner) && inner.needsSeparateBackup(outer):
			outer.excludeNestedSource(inner)
		case outer.canIncludeInBackup(inner):
			outer.addUsersOf(inner)
			included[inner.ID()] = true
			continue
		}
		kept = slices.Insert(kept, 0, inner)
	}
	return slices.DeleteFunc(list, func(s Source) bool { return included[s.ID()] })
}

// canIncludeInBackup reports whether the copy of the directory s can serve as the backup of inner. A recovery does not
// restore a copy that its service has left behind on a former node, so such a copy must not include current data.
func (s *Source) canIncludeInBackup(inner *Source) bool {
	return s.ArchiveContains(*inner) && (!s.IsLeftBehind || inner.IsLeftBehind)
}

// enclosesOnSameShare reports whether inner lies below the directory s on the same network share. If either source
// can't be read, the layout in the newest backup decides.
func (s *Source) enclosesOnSameShare(inner *Source) bool {
	if !s.IsOnNetworkShare || !inner.IsOnNetworkShare || inner.hostPath() == s.Subject {
		return false
	}
	if s.UnreadableReason != "" || inner.UnreadableReason != "" {
		if s.backedUpLayout != nil && slices.Contains(s.backedUpLayout.Nested, inner.hostPath()) {
			return true
		}
		return inner.backedUpLayout != nil && inner.backedUpLayout.Outer == s.Subject
	}
	asDirectory := *inner
	asDirectory.Kind, asDirectory.Subject = state.DataDirectory, inner.hostPath()
	return s.ArchiveContains(asDirectory)
}

// needsSeparateBackup reports whether a source on a network share must be read separately from the enclosing directory
// outer. Only the node that runs a writer can pause that writer or run its database's tools. The result does not depend
// on where the tasks run now, so that sources keep their names when Swarm moves a task.
func (s *Source) needsSeparateBackup(outer *Source) bool {
	if s.UnreadableReason != "" {
		return true
	}
	hasOtherWriter := slices.ContainsFunc(s.shareWriters, func(name string) bool {
		return !slices.Contains(outer.shareWriters, name)
	})
	mayBePartOfDatabase := outer.isMountedByDatabaseServer() && !s.isMountedByDatabaseServer()
	return hasOtherWriter && !mayBePartOfDatabase
}

// isMountedByDatabaseServer reports whether a database server keeps its files in this source and mounts the source
// directly, rather than through an enclosing or inner directory.
func (s *Source) isMountedByDatabaseServer() bool {
	return slices.ContainsFunc(s.Databases, func(db state.Database) bool {
		return db.Kind != state.SQLite && slices.Contains(s.shareWriters, db.Name)
	})
}

// excludeNestedSource leaves the nested source inner, and the databases that write to it, out of the copy of the
// directory s.
func (s *Source) excludeNestedSource(inner *Source) {
	s.nestedSourcePaths = insertSorted(s.nestedSourcePaths, inner.hostPath())
	inner.enclosingSourcePath = s.Subject
	s.Databases = lists.Filter(s.Databases, func(db state.Database) bool {
		return !slices.Contains(inner.shareWriters, db.Name)
	})
}

// NestedPaths returns the paths below this directory that are backed up as separate sources, and left out of its copy.
func (s Source) NestedPaths() []string { return s.nestedSourcePaths }

// recordShareWriters records, for each source on a network share, which services and containers may write to it.
func (f *finder) recordShareWriters() {
	for _, s := range f.sources {
		if s.IsOnNetworkShare && !s.isOnlyForRecreation {
			users := slices.Concat(s.Services, s.Containers)
			s.shareWriters = lists.Filter(users, func(name string) bool { return f.mayWrite(name, s) })
		}
	}
}

// mayWrite reports whether the named service or container may write to a source. It returns false only if all its
// mounts of the source are known to be read-only.
func (f *finder) mayWrite(user string, s *Source) bool {
	var mounts []state.DataMount
	if a := f.services[user]; a != nil {
		mounts = a.Mounts
	} else if n := f.nodeByName(s.Node); n != nil && n.storage() != nil && n.storage().Container(user) != nil {
		mounts = n.storage().Container(user).Mounts
	}
	mounts = lists.Filter(mounts, func(m state.DataMount) bool { return state.MountSourceMatches(m.Source, s.Subject) })
	return len(mounts) == 0 || slices.ContainsFunc(mounts, func(m state.DataMount) bool { return !m.ReadOnly })
}
