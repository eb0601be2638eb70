package copyof

import (
	"slices"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/selection"
)

// This file refuses data that a copy would share with its original, or with applications that it does not select.

// checkPlacesAreLocal refuses to restore onto a network share.
func (p planner) checkPlacesAreLocal() *cluster.Unmet {
	for _, s := range p.Plan.Steps {
		if s.Kind != document.RestoreVolume {
			continue
		}
		if u := p.checkIsLocal(s.Node, p.Cluster.Membership.Node(s.Node).Host.Storage, s.DataRestore.Path); u != nil {
			return u
		}
	}
	return nil
}

// checkMountsAreLocal refuses services and containers that could write to a network share on any of the copy's hosts.
func (p planner) checkMountsAreLocal(parts state.Parts) *cluster.Unmet {
	var mounts []state.DataMount
	for _, s := range lists.Filter(parts.Held, p.restores) {
		mounts = append(mounts, s.Binds...)
	}
	for _, c := range lists.Filter(p.backup(parts.Backup).Containers, p.restoresContainer) {
		mounts = append(mounts, c.Mounts...)
	}
	for _, m := range lists.Filter(mounts, func(m state.DataMount) bool { return !m.ReadOnly }) {
		for _, h := range p.Cluster.Observed.Hosts {
			if u := p.checkIsLocal(h.Name, h.Storage, m.Source); u != nil {
				return u
			}
		}
	}
	return nil
}

// checkIsLocal refuses a path that was observed on a network share, which may hold the original's live data.
func (p planner) checkIsLocal(node string, storage *state.Storage, path string) *cluster.Unmet {
	server := state.ObservedShareServer(storage, path)
	if server == "" {
		return nil
	}
	return p.refuse("Unmount the share on "+node+", and plan again.",
		"%s on %s lies on the share %s, which %s may use too", path, node, server, p.copyOf.Cluster)
}

func (p planner) restoresContainer(c state.BackupContainer) bool {
	return slices.Contains(p.Plan.Rollback.Applications, c.Application) && !state.AnyPatternMatchesID(p.In.Exclude, c.ID())
}

// checkSourcesAreOwn refuses to restore a whole volume or directory that an unselected application uses too. The
// rollback has already checked the paths that it takes out of a shared one.
func (p planner) checkSourcesAreOwn(parts state.Parts) *cluster.Unmet {
	isOwn := func(name string) bool { return name == "" || isSelected(p.copyOf, name) }
	for _, s := range p.Plan.Steps {
		if s.Kind != document.RestoreVolume || s.DataRestore.Inside != nil {
			continue
		}
		if others := lists.SortedUnique(slices.DeleteFunc(p.usersOf(s.DataRestore, parts), isOwn)); len(others) > 0 {
			return p.refuse("Add "+words.List(others)+" to applications in the copy_of block, and run: "+
				cmdline.ApplyRestore(cmdline.Latest).String(),
				"%s also holds data of %s, which the copy does not select, and can only be restored as a whole",
				p.sourceOf(s.DataRestore).ID(), words.Some(others))
		}
	}
	return nil
}

// usersOf returns the original's applications that use the source which a step restores.
func (p planner) usersOf(d *document.DataRestore, parts state.Parts) []string {
	held := p.sourceOf(d)
	names := append([]string{held.Application}, held.OtherApplications...)
	if held.Found { // A manifest names no applications for a declared source.
		return names
	}
	usesSource := func(m state.DataMount) bool {
		if m.Type == state.MountVolume {
			return m.Source == d.Volume
		}
		return d.Path != "" && state.IsPathWithin(m.Source, d.Path)
	}
	for _, s := range parts.Held {
		if slices.Contains(s.Volumes, d.Volume) || slices.ContainsFunc(s.Binds, usesSource) {
			names = append(names, selection.ApplicationNameOf(s))
		}
	}
	for _, c := range p.backup(d.Backup).Containers {
		if slices.ContainsFunc(c.Mounts, usesSource) {
			names = append(names, c.Application)
		}
	}
	return names
}
