package repository

import "github.com/requeen/requeen/internal/repository/store"

// Server is a storage that is reached by an ssh login.
type Server = store.Server

// Server returns the repository's storage, and reports whether it is one.
func (r *Repository) Server() (Server, bool) { return store.As[Server](r.store) }
