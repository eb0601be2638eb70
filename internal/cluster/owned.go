package cluster

import (
	"slices"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/state"
)

// OwnedIn returns the paths that applications own now inside a directory.
func (c *Cluster) OwnedIn(s *Source) []state.OwnedPath {
	n := c.Node(s.Node)
	if s.Kind != state.DataDirectory || s.File || n == nil || c.Observed.Swarm == nil {
		return nil
	}
	return applications.Owners{Services: c.Observed.Swarm.Applications, Containers: standalone(n), NodeID: n.NodeID(), Hostname: n.Host.Hostname}.OwnedIn(s.Path)
}

// hasFilesOf reports whether a source has data of an application that the patterns name.
func (s *Source) hasFilesOf(patterns []string) bool {
	return state.Includes(patterns, s.Applications...) || slices.ContainsFunc(s.Owned, func(o state.OwnedPath) bool { return o.IsNamedBy(patterns) })
}

// hasPendingPath reports whether an interrupted restore is still to bring back an owned path of a directory.
func (c *Cluster) hasPendingPath(s *Source) bool {
	outer := state.BackupData{Name: s.Name, Path: s.Path}
	return slices.ContainsFunc(s.Owned, func(o state.OwnedPath) bool { return c.IsPending(outer.InnerID(o.Path)) })
}

// mountsWhole reports whether an application mounts all of a directory.
func (c *Cluster) mountsWhole(application string, s *Source) bool {
	isUser := func(name string) bool {
		var mounts []state.DataMount
		if slices.Contains(s.Services, name) && c.Application(name) != nil {
			mounts = c.Application(name).Mounts
		} else if container := c.containerNamed(name, s.Node); container != nil {
			mounts = container.Mounts
		}
		return applications.MountsWhole(mounts, s.Path) && c.ApplicationOf(name) == application
	}
	return s.Path != "" && slices.ContainsFunc(slices.Concat(s.Services, s.Containers), isUser)
}
