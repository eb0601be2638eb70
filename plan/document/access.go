package document

// Access is the ssh login that an authorize step gives to a schedule, or a revoke step takes from it.
// If On is the step's own node, the step makes or removes the key itself.
type Access struct {
	On      string `json:"on,omitempty"`      // the node with the schedule's key; empty if a revoke step leaves that host alone
	From    string `json:"from,omitempty"`    // the address of that node, from which alone the key is accepted
	Address string `json:"address,omitempty"` // at which the runs reach the step's node
	Port    int    `json:"port,omitempty"`    // of its sshd
	User    string `json:"user,omitempty"`    // whose authorized_keys has the line
}
