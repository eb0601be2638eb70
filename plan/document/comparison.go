package document

import "time"

// Comparison lists the parts that a command compares with one backup after the run. A difference fails the command.
type Comparison struct {
	Repository string              `json:"repository"`           // that has the backup
	Backup     string              `json:"backup"`               // its ID
	Services   []string            `json:"services,omitempty"`   // their names
	Containers []ComparedContainer `json:"containers,omitempty"` // that ran
	Mounts     []KeptMount         `json:"mounts,omitempty"`     // that must still have their data
	Excluded   []string            `json:"excluded,omitempty"`   // the values of -exclude
}

// ComparedContainer is a container outside the swarm.
type ComparedContainer struct {
	Source string `json:"source"` // its name in the backup, such as container.traefik@m1
	Node   string `json:"node"`   // that has it after the run
}

// KeptMount is a volume or a bind mount that no step restores, because its source still seems to exist.
type KeptMount struct {
	Source string `json:"source"`          // that has its files in the backup, such as volume.shop_db
	Node   string `json:"node"`            // its name in the configuration
	Path   string `json:"path"`            // on the host
	Inner  string `json:"inner,omitempty"` // the path from the top of the source; absent for all of it
	// Optional reports that nothing restored mounts it, so that a difference fails no command.
	Optional bool `json:"optional,omitempty"`
	// Volume is set for a volume that has to be older than ReadAt, when the backup read it.
	Volume string    `json:"volume,omitempty"`
	ReadAt time.Time `json:"read_at,omitzero"` // see Volume
}
