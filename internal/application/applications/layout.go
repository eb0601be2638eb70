package applications

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// locate notes how a source's directory lies on its node.
func (s *Source) locate(n *Node, p *state.LocalPath) {
	s.real, s.mount, s.server, s.isNested, s.links = p.Real, p.Mount, p.Server, p.Nested, n.storage().Links[p.Path]
	s.owner, s.mode, s.Bytes = p.Owner, p.Mode, cmp.Or(p.Bytes, s.Bytes)
	if p.Server != "" {
		s.Shared, s.sharers = true, []string{n.Name}
	} else if s.Kind == state.DataDirectory {
		s.parents = lists.Filter(n.storage().Parents, func(o state.Parent) bool { return o.Path != p.Real && state.Within(p.Real, o.Path) })
	}
}

// Layout returns what a backup records of how the source lies on its host, nil where its name says all.
func (s Source) Layout() *state.Layout {
	if s.Unreadable != "" {
		return s.listedLayout
	}
	l := &state.Layout{Real: s.directory(), Links: s.links, Server: s.server, Nodes: s.sharers, Parents: s.parents,
		Nested: s.nested, Outer: s.outer}
	if len(s.links) > 0 { // without them a restore puts the data at the path itself
		l.Real = s.real
	}
	if s.server != "" || s.isNested {
		l.Mount = s.mount
	}
	if s.real == "" || l.Real == s.Subject && l.Mount == "" && len(l.Parents) == 0 {
		return nil
	}
	return l
}

// unmountedLayout returns the layout that the newest backup lists for a file system of its own whose mount point is
// now a plain directory, nil for any other path. A directory with files counts only in the first backup on the same
// host: its owner may have moved the data there on purpose.
func (f *finder) unmountedLayout(n *Node, p state.LocalPath) *state.Layout {
	if p.Kind != state.PathEmpty && p.Kind != state.PathDirectory || p.Mount == p.Real {
		return nil
	}
	for _, d := range f.Listed {
		wasMounted := d.Node == n.Name && d.Layout != nil && d.Layout.Mount == p.Real && d.Subject() == p.Path && !d.Empty()
		if wasMounted && (p.Kind == state.PathEmpty || !d.Missing && d.Machine == state.MachineMark(n.Host.MachineID)) {
			return d.Layout
		}
	}
	return nil
}

// ExcludedBy returns the paths that applications mount and a block leaves out. Shares are not among them:
// nothing of one is to be made on a local disk.
func (inv *Inventory) ExcludedBy(block schema.Backup) (list []state.ExcludedPath) {
	taken := inv.TakenBy(block)
	for _, s := range inv.Sources {
		isMounted := s.owner != "" && !s.isAccessory && !s.Shared
		if !isMounted || s.DeclaredIn(block) != nil || !inv.IsLeftOut(s, block.Applications) {
			continue
		}
		isInAnother := s.File && s.Labelled && slices.ContainsFunc(taken, func(outer Source) bool { return outer.Holds(s) })
		e := state.ExcludedPath{Path: s.directory(), Node: s.Node, File: s.File, Owner: s.owner, Mode: s.mode, Links: s.links}
		if len(s.links) > 0 {
			e.Real = s.real
		}
		if !isInAnother {
			list = append(list, e)
		}
	}
	return list
}

// RecordedPaths returns the paths of which a restore has to know more than the newest backups' sources name: the
// shares of all backups, and the excluded paths of the newest.
func RecordedPaths(cluster string, repositories []state.Repository) (paths []string) {
	for _, b := range NewestBackups(cluster, repositories) {
		for _, e := range b.Excluded {
			paths = with(paths, e.Path)
		}
	}
	for _, r := range repositories {
		for i := range r.Backups {
			for _, d := range r.Backups[i].Data {
				if d.Shared {
					paths = with(paths, d.RealPath())
				}
			}
		}
	}
	return paths
}
