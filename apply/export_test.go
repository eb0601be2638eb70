package apply

import (
	"os"
	"testing"
	"time"

	"github.com/requeen/requeen/apply/internal/locks"
	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/journal"
)

// WithFault lets a test cut or break journal writes.
func WithFault(q Request, f func(stage, recordType string) error) Request {
	return runstate.WithFault(q, f)
}

// SkipSync lets the tests' thousands of journals not wait for the disk.
func SkipSync() { journal.Sync = func(*os.File) error { return nil } }

// AskLockFor bounds the asking for a lock in one test.
func AskLockFor(t *testing.T, d time.Duration) {
	was := locks.AskTimeout
	locks.AskTimeout = d
	t.Cleanup(func() { locks.AskTimeout = was })
}
