package repository

import "github.com/requeen/requeen/internal/repository/store"

// Server is a storage that is accessed through an SSH login, such as an SFTP server.
type Server = store.SSHServer

// AuthorizedKey is a key that a Server is to accept.
type AuthorizedKey = store.AuthorizedKey

// SSHServer returns the repository's storage and true if that storage is accessed through an SSH login.
func (r *Repository) SSHServer() (Server, bool) { return store.As[Server](r.store) }
