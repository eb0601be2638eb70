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
			return s.canServeAsBackupOf(inner) || s.enclosesOnSameShare(inner)
		})
		switch {
		case outer == nil:
		case outer.enclosesOnSameShare(inner) && inner.needsSeparateBackup(outer):
			outer.excludeNestedSource(inner)
		case outer.canServeAsBackupOf(inner):
			outer.addUsersOf(inner)
			included[inner.ID()] = true
			continue
		}
		kept = slices.Insert(kept, 0, inner)
	}
	return slices.DeleteFunc(list, func(s Source) bool { return included[s.ID()] })
}

// canServeAsBackupOf reports whether the copy of the directory s can serve as the backup of inner. A recovery does not
// restore a copy that its service has left behind on a former node, so such a copy must not include current data.
func (s *Source) canServeAsBackupOf(inner *Source) bool {
	return s.DirectoryArchiveContains(*inner) && (!s.IsOutdatedCopyOnOtherNode || inner.IsOutdatedCopyOnOtherNode)
}

// enclosesOnSameShare reports whether inner lies below the directory s on the same network share. If either source
// can't be read, the layout in the newest backup decides.
func (s *Source) enclosesOnSameShare(inner *Source) bool {
	if !s.IsOnNetworkShare || !inner.IsOnNetworkShare || inner.hostPath() == s.VolumePathOrImageReference {
		return false
	}
	if s.UnreadableReason != "" || inner.UnreadableReason != "" {
		if s.lastLayoutIfUnreadable != nil && slices.Contains(s.lastLayoutIfUnreadable.Nested, inner.hostPath()) {
			return true
		}
		return inner.lastLayoutIfUnreadable != nil && inner.lastLayoutIfUnreadable.Outer == s.VolumePathOrImageReference
	}
	asDirectory := *inner
	asDirectory.Kind, asDirectory.VolumePathOrImageReference = state.DataDirectory, inner.hostPath()
	return s.DirectoryArchiveContains(asDirectory)
}

// needsSeparateBackup reports whether a source on a network share must be read separately from the enclosing directory
// outer. Only the node that runs a writer can pause that writer or run its database's tools. The result does not depend
// on where the tasks run now, so that sources keep their names when Swarm moves a task.
func (s *Source) needsSeparateBackup(outer *Source) bool {
	if s.UnreadableReason != "" {
		return true
	}
	hasOtherWriter := slices.ContainsFunc(s.workloadsWritingToShare, func(name string) bool {
		return !slices.Contains(outer.workloadsWritingToShare, name)
	})
	mayBePartOfDatabase := outer.isMountedByDatabaseServer() && !s.isMountedByDatabaseServer()
	return hasOtherWriter && !mayBePartOfDatabase
}

// isMountedByDatabaseServer reports whether a database server keeps its files in this source and mounts the source
// directly, rather than through an enclosing or inner directory.
func (s *Source) isMountedByDatabaseServer() bool {
	return slices.ContainsFunc(s.Databases, func(db state.Database) bool {
		return db.Kind != state.SQLite && slices.Contains(s.workloadsWritingToShare, db.Name)
	})
}

// excludeNestedSource leaves the nested source inner, and the databases that write to it, out of the copy of the
// directory s.
func (s *Source) excludeNestedSource(inner *Source) {
	s.nestedSourcePaths = insertSortedUnique(s.nestedSourcePaths, inner.hostPath())
	inner.enclosingSourcePath = s.VolumePathOrImageReference
	s.Databases = lists.Filter(s.Databases, func(db state.Database) bool {
		return !slices.Contains(inner.workloadsWritingToShare, db.Name)
	})
}

// SeparatelyBackedUpSubpaths returns the paths below this directory that are backed up as separate sources, and left
// out of its copy.
func (s Source) SeparatelyBackedUpSubpaths() []string { return s.nestedSourcePaths }

// recordShareWriters records, for each source on a network share, which services and containers may write to it.
func (f *sourceFinder) recordShareWriters() {
	for _, s := range f.sources {
		if s.IsOnNetworkShare && !s.isOnlyForRecreatingContainers {
			users := slices.Concat(s.Services, s.Containers)
			s.workloadsWritingToShare = lists.Filter(users, func(name string) bool { return f.mayWrite(name, s) })
		}
	}
}

// mayWrite reports whether the named service or container may write to a source. It returns false only if all its
// mounts of the source are known to be read-only.
func (f *sourceFinder) mayWrite(user string, s *Source) bool {
	var mounts []state.DataMount
	if a := f.services[user]; a != nil {
		mounts = a.Mounts
	} else if n := f.nodeByName(s.ReadFromNodeName); n != nil &&
		n.observedStorage() != nil && n.observedStorage().Container(user) != nil {
		mounts = n.observedStorage().Container(user).Mounts
	}
	mounts = lists.Filter(mounts, func(m state.DataMount) bool {
		return state.MountSourceMatches(m.Source, s.VolumePathOrImageReference)
	})
	return len(mounts) == 0 || slices.ContainsFunc(mounts, func(m state.DataMount) bool { return !m.ReadOnly })
}
