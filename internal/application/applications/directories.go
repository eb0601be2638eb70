package applications

import (
	"maps"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// ServiceDataDirectory is the directory on one host that backs a service's volume or writable bind mount.
type ServiceDataDirectory struct {
	// SourceID is the source's ID, such as "volume.pgdata".
	SourceID string
	// Path holds what was observed about the directory. For a volume that Docker manages, only Path.Path is set.
	Path state.LocalPath
	// TaskContainers are the running service containers that mount the directory.
	TaskContainers []state.LocalContainer
}

// DataDirectories returns the directories on a host that back the services' volumes and writable bind mounts, sorted by
// ID. The host's paths must have been observed.
func DataDirectories(swarm *state.Swarm, h *state.Host) []ServiceDataDirectory {
	n := &Node{ID: h.NodeID(), Hostname: h.Hostname, Host: h}
	found := map[string]ServiceDataDirectory{}
	for _, a := range swarm.Applications {
		for _, m := range a.Mounts {
			if a.IsJob() || m.Shared || isPerTaskMount(m) {
				continue
			}
			if m.Type == state.MountBind && m.ReadOnly {
				continue
			}
			for subject, at := range n.directoriesForMount(m) {
				id := m.Kind() + "." + state.DiscoveredSourceName(subject, "")
				found[id] = ServiceDataDirectory{SourceID: id, Path: at, TaskContainers: n.tasksMounting(subject)}
			}
		}
	}
	return slices.SortedFunc(maps.Values(found), func(a, b ServiceDataDirectory) int {
		return strings.Compare(a.SourceID, b.SourceID)
	})
}

// directoriesForMount returns the node's directories that a mount resolves to in any task, keyed by volume name or bind
// path.
func (n *Node) directoriesForMount(m state.DataMount) map[string]state.LocalPath {
	found := map[string]state.LocalPath{}
	addPath := func(subject, name string) {
		p := n.observedStorage().Path(name)
		isDirectory := p != nil && (p.Kind == state.PathDirectory || p.Kind == state.PathEmpty)
		if isDirectory && MayHoldApplicationData(name, n.dataRoot()) {
			found[subject] = *p
		}
	}
	if m.Type == state.MountBind {
		for _, p := range n.observedStorage().Paths {
			if state.MountSourceMatches(m.Source, p.Path) {
				addPath(p.Path, p.Path)
			}
		}
		return found
	}
	for _, v := range n.observedStorage().Volumes {
		switch {
		case !state.MountSourceMatches(m.Source, v.Name):
		case v.Device != "":
			addPath(v.Name, v.Device)
		case v.Driver == "local" && v.Type == "" && v.Mountpoint != "":
			found[v.Name] = state.LocalPath{Path: v.Mountpoint}
		}
	}
	return found
}

func (n *Node) tasksMounting(subject string) []state.LocalContainer {
	return lists.Filter(n.observedStorage().Containers, func(c state.LocalContainer) bool {
		mounts := slices.ContainsFunc(c.Mounts, func(m state.DataMount) bool { return m.Source == subject })
		return c.Running && c.Service != "" && mounts
	})
}
