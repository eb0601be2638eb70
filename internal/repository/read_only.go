package repository

import (
	"syscall"

	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
)

// These errors answer any attempt to change a repository that was opened only to read.
var (
	errAsOfIsReadOnly = repoerr.Plain("-as-of is read-only", "run it without -as-of", syscall.EROFS)
	errCopyIsReadOnly = repoerr.Plain("a copy only reads the backups of its original",
		"run it with the configuration of the original", syscall.EROFS)
)

// writeRefusal returns the error for any change to the repository, or nil if it may be changed.
func (o Options) writeRefusal() error {
	switch {
	case o.IsOfOriginal:
		return errCopyIsReadOnly
	case o.AsOf != "":
		return errAsOfIsReadOnly
	}
	return nil
}

// guardAgainstWrites returns s as a read-only view if the options forbid changes. The view hides the lock, which
// belongs to the runs of those who write.
func (o Options) guardAgainstWrites(s store.Store) store.Store {
	if refusal := o.writeRefusal(); refusal != nil {
		return store.ReadOnly(s, o.Cluster+"/"+layout.LockDir+"/", refusal)
	}
	return s
}
