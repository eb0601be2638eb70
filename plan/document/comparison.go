package document

import "time"

// Comparison lists the parts that a command compares with one backup after the run. A difference fails the command.
type Comparison struct {
	Repository string   `json:"repository"`         // Repository is the name of the repository that holds the backup.
	Backup     string   `json:"backup"`             // Backup is the ID of the backup.
	Services   []string `json:"services,omitempty"` // Services are the names of the services to compare.
	// Containers are the standalone containers that were running at the time of the backup.
	Containers []ComparedContainer `json:"containers,omitempty"`
	// Mounts are the volumes and bind mounts that must still have their data.
	Mounts   []KeptMount `json:"mounts,omitempty"`
	Excluded []string    `json:"excluded,omitempty"` // Excluded are the values of -exclude.
}

// ComparedContainer is a standalone container that is compared with its backup after the run.
type ComparedContainer struct {
	Source string `json:"source"` // Source is the container's name in the backup, such as container.traefik@m1.
	Node   string `json:"node"`   // Node is the node that has the container after the run.
}

// KeptMount is a volume or bind mount that no step restores, because its data still seems to exist on the host.
type KeptMount struct {
	// Source is the ID of the source that holds the mount's files in the backup, such as volume.shop_db.
	Source string `json:"source"`
	Node   string `json:"node"` // Node is the name of the mount's node in the configuration.
	Path   string `json:"path"` // Path is the path of the data on the host.
	// Inner is the path of the mount relative to the source. It is absent if the mount is the whole source.
	Inner string `json:"inner,omitempty"`
	// Optional reports that no restored service or container uses the mount, so that a difference fails no command.
	Optional bool `json:"optional,omitempty"`
	// Volume is the name of the volume, if the volume must have been created before ReadAt.
	Volume string    `json:"volume,omitempty"`
	ReadAt time.Time `json:"read_at,omitzero"` // ReadAt is the time at which the backup read Volume.
}
