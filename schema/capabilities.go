package schema

// Capabilities say what a cluster may do. Code asks these instead of IsCopy, unless it implements the copy_of block.
type Capabilities struct {
	// StoresBackups is set if the cluster writes to its repositories: backups, locks, pins and notes.
	StoresBackups bool
	// OwnsHistory is set if the backups are those of the cluster's own swarm, so that their epochs, restores and times
	// can be compared with it.
	OwnsHistory bool
	// RestoresParts is set if a restore may take less than a whole application.
	RestoresParts bool
}

// Capabilities returns what the cluster may do. A copy may do none of it.
func (c *Config) Capabilities() Capabilities {
	isOriginal := !c.IsCopy()
	return Capabilities{StoresBackups: isOriginal, OwnsHistory: isOriginal, RestoresParts: isOriginal}
}
