package store

import "context"

// SSHServer is implemented by stores that are reached over SSH. It lets requeen give a schedule's host the same login that
// this machine uses.
type SSHServer interface {
	// Login returns the address, user and host key with which this machine logs in to the server.
	Login(ctx context.Context) (Login, error)
	// HasKey reports whether the user's authorized_keys contains an ed25519 public key, given as "type base64". If the
	// key is missing, a non-nil error explains why AddKey would fail.
	HasKey(ctx context.Context, public string) (bool, error)
	// AddKey adds a public key to the user's authorized_keys. It replaces any key that was added earlier for the same
	// owner and store.
	AddKey(ctx context.Context, owner, public string) error
}

// Login holds the parameters of an SSH login to a storage server.
type Login struct {
	Alias      string // the host name as it is written in the store's URL
	Host, User string
	Port       int
	HostKey    string // the public key, as "type base64", by which this machine recognizes the server
	IsCA       bool   // whether HostKey belongs to a CA that signed the server's certificate
}
