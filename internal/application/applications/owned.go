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

// Owners are the services and containers that may have files in a directory of a node.
type Owners struct {
	Services         []state.Application
	Containers       []state.LocalContainer // outside the swarm
	NodeID, Hostname string                 // NodeID is "" for a directory that all nodes see
	// Volume is set if the directory has the files of that volume, and VolumeDirectory is its path then.
	Volume, VolumeDirectory string
}

// claim is a path of the host that a service or container has for its own.
type claim struct {
	path, application, user string
	isMounted, isFolder     bool
}

func (o Owners) claims() (list []claim) {
	add := func(c claim, paths ...string) {
		for _, p := range paths {
			if c.path = path.Clean(p); path.IsAbs(p) && !state.IsTemplate(p) && (IsData(c.path, "") || o.Volume != "") {
				list = append(list, c)
			}
		}
	}
	addWorkload := func(application, user string, mounts []state.DataMount, tasks []state.PlannedTask) {
		add(claim{application: application, isFolder: true}, panels.PathsOf(application)...)
		if len(tasks) == 0 {
			tasks = []state.PlannedTask{{Slot: 1}}
		}
		for _, t := range tasks {
			isHere := t.NodeID == "" || o.NodeID == "" || t.NodeID == o.NodeID
			for _, m := range mounts {
				c, source := claim{application: application, user: user, isMounted: true}, state.FillTask(m.Source, t, o.Hostname)
				if isHere && m.Type == state.MountBind {
					add(c, source)
				} else if isHere && source == o.Volume {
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
		add(claim{application: c.Application()}, c.ProjectFiles...)
		if isProjectFolder(c.ProjectDirectory, c.Application()) {
			add(claim{application: c.Application(), isFolder: true}, c.ProjectDirectory)
		}
	}
	return list
}

var punctuation = regexp.MustCompile(`[^a-z0-9/]`)

// isProjectFolder reports whether Compose's working directory was made for a project: it or its parent has the
// project's name, and it is no top directory and no home. Any other may hold anybody's files.
func isProjectFolder(dir, project string) bool {
	plain := func(name string) string { return punctuation.ReplaceAllString(strings.ToLower(name), "") }
	parent := path.Dir(dir)
	isGeneral := parent == "/" || parent == "/home"
	return !isGeneral && (strings.Contains(plain(path.Base(dir)), plain(project)) || plain(path.Base(parent)) == plain(project))
}

// OwnedIn returns the paths that applications own below a directory, sorted. They need not exist, and a project's
// folder is listed as well as the paths in it. A folder that has files of another application is nobody's.
func (o Owners) OwnedIn(dir string) []state.OwnedPath {
	all := lists.Filter(o.claims(), func(c claim) bool { return state.Within(c.path, dir) })
	owned := map[string]state.OwnedPath{}
	for _, c := range all {
		inner := lists.Filter(all, func(i claim) bool { return state.Within(i.path, c.path) })
		isInOwnMount := slices.ContainsFunc(all, func(m claim) bool {
			return m.isMounted && m.application == c.application && m.path != c.path && state.Within(c.path, m.path)
		})
		isCommonFolder := c.isFolder && slices.ContainsFunc(inner, func(i claim) bool { return i.application != c.application })
		if c.path == dir || isInOwnMount || isCommonFolder {
			continue
		}
		p, isKnown := owned[c.path]
		p.Path, p.Applications = strings.TrimPrefix(c.path, dir+"/"), with(p.Applications, c.application)
		p.IsFolder, p.Neighbours = c.isFolder && (p.IsFolder || !isKnown), nil
		for _, i := range inner {
			if p.Users = with(p.Users, i.user); !slices.Contains(p.Applications, i.application) {
				p.Neighbours = with(p.Neighbours, i.application)
			}
		}
		owned[c.path] = p
	}
	return slices.SortedFunc(maps.Values(owned), func(a, b state.OwnedPath) int { return cmp.Compare(a.Path, b.Path) })
}

// MayBeDivided reports whether several applications may own paths in a source of a backup, whose Path is set.
// A manifest names no application of a declared directory.
func MayBeDivided(d state.BackupData) bool {
	isDirectory := d.Kind == state.DataDirectory && d.Path != "" && !d.File && !d.Missing && d.Inside == nil
	return isDirectory && (len(d.OtherApplications) > 0 || !d.Found || panels.HasPathsIn(d.Path))
}

// MountsWhole reports whether one of the mounts has all of a directory as its data.
func MountsWhole(mounts []state.DataMount, dir string) bool {
	return slices.ContainsFunc(mounts, func(m state.DataMount) bool {
		source := m.Directory()
		return source != "" && (state.SourceMatches(source, dir) || state.Within(dir, source) && IsData(source, ""))
	})
}

// MayOwnIn reports whether one of some applications may own a path in a directory of which MayBeDivided is true.
func MayOwnIn(d state.BackupData, names []string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		return !d.Found || panels.HasPathsIn(d.Path) || d.Application == name || slices.Contains(d.OtherApplications, name)
	})
}
