package store

import "context"

// SSHServer is implemented by stores that are reached over SSH. It lets requeen give a schedule's host the same login that
// this machine uses.
type SSHServer interface {
	// Login returns the address, user and host key with which this machine logs in to the server.
	Login(ctx context.Context) (Login, error)
	// HasKey reports whether the user's authorized_keys contains an ed25519 public key, given as "type base64", that
	// AddKey need not restrict. If it does not, a non-nil error explains why AddKey would fail.
	HasKey(ctx context.Context, public string) (bool, error)
	// AddKey adds a key to the user's authorized_keys, with the strictest options under which tryLogin succeeds. It
	// replaces any key that was added earlier for the same owner and store. tryLogin gets the only address from which the
	// key is accepted, or "". It is called even if the file can't be changed, since the key may have been added by hand.
	AddKey(ctx context.Context, key AuthorizedKey, tryLogin func(from string) error) error
	// RemoveKey removes a public key from the user's authorized_keys.
	RemoveKey(ctx context.Context, public string) error
}

// AuthorizedKey is a key that an SSHServer is to accept.
type AuthorizedKey struct {
	Owner  string // identifies the key's user in its comment
	Public string // an ed25519 key, as "type base64"
	From   string // the IP address of the key's user, or "" if it is not known
}

// Login holds the parameters of an SSH login to a storage server.
type Login struct {
	Alias      string // the host name as it is written in the store's URL
	Host, User string
	Port       int
	HostKey    string // the public key, as "type base64", by which this machine recognizes the server
	IsCA       bool   // whether HostKey belongs to a CA that signed the server's certificate
	Directory  string // the store's directory: absolute, or relative to the one in which the login starts
}
