package state

// Stall describes a swarm that has a leader but can't commit any change, because the leader's last raft entry does not
// reach a quorum of the managers.
type Stall struct {
	Leader string `json:"leader"` // the leader's name in the configuration
	// Behind are the sorted names of the managers whose raft logs lack the leader's last entry, and do not grow.
	Behind []string `json:"behind"`
}
