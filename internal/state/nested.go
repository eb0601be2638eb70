package state

import "slices"

// A nested source is a directory on a network share that lies inside another service's directory, and is backed up
// separately. In backups from earlier releases, the copy of the outer directory contains its files.

// NestedPaths returns the paths that the directory's copy omits, because they are backed up as separate sources.
func (d BackupData) NestedPaths() []string {
	if d.Layout == nil {
		return nil
	}
	return d.Layout.Nested
}

// OuterPath returns the path of the enclosing directory whose copy omits this source, or "" if the source is not nested
// in one.
func (d BackupData) OuterPath() string {
	if d.Layout == nil {
		return ""
	}
	return d.Layout.Outer
}

// IsNestedIn reports whether d is backed up separately although it lies, at any depth, inside the directory outer on a
// network share.
func (d BackupData) IsNestedIn(outer BackupData) bool {
	if d.OuterPath() == "" {
		return false
	}
	if outer.Kind != DataDirectory || !outer.Shared {
		return false
	}
	return d.LiesIn(outer) && d.RealPath() != outer.RealPath()
}

// Omits reports whether the copy of directory d omits the files of the source nested, because they are backed up
// separately.
func (d BackupData) Omits(nested BackupData) bool {
	return IsPathWithinAny(nested.Subject(), d.NestedPaths()) || IsPathWithinAny(nested.RealPath(), d.NestedPaths())
}

// HasPathsOfOthers reports whether the directory contains paths that belong to other applications: owned paths or
// nested sources.
func (d BackupData) HasPathsOfOthers() bool { return len(d.Owned)+len(d.NestedPaths()) > 0 }

// IsPathWithinAny reports whether a path equals one of the directories, or lies inside one.
func IsPathWithinAny(name string, dirs []string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool { return IsPathWithin(name, dir) })
}
