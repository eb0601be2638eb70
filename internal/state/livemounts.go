package state

// LiveMount is a local volume or a path of the host in a running container.
type LiveMount struct {
	Container string // its name
	Service   string // "" outside the swarm
	Process   int    // the container's first one, on the host
	Volume    string // "" of a bind mount
	Path      string // on the host
	Target    string // in the container
	// IsPlainVolume reports that the engine has made its directory, and so has chosen its first owner.
	IsPlainVolume bool
	// IsOutdated reports that the container has another file or directory there than the host has at Path now.
	IsOutdated bool
	// HasForeignOwner reports that its owner is no user of the container, as with another userns-remap.
	HasForeignOwner bool
}
