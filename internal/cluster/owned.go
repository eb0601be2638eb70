package cluster

import (
	"slices"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/state"
)

// ApplicationOwnedPathsIn returns the paths inside a directory source that belong to particular applications now.
func (w *Workloads) ApplicationOwnedPathsIn(s *Source) []state.OwnedPath {
	n := w.membership.Node(s.Node)
	if s.Kind != state.DataDirectory || s.IsFile {
		return nil
	}
	if n == nil || w.Observed.Swarm == nil {
		return nil
	}
	owners := applications.CandidateFileOwners{
		Services: w.Observed.Swarm.Applications, Containers: standaloneContainers(n), NodeID: n.NodeID(),
		Hostname: n.Host.Hostname,
	}
	return owners.ApplicationOwnedPathsBelow(s.Path)
}

// hasFilesOfApplications reports whether a source has data of an application that the patterns name.
func (s *Source) hasFilesOfApplications(patterns []string) bool {
	isNamed := func(o state.OwnedPath) bool { return o.IsNamedBy(patterns) }
	return state.IncludesApplication(patterns, s.Applications...) || slices.ContainsFunc(s.OwnedPaths, isNamed)
}

// hasPathAwaitingRestore reports whether an interrupted restore has yet to restore an application's path inside a
// directory source.
func hasPathAwaitingRestore(st *state.State, s *Source) bool {
	outer := state.BackupData{Name: s.Name, Path: s.Path}
	return slices.ContainsFunc(s.OwnedPaths, func(o state.OwnedPath) bool { return IsRestorePending(st, outer.InnerID(o.Path)) })
}

// mountsWholeDirectory reports whether an application mounts all of a directory.
func (w *Workloads) mountsWholeDirectory(application string, s *Source) bool {
	isUser := func(name string) bool {
		var mounts []state.DataMount
		if slices.Contains(s.Services, name) && w.ServiceByName(name) != nil {
			mounts = w.ServiceByName(name).Mounts
		} else if container := w.findContainerPreferringNode(name, s.Node); container != nil {
			mounts = container.Mounts
		}
		return applications.MountsWholeDirectory(mounts, s.Path) && w.ApplicationOf(name) == application
	}
	return s.Path != "" && slices.ContainsFunc(slices.Concat(s.Services, s.Containers), isUser)
}
