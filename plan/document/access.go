package document

// Access is the SSH login that an authorize step grants to a schedule, or that a revoke step removes. If On is the
// step's own node, the step creates or removes the schedule's key instead.
type Access struct {
	// On is the node that holds the schedule's key. It is empty if a revoke step does not change that node.
	On string `json:"on,omitempty"`
	// From is the address of the schedule's node. The key is accepted only from this address.
	From    string `json:"from,omitempty"`
	Address string `json:"address,omitempty"` // Address is the address at which scheduled runs reach the step's node.
	Port    int    `json:"port,omitempty"`    // Port is the SSH port of the step's node.
	User    string `json:"user,omitempty"`    // User is the account whose authorized_keys file lists the key.
	// Server is the SFTP server from which a revoke step removes the key, as a repository's URL names it. Port and User
	// then belong to that server.
	Server string `json:"server,omitempty"`
	Key    string `json:"key,omitempty"` // Key is the public key that is removed from Server.
}
