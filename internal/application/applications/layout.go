package applications

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// setPathDetails copies into the source what was observed about its path on a node: links, file system, network share,
// owner and size.
func (s *Source) setPathDetails(n *Node, p *state.LocalPath) {
	s.realPath = p.Real
	s.mountPoint = p.Mount
	s.networkShare = p.Server
	s.isNestedFileSystem = p.Nested
	s.symlinks = n.observedStorage().Links[p.Path]
	s.owner, s.mode = p.Owner, p.Mode
	s.Bytes = cmp.Or(p.Bytes, s.Bytes)
	if p.Server != "" {
		s.IsOnNetworkShare = true
		s.nodesUsingShare = []string{n.Name}
	} else if s.Kind == state.DataDirectory {
		s.parentsNotOwnedByRoot = lists.Filter(n.observedStorage().Parents, func(o state.Parent) bool {
			return o.Path != p.Real && state.IsPathWithin(p.Real, o.Path)
		})
	}
}

// HostPathLayout returns the links, mount point and parent directories that a backup records about the source's location on its
// host. It returns nil if the source's path alone describes the location.
func (s Source) HostPathLayout() *state.Layout {
	if s.UnreadableReason != "" {
		return s.lastLayoutIfUnreadable
	}
	l := &state.Layout{Real: s.hostPath(), Links: s.symlinks, Server: s.networkShare, Nodes: s.nodesUsingShare,
		Parents: s.parentsNotOwnedByRoot, Nested: s.nestedSourcePaths, Outer: s.enclosingSourcePath}
	if len(s.symlinks) > 0 { // Without links, a restore puts the data at the path itself.
		l.Real = s.realPath
	}
	if s.networkShare != "" || s.isNestedFileSystem {
		l.Mount = s.mountPoint
	}
	isPlainPath := l.Real == s.VolumePathOrImageReference && l.Mount == "" && len(l.Parents) == 0
	if s.realPath == "" || isPlainPath {
		return nil
	}
	return l
}

// layoutOfUnmountedFileSystem returns the layout that the newest backup recorded for p, if p was the mount point of a
// separate file system then and is a plain directory now. Otherwise it returns nil. A directory that contains files
// counts as unmounted only in the first backup on the same host, because the user may have moved the data there on
// purpose.
func (f *sourceFinder) layoutOfUnmountedFileSystem(n *Node, p state.LocalPath) *state.Layout {
	isDirectory := p.Kind == state.PathEmpty || p.Kind == state.PathDirectory
	if !isDirectory || p.Mount == p.Real {
		return nil
	}
	for _, d := range f.PreviouslyDiscoveredSources {
		if d.Node != n.Name || d.Subject() != p.Path {
			continue
		}
		wasMounted := d.Layout != nil && d.Layout.Mount == p.Real
		if !wasMounted || d.Empty() {
			continue
		}
		if p.Kind == state.PathEmpty {
			return d.Layout
		}
		if !d.Missing && d.Machine == state.MachineMark(n.Host.MachineID) {
			return d.Layout
		}
	}
	return nil
}

// LocalMountPathsExcludedBy returns the host paths that applications mount but that a backup block leaves out. It omits network
// shares, because a restore must not create any part of a share on a local disk.
func (inv *Inventory) LocalMountPathsExcludedBy(block schema.Backup) (list []state.ExcludedPath) {
	taken := inv.SourcesIncludedBy(block)
	for _, s := range inv.Sources {
		isMounted := s.owner != "" && !s.isOnlyForRecreatingContainers && !s.IsOnNetworkShare
		if !isMounted || s.ExplicitlyDeclaringDataBlock(block) != nil || !inv.IsExcluded(s, block.Applications) {
			continue
		}
		holdsSource := func(outer Source) bool { return outer.DirectoryArchiveContains(s) }
		isInAnother := s.IsFile && s.IsExcludedByLabel && slices.ContainsFunc(taken, holdsSource)
		e := state.ExcludedPath{
			Path: s.hostPath(), Node: s.ReadFromNodeName, File: s.IsFile, Owner: s.owner, Mode: s.mode, Links: s.symlinks,
		}
		if len(s.symlinks) > 0 {
			e.Real = s.realPath
		}
		if !isInAnother {
			list = append(list, e)
		}
	}
	return list
}

// ShareAndExcludedPathsToInspect returns further host paths that must be inspected before a restore, besides the
// sources of the newest backups: the paths on network shares in all backups, and the excluded paths in the newest
// backups.
func ShareAndExcludedPathsToInspect(cluster string, repositories []state.Repository) (paths []string) {
	for _, b := range NewestValidBackupByBlock(cluster, repositories) {
		for _, e := range b.Excluded {
			paths = insertSortedUnique(paths, e.Path)
		}
	}
	for _, r := range repositories {
		for i := range r.Backups {
			for _, d := range r.Backups[i].Data {
				if d.Shared {
					paths = insertSortedUnique(paths, d.RealPath())
				}
			}
		}
	}
	return paths
}
