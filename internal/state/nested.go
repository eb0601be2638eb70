package state

import "slices"

// A nested source lies inside another service's directory on a share, and is stored separately. Backups of earlier
// releases contain its files in the copy of the outer directory.

// NestedPaths returns the paths that a directory's copy lacks because they are sources of their own.
func (d BackupData) NestedPaths() []string {
	if d.Layout == nil {
		return nil
	}
	return d.Layout.Nested
}

// OuterPath returns the directory around a nested source, and "" for any other source.
func (d BackupData) OuterPath() string {
	if d.Layout == nil {
		return ""
	}
	return d.Layout.Outer
}

// IsNestedIn reports whether d is a nested source that lies in another source, at any depth.
func (d BackupData) IsNestedIn(outer BackupData) bool {
	isBelow := d.LiesIn(outer) && d.RealPath() != outer.RealPath()
	return d.OuterPath() != "" && outer.Kind == DataDirectory && outer.Shared && isBelow
}

// Omits reports whether a directory's copy lacks the files of a nested source.
func (d BackupData) Omits(nested BackupData) bool {
	return WithinAny(nested.Subject(), d.NestedPaths()) || WithinAny(nested.RealPath(), d.NestedPaths())
}

// HasPathsOfOthers reports whether other applications than its users have mounted paths inside a directory.
func (d BackupData) HasPathsOfOthers() bool { return len(d.Owned)+len(d.NestedPaths()) > 0 }

// WithinAny reports whether a path is one of the directories, or lies in one.
func WithinAny(name string, dirs []string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool { return Within(name, dir) })
}
