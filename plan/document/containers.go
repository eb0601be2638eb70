package document

// ContainerWork is what a step does with a container outside the swarm.
type ContainerWork struct {
	Name string `json:"name"` // for the engine
	// Start reports that it runs afterwards. One that a step stops is started by the resume step of its restore.
	Start bool `json:"start,omitempty"`

	// Of a restore-containers step.

	Source string `json:"source,omitempty"` // its name in the backup, such as container.traefik@m1
	Backup string `json:"backup,omitempty"` // the ID of the backup that has its definition
	// Volumes has the names of the volumes that stand for its anonymous ones now, where they differ.
	Volumes map[string]string `json:"volumes,omitempty"`
	// LoadsImage reports that an earlier step loads its image from the backup.
	LoadsImage bool `json:"loads_image,omitempty"`
}

// ContainerAt is a container outside the swarm that a step waits for.
type ContainerAt struct {
	Name string `json:"name"` // for the engine
	Node string `json:"node"` // the node's name in the configuration
	// Unhealthy reports that its health check did not pass before either.
	Unhealthy bool `json:"unhealthy,omitempty"`
}
