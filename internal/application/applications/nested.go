package applications

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// resolveNesting decides for each source inside a directory of the list whether that directory's copy includes it.
// It returns the sources that remain.
func resolveNesting(list []Source) []Source {
	var paths []*Source
	for i := range list {
		if list[i].directory() != "" {
			paths = append(paths, &list[i])
		}
	}
	slices.SortStableFunc(paths, func(a, b *Source) int { return len(a.directory()) - len(b.directory()) })
	var kept []*Source // the innermost first
	included := map[string]bool{}
	for _, inner := range paths {
		outer := lists.Find(kept, func(s *Source) bool { return s.canInclude(inner) || s.surroundsOnShare(inner) })
		switch {
		case outer == nil:
		case outer.surroundsOnShare(inner) && inner.needsOwnCopy(outer):
			outer.separate(inner)
		case outer.canInclude(inner):
			outer.absorb(inner)
			included[inner.ID()] = true
			continue
		}
		kept = slices.Insert(kept, 0, inner)
	}
	return slices.DeleteFunc(list, func(s Source) bool { return included[s.ID()] })
}

// canInclude reports whether a directory's copy can stand for another source. A recovery does not restore a copy that
// its service has left behind, so such a copy includes no live data.
func (s *Source) canInclude(inner *Source) bool {
	return s.Holds(*inner) && (!s.IsLeftBehind || inner.IsLeftBehind)
}

// surroundsOnShare reports whether another source lies below a directory on the same share. Where one of them can't be
// read, the newest backup decides.
func (s *Source) surroundsOnShare(inner *Source) bool {
	if !s.Shared || !inner.Shared || inner.directory() == s.Subject {
		return false
	}
	if s.Unreadable != "" || inner.Unreadable != "" {
		return s.listedLayout != nil && slices.Contains(s.listedLayout.Nested, inner.directory()) ||
			inner.listedLayout != nil && inner.listedLayout.Outer == s.Subject
	}
	asDirectory := *inner
	asDirectory.Kind, asDirectory.Subject = state.DataDirectory, inner.directory()
	return s.Holds(asDirectory)
}

// needsOwnCopy reports whether a source on a share has to be read separately from the directory around it. Only the
// node of a writer can pause it or run its database's tools. The answer does not depend on where the tasks run now,
// so that sources keep their names when Swarm moves a task.
func (s *Source) needsOwnCopy(outer *Source) bool {
	if s.Unreadable != "" {
		return true
	}
	hasOtherWriter := slices.ContainsFunc(s.writers, func(name string) bool { return !slices.Contains(outer.writers, name) })
	mayBePartOfDatabase := outer.hasOwnServer() && !s.hasOwnServer()
	return hasOtherWriter && !mayBePartOfDatabase
}

// hasOwnServer reports whether a database server has mounted the source itself, and keeps its files there.
func (s *Source) hasOwnServer() bool {
	return slices.ContainsFunc(s.Databases, func(db state.Database) bool {
		return db.Kind != state.SQLite && slices.Contains(s.writers, db.Name)
	})
}

// separate leaves a nested source out of a directory's copy.
func (s *Source) separate(inner *Source) {
	s.nested, inner.outer = with(s.nested, inner.directory()), s.Subject
	s.Databases = lists.Filter(s.Databases, func(db state.Database) bool { return !slices.Contains(inner.writers, db.Name) })
}

// NestedPaths returns the paths in a directory that its block takes as sources of their own.
func (s Source) NestedPaths() []string { return s.nested }

// markWriters records which users of each source on a share may write to it.
func (f *finder) markWriters() {
	for _, s := range f.sources {
		if s.Shared && !s.isAccessory {
			s.writers = lists.Filter(slices.Concat(s.Services, s.Containers), func(name string) bool { return f.mayWrite(name, s) })
		}
	}
}

// mayWrite is false if a service or container is known to mount a source only read-only.
func (f *finder) mayWrite(user string, s *Source) bool {
	var mounts []state.DataMount
	if a := f.services[user]; a != nil {
		mounts = a.Mounts
	} else if n := f.node(s.Node); n != nil && n.storage() != nil && n.storage().Container(user) != nil {
		mounts = n.storage().Container(user).Mounts
	}
	mounts = lists.Filter(mounts, func(m state.DataMount) bool { return state.SourceMatches(m.Source, s.Subject) })
	return len(mounts) == 0 || slices.ContainsFunc(mounts, func(m state.DataMount) bool { return !m.ReadOnly })
}
