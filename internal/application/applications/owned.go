package applications

import (
	"cmp"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/application/panels"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// CandidateFileOwners lists the services and containers that may own files in a directory on one node.
type CandidateFileOwners struct {
	Services []state.Application
	// Containers are the node's standalone containers.
	Containers []state.LocalContainer
	// NodeID and Hostname identify the node. NodeID is "" for a directory that all nodes share.
	NodeID, Hostname string
	// Volume and VolumeDirectory are the name and the path of a volume. They are set only if the directory holds that
	// volume's files.
	Volume, VolumeDirectory string
}

// applicationPathClaim records that a host path belongs to an application, because the application mounts it or keeps its project
// files there.
type applicationPathClaim struct {
	path, application, workloadName string
	isMounted, isProjectFolder      bool
}

func (o CandidateFileOwners) pathClaims() (list []applicationPathClaim) {
	add := func(c applicationPathClaim, paths ...string) {
		for _, p := range paths {
			c.path = path.Clean(p)
			if !path.IsAbs(p) || state.IsTemplate(p) {
				continue
			}
			if MayHoldApplicationData(c.path, "") || o.Volume != "" {
				list = append(list, c)
			}
		}
	}
	addWorkload := func(application, user string, mounts []state.DataMount, tasks []state.PlannedTask) {
		add(applicationPathClaim{application: application, isProjectFolder: true}, panels.ApplicationPaths(application)...)
		if len(tasks) == 0 {
			tasks = []state.PlannedTask{{Slot: 1}}
		}
		for _, t := range tasks {
			isHere := t.NodeID == "" || o.NodeID == "" || t.NodeID == o.NodeID
			if !isHere {
				continue
			}
			for _, m := range mounts {
				c := applicationPathClaim{application: application, workloadName: user, isMounted: true}
				source := state.ExpandTaskTemplate(m.Source, t, o.Hostname)
				if m.Type == state.MountBind {
					add(c, source)
				} else if source == o.Volume {
					add(c, path.Join(o.VolumeDirectory, m.Subpath))
				}
			}
		}
	}
	for _, a := range o.Services {
		addWorkload(cmp.Or(a.Stack, a.Name), a.Name, a.Mounts, a.Tasks)
	}
	for _, c := range o.Containers {
		addWorkload(c.Application(), c.Name, c.Mounts, nil)
		add(applicationPathClaim{application: c.Application()}, c.ProjectFiles...)
		if isProjectFolder(c.ProjectDirectory, c.Application()) {
			add(applicationPathClaim{application: c.Application(), isProjectFolder: true}, c.ProjectDirectory)
		}
	}
	return list
}

var punctuationPattern = regexp.MustCompile(`[^a-z0-9/]`)

// isProjectFolder reports whether a Compose working directory is dedicated to a project: the directory or its parent is
// named after the project, and it is neither a top-level directory nor a user's home. Any other directory may hold
// unrelated files.
func isProjectFolder(dir, project string) bool {
	plain := func(name string) string { return punctuationPattern.ReplaceAllString(strings.ToLower(name), "") }
	parent := path.Dir(dir)
	if parent == "/" || parent == "/home" {
		return false
	}
	return strings.Contains(plain(path.Base(dir)), plain(project)) || plain(path.Base(parent)) == plain(project)
}

// ApplicationOwnedPathsBelow returns the sorted paths below dir that belong to particular applications. The paths need
// not exist, and a project's folder is listed as well as the paths in it. A project's folder is omitted if it also
// contains another application's files.
func (o CandidateFileOwners) ApplicationOwnedPathsBelow(dir string) []state.OwnedPath {
	all := lists.Filter(o.pathClaims(), func(c applicationPathClaim) bool { return state.IsPathWithin(c.path, dir) })
	owned := map[string]state.OwnedPath{}
	for _, c := range all {
		inner := lists.Filter(all, func(i applicationPathClaim) bool { return state.IsPathWithin(i.path, c.path) })
		isInOwnMount := slices.ContainsFunc(all, func(m applicationPathClaim) bool {
			isOwnMount := m.isMounted && m.application == c.application
			return isOwnMount && m.path != c.path && state.IsPathWithin(c.path, m.path)
		})
		isCommonFolder := c.isProjectFolder && slices.ContainsFunc(inner, func(i applicationPathClaim) bool {
			return i.application != c.application
		})
		if c.path == dir || isInOwnMount || isCommonFolder {
			continue
		}
		p, isKnown := owned[c.path]
		p.Path = strings.TrimPrefix(c.path, dir+"/")
		p.Applications = insertSortedUnique(p.Applications, c.application)
		p.IsFolder = c.isProjectFolder && (p.IsFolder || !isKnown)
		p.Neighbours = nil
		for _, i := range inner {
			p.Users = insertSortedUnique(p.Users, i.workloadName)
			if !slices.Contains(p.Applications, i.application) {
				p.Neighbours = insertSortedUnique(p.Neighbours, i.application)
			}
		}
		owned[c.path] = p
	}
	return slices.SortedFunc(maps.Values(owned), func(a, b state.OwnedPath) int { return cmp.Compare(a.Path, b.Path) })
}

// MayHoldSeveralApplications reports whether a backed-up directory may contain paths that belong to several
// applications. d.Path must be set. Every declared directory qualifies, because a manifest does not name its
// applications.
func MayHoldSeveralApplications(d state.BackupData) bool {
	if d.Kind != state.DataDirectory || d.Path == "" {
		return false
	}
	if d.File || d.Missing || d.Inside != nil {
		return false
	}
	return len(d.OtherApplications) > 0 || !d.Found || panels.HasApplicationPathsIn(d.Path)
}

// MountsWholeDirectory reports whether one of the mounts covers all of dir, by mounting dir itself or a data directory above it.
func MountsWholeDirectory(mounts []state.DataMount, dir string) bool {
	return slices.ContainsFunc(mounts, func(m state.DataMount) bool {
		source := m.Directory()
		if source == "" {
			return false
		}
		isAbove := state.IsPathWithin(dir, source) && MayHoldApplicationData(source, "")
		return isAbove || state.MountSourceMatches(source, dir)
	})
}

// MayOwnPathIn reports whether any of the named applications may own a path in a backed-up directory.
// MayHoldSeveralApplications must be true for the directory.
func MayOwnPathIn(d state.BackupData, names []string) bool {
	mayBelongToAnyone := !d.Found || panels.HasApplicationPathsIn(d.Path)
	return slices.ContainsFunc(names, func(name string) bool {
		return mayBelongToAnyone || d.Application == name || slices.Contains(d.OtherApplications, name)
	})
}
