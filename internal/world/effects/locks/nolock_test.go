package locks

import (
	"errors"
	"io/fs"
	"syscall"
	"testing"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/repository/repoerr"
)

// TestWhyThereIsNoLock: to read a backup a run needs no lock in the repository, if nothing can be
// written there.
func TestWhyThereIsNoLock(t *testing.T) {
	for name, c := range map[string]struct{ err, want error }{
		"a disk that was mounted read-only":    {&fs.PathError{Op: "open", Path: "/backups", Err: syscall.EROFS}, ports.ErrRepositoryReadOnly},
		"a directory of somebody else":         {&fs.PathError{Op: "open", Path: "/backups", Err: syscall.EACCES}, ports.ErrRepositoryReadOnly},
		"a full disk":                          {repoerr.ErrNoSpace, ports.ErrRepositoryFull},
		"a storage without conditional writes": {repoerr.ErrNoConditionalWrites, ports.ErrNoRepositoryLock},
	} {
		if got := noLock("offsite", &repoerr.Error{Kind: repoerr.ErrUnavailable, Cause: c.err}); !errors.Is(got, c.want) {
			t.Errorf("%s: got %v", name, got)
		}
	}
	away := &repoerr.Error{Kind: repoerr.ErrUnavailable, Cause: syscall.ECONNREFUSED}
	if got := noLock("offsite", away); got != error(away) {
		t.Errorf("a server that is away: got %v", got)
	}
}
