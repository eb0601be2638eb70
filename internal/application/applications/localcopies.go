package applications

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// HostCopyLocation is the location of one host's copy of a service's volume or directory.
type HostCopyLocation struct {
	SourceID string // SourceID is the source's ID, such as "volume.pgdata".
	// Directory is the copy's path on the host. It is "" for a volume that is mounted only while a container uses it.
	Directory string
}

// InactiveCopyLocations returns, sorted by ID, the locations on a host that hold a copy of data which a service uses on another
// node. The caller inspects them to fill in state.Storage.Copies. The host's paths must have been observed.
func InactiveCopyLocations(swarm *state.Swarm, h *state.Host) []HostCopyLocation {
	n := &Node{ID: h.NodeID(), Hostname: h.Hostname, Host: h}
	isOther := func(o state.HomeHost) bool { return !h.IsNode(o.NodeID) }
	found := map[string]HostCopyLocation{}
	for i := range swarm.Applications {
		a := &swarm.Applications[i]
		if a.IsJob() {
			continue
		}
		runsElsewhere := slices.ContainsFunc(a.Tasks, func(t state.PlannedTask) bool {
			return t.NodeID != "" && t.NodeID != n.ID
		})
		for _, p := range n.localCopyLocations(a.Mounts) {
			isLiveElsewhere, isHomeElsewhere := runsElsewhere, false
			for _, home := range swarm.Homes {
				if home.ID != p.SourceID {
					continue
				}
				others := lists.Count(home.Hosts, isOther)
				isLiveElsewhere = isLiveElsewhere || others > 0
				isHomeElsewhere = isHomeElsewhere || others == len(home.Hosts)
			}
			if isHomeElsewhere || (isLiveElsewhere && !n.isMountedByRunningContainer(p)) {
				found[p.SourceID] = p
			}
		}
	}
	return slices.SortedFunc(maps.Values(found), func(a, b HostCopyLocation) int {
		return strings.Compare(a.SourceID, b.SourceID)
	})
}

// localCopyLocations returns the volumes and directories on the node's local disks that the mounts resolve to in any
// task.
func (n *Node) localCopyLocations(mounts []state.DataMount) (list []HostCopyLocation) {
	for _, m := range mounts {
		if isPerTaskMount(m) || m.Shared {
			continue
		}
		if name := n.mountedVolumeName(m); name != "" {
			list = append(list, n.localVolumeLocations(name)...)
		} else {
			list = append(list, n.localDirectoryLocations(state.ExpandNodeTemplate(m.Source, n.ID, n.Hostname))...)
		}
	}
	return list
}

func (n *Node) localVolumeLocations(source string) (list []HostCopyLocation) {
	for _, v := range n.observedStorage().Volumes {
		if !state.MountSourceMatches(source, v.Name) || v.Shared || v.Type == "tmpfs" {
			continue
		}
		p := HostCopyLocation{SourceID: state.DataVolume + "." + state.DiscoveredSourceName(v.Name, ""), Directory: v.Device}
		if v.IsPlain() {
			p.Directory = v.Mountpoint
		}
		device := state.LocalPath{Path: v.Device} // A device that was not observed is judged by its path alone.
		if observed := n.observedStorage().Path(v.Device); observed != nil {
			device = *observed
		}
		if v.Device == "" || n.isLocalDataPath(device) {
			list = append(list, p)
		}
	}
	return list
}

func (n *Node) localDirectoryLocations(source string) (list []HostCopyLocation) {
	for _, p := range n.observedStorage().Paths {
		if !state.MountSourceMatches(source, p.Path) || !n.isLocalDataPath(p) {
			continue
		}
		id := state.DataDirectory + "." + state.DiscoveredSourceName(p.Path, "")
		if p.Kind == state.PathDirectory || p.Kind == state.PathEmpty || n.Host.IsSettingAside(id) {
			list = append(list, HostCopyLocation{SourceID: id, Directory: p.Path})
		}
	}
	return list
}

// isLocalDataPath reports whether a path can hold application data and is on a local disk, not on a network share.
func (n *Node) isLocalDataPath(p state.LocalPath) bool {
	isData := func(dir string) bool {
		return MayHoldApplicationData(dir, n.dataRoot()) && n.dataRootExclusionReason(dir) == ""
	}
	return p.Server == "" && isData(p.Path) && isData(cmp.Or(p.Real, p.Path))
}

// isMountedByRunningContainer reports whether a running container on the node mounts the volume or directory p.
func (n *Node) isMountedByRunningContainer(p HostCopyLocation) bool {
	mounts := func(m state.DataMount) bool {
		if name := n.mountedVolumeName(m); name != "" {
			return p.SourceID == state.DataVolume+"."+state.DiscoveredSourceName(name, "")
		}
		return path.Clean(m.Source) == p.Directory
	}
	return slices.ContainsFunc(n.observedStorage().Containers, func(c state.LocalContainer) bool {
		return c.Running && slices.ContainsFunc(c.Mounts, mounts)
	})
}

// bindPathsWithPossibleCopies returns the bind-mounted directories of which any host may have a copy. These are the
// directories with a recorded home, which is the node that holds their current data, and those that may get a home
// because a service can write to them.
func bindPathsWithPossibleCopies(swarm *state.Swarm, h *state.Host) (paths []string) {
	for _, home := range swarm.Homes {
		if name, isDirectory := strings.CutPrefix(home.ID, state.DataDirectory+"."); isDirectory {
			paths = insertSortedUnique(paths, state.UnescapeSourceNameWithoutNode(name))
		}
	}
	for i := range swarm.Applications {
		for _, m := range swarm.Applications[i].Mounts {
			isWritableBind := m.Type == state.MountBind && !m.ReadOnly
			isFixed := path.IsAbs(m.Source) && !state.IsTemplate(m.Source)
			if isWritableBind && isFixed && MayHoldApplicationData(m.Source, h.Engine.DataRoot) {
				paths = insertSortedUnique(paths, m.Source)
			}
		}
	}
	return paths
}
