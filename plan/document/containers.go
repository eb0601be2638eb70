package document

// ContainerWork describes what a step does with a standalone container.
type ContainerWork struct {
	Name string `json:"name"` // Name is the container's name in Docker.
	// Start reports that the container runs afterwards. If the step stops the container, the resume step of the same
	// restore starts it again.
	Start bool `json:"start,omitempty"`

	// Only a restore-containers step sets the following fields.

	Source string `json:"source,omitempty"` // Source is the container's name in the backup, such as container.traefik@m1.
	Backup string `json:"backup,omitempty"` // Backup is the ID of the backup that holds the container's definition.
	// Volumes maps the names of the container's anonymous volumes to the volumes that hold their data now, where the
	// names differ.
	Volumes map[string]string `json:"volumes,omitempty"`
	// LoadsImage reports that an earlier step loads the container's image from the backup.
	LoadsImage bool `json:"loads_image,omitempty"`
}

// ContainerAt is a standalone container that a step waits for.
type ContainerAt struct {
	Name string `json:"name"` // Name is the container's name in Docker.
	Node string `json:"node"` // Node is the name of the container's node in the configuration.
	// Unhealthy reports that the container was not known to be healthy before the run, so its health check need not
	// pass.
	Unhealthy bool `json:"unhealthy,omitempty"`
}
