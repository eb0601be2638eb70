package store

import "context"

// Server is a Store that is reached by an ssh login. A schedule gets a login there like that of this machine.
type Server interface {
	// Login returns how this machine reaches the server.
	Login(ctx context.Context) (Login, error)
	// HasKey reports whether the login's authorized_keys has an ed25519 key, given as its type and its text.
	// If it has not, the error says why AddKey would fail.
	HasKey(ctx context.Context, public string) (bool, error)
	// AddKey puts that key there, in the place of the one that was added for the same owner and store.
	AddKey(ctx context.Context, owner, public string) error
}

// Login is an ssh login at a server.
type Login struct {
	Alias      string // the host in the store's URL
	Host, User string
	Port       int
	HostKey    string // the type and the key by which this machine recognizes the server
	IsCA       bool   // HostKey has signed the server's certificate
}
