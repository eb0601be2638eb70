package state

import (
	"path"
	"time"
)

// LiveMount is a local volume or a path of the host in a running container.
type LiveMount struct {
	Container  string // its name
	Service    string // "" outside the swarm
	Process    int    // the container's first one, on the host
	Volume     string // "" of a bind mount
	Subpath    string // of the volume, where only that is mounted
	Path       string // on the host
	Target     string // in the container
	IsWritable bool
	// IsPlainVolume reports that the engine has made its directory, and so has chosen its first owner.
	IsPlainVolume bool
	// IsOutdated reports that the container has another file or directory there than the host has at Path now.
	IsOutdated bool
	// IsUnreadable reports that the container still runs with the mount, and that reading the mount fails or hangs.
	IsUnreadable bool
	// HostOwner is the owner's user ID on the host. UserOffset is what the host adds to the container's user IDs.
	HostOwner, UserOffset int64
	// Seen is what the container has there. It is nil where that can't be observed. Of an outdated mount, only files
	// count that were written after the container's start, and after the host's place was made.
	Seen *MountedPlace
	// ChangedAt is when the place's entries or owner last changed, and StartedAt when the container started.
	ChangedAt, StartedAt time.Time
}

// PlaceIn returns the mounted path as seen from a volume or a directory, such as "." or "./data". It is "" for one outside.
func (m LiveMount) PlaceIn(volume, directory string) string {
	switch {
	case volume != "" && volume == m.Volume:
		return Below(path.Join(volume, m.Subpath), volume)
	case directory != "" && Within(m.Path, directory):
		return Below(m.Path, directory)
	}
	return ""
}

// ForeignOwner is an owner that is no user of the container, as with another userns-remap.
const ForeignOwner = -1

// MountedPlace is a path of a source as a container saw it.
type MountedPlace struct {
	Path     string `json:"path"`                // as seen from the source, such as "." or "./data"
	Owner    int64  `json:"owner"`               // the container's user ID, or ForeignOwner
	HasFiles bool   `json:"has_files,omitempty"` // it is a file, or a directory with files or directories
}
