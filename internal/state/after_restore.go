package state

// AfterRestore describes the restore that a backup has followed. That backup also holds data which were not restored,
// and which may still be damaged.
type AfterRestore struct {
	// Parts are the sources and applications that were restored completely, as -only names them.
	Parts []string `json:"parts,omitempty"`
}
