package state

import (
	"path"
	"time"
)

// LiveMount is a local volume or a bind mount of a running container, as both the container and the host see it.
type LiveMount struct {
	Container  string // the container's name
	Service    string // the name of the container's service; "" for a standalone container
	Process    int    // the host PID of the container's first process
	Volume     string // the volume's name; "" for a bind mount
	Subpath    string // the path within the volume, if only that part is mounted
	Path       string // the mounted path on the host
	Target     string // the mount path in the container
	IsWritable bool
	// IsPlainVolume reports that Docker created the volume's directory, and so chose its initial owner.
	IsPlainVolume bool
	// IsOutdated reports that the container still sees a file or directory that has since been replaced at Path on the
	// host.
	IsOutdated bool
	// MayBeBelowMount reports that the container sees another file system or another directory than the host does at
	// Path, as it does if it has started before something was mounted there. It is false for a replaced file or socket.
	MayBeBelowMount bool
	// IsUnreadable reports that the container is still running with the mount, but reading the mount fails or hangs.
	IsUnreadable bool
	// HostOwner is the user ID of the mounted path's owner, as the host sees it.
	HostOwner int64
	// UserOffset is what the host adds to the container's user IDs. It is 0 without a user namespace.
	UserOffset int64
	// Seen is the mount's owner and content from the container's view, or nil if they can't be observed. In an outdated
	// mount, a file only counts if it was written after the container started and after the host's path was replaced.
	Seen *MountedPlace
	// ChangedAt is when the entries or the owner of the mounted path last changed.
	ChangedAt time.Time
	// StartedAt is when the container started.
	StartedAt time.Time
}

// PlaceIn returns the mounted path relative to the given volume or host directory, such as "." or "./data". It returns
// "" if the mount is in neither. Either argument may be "".
func (m LiveMount) PlaceIn(volume, directory string) string {
	switch {
	case volume != "" && volume == m.Volume:
		return RelativePath(path.Join(volume, m.Subpath), volume)
	case directory != "" && IsPathWithin(m.Path, directory):
		return RelativePath(m.Path, directory)
	}
	return ""
}

// UnmappedOwner is the value of MountedPlace.Owner if the owner maps to no user in the container, as after a change of
// userns-remap.
const UnmappedOwner = -1

// MountedPlace describes a mounted path of a source from the view of the container that mounted it.
type MountedPlace struct {
	Path     string `json:"path"`                // the path relative to the source, such as "." or "./data"
	Owner    int64  `json:"owner"`               // the owner's user ID in the container; -1 if it has none there
	HasFiles bool   `json:"has_files,omitempty"` // whether the path is a file, or a directory that is not empty
}
