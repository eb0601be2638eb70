package state

// UnsafeStore is a data store that a copy of its files may not bring back. Either its manual forbids copying them while
// it runs, or it has failed to write its memory to them.
type UnsafeStore struct {
	Title    string `json:"title"`    // such as Elasticsearch
	Workload string `json:"workload"` // the name of its service, or of its container outside the swarm
	// Source is the ID of the volume or directory that it mounts, which the copied source may only contain.
	Source string `json:"source"`
	// UnsavedKind is its kind of database, if it has failed to write its memory to its files.
	UnsavedKind string `json:"unsaved_kind,omitempty"`
}
