package apply

import (
	"testing"
	"time"

	"github.com/requeen/requeen/apply/internal/locks"
)

// AskLockFor bounds the asking for a lock in one test.
func AskLockFor(t *testing.T, d time.Duration) {
	was := locks.AskTimeout
	locks.AskTimeout = d
	t.Cleanup(func() { locks.AskTimeout = was })
}
