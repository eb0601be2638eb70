package state

// AfterRestore describes the restore that triggered a backup. Such a backup also holds data that were not restored, and
// that may still be damaged.
type AfterRestore struct {
	// Parts are the IDs of the sources and applications that were restored completely, in the syntax of the -only flag.
	Parts []string `json:"parts,omitempty"`
}
