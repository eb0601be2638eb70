// Package runtest has the plans, worlds and ways to kill a run that the tests of apply and of its rooms share.
package runtest

import (
	"os"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/runfiles/journal"
)

// WithFault lets a test interrupt or break the writes of a run's journal.
var WithFault func(apply.Request, journal.Fault) apply.Request

// SetUp is for TestMain. It takes runstate.WithJournalWriteTestHook, which only the packages below apply can import, and lets
// the tests' thousands of journals not wait for the disk.
func SetUp(withFault func(apply.Request, journal.Fault) apply.Request) {
	WithFault = withFault
	journal.Sync = func(*os.File) error { return nil }
}
